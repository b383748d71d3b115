//! The service `etcdserverpb.Cluster`.

use std::time::SystemTime;

use etcd_membership::{Change, Member, MemberId, Urls};
use etcd_proto::etcdserverpb::{
    self, MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse, MemberPromoteRequest,
    MemberPromoteResponse, MemberRemoveRequest, MemberRemoveResponse, MemberUpdateRequest,
    MemberUpdateResponse, ResponseHeader,
};

use crate::grpc::{Call, Unary};
use crate::{Access, Error};

impl Unary for MemberListRequest {
    type Reply = MemberListResponse;

    async fn run(self, call: &Call) -> Result<MemberListResponse, Error> {
        if self.linearizable {
            call.replica.linearize().await?;
        }
        // Checked after the barrier, so that the current users are used.
        call.replica.authorize(&call.caller, Access::User).await?;
        Ok(MemberListResponse { header: header(call), members: to_wire(call.replica.members()) })
    }
}

impl Unary for MemberAddRequest {
    type Reply = MemberAddResponse;

    async fn run(self, call: &Call) -> Result<MemberAddResponse, Error> {
        let member = Member::unstarted(&parse(&self.peer_ur_ls)?, SystemTime::now());
        let member = Member { is_learner: self.is_learner, ..member };
        let members = call.replica.change_members(&call.caller, Change::Add(member.clone())).await?;
        let member = to_wire(vec![member]).pop();
        Ok(MemberAddResponse { header: header(call), member, members: to_wire(members) })
    }
}

impl Unary for MemberRemoveRequest {
    type Reply = MemberRemoveResponse;

    async fn run(self, call: &Call) -> Result<MemberRemoveResponse, Error> {
        let members =
            call.replica.change_members(&call.caller, Change::Remove(MemberId::new(self.id))).await?;
        Ok(MemberRemoveResponse { header: header(call), members: to_wire(members) })
    }
}

impl Unary for MemberUpdateRequest {
    type Reply = MemberUpdateResponse;

    async fn run(self, call: &Call) -> Result<MemberUpdateResponse, Error> {
        let peer_urls = parse(&self.peer_ur_ls)?.to_strings();
        let change = Change::Update { id: MemberId::new(self.id), peer_urls };
        let members = call.replica.change_members(&call.caller, change).await?;
        Ok(MemberUpdateResponse { header: header(call), members: to_wire(members) })
    }
}

impl Unary for MemberPromoteRequest {
    type Reply = MemberPromoteResponse;

    async fn run(self, call: &Call) -> Result<MemberPromoteResponse, Error> {
        let members =
            call.replica.change_members(&call.caller, Change::Promote(MemberId::new(self.id))).await?;
        Ok(MemberPromoteResponse { header: header(call), members: to_wire(members) })
    }
}

fn parse(urls: &[String]) -> Result<Urls, Error> {
    Urls::new(urls.iter().map(String::as_str)).map_err(|_| Error::BadMemberUrls)
}

/// Returns the header for the responses of this service. It has no revision.
fn header(call: &Call) -> Option<ResponseHeader> {
    Some(ResponseHeader { revision: 0, ..call.header(0) })
}

fn to_wire(members: Vec<Member>) -> Vec<etcdserverpb::Member> {
    let member = |member: Member| etcdserverpb::Member {
        id: member.id.get(),
        name: member.name,
        peer_ur_ls: member.peer_urls,
        client_ur_ls: member.client_urls,
        is_learner: member.is_learner,
    };
    members.into_iter().map(member).collect()
}
