//! A replica that answers all reads at once, with one key.

use async_trait::async_trait;
use etcd_api::{
    Access, Accounts, Answer, Caller, Error, KeyspaceHash, Maintenance, MemberView, MembersError, Membership,
    Replica, ReplicaStatus,
};
use etcd_membership::{Change, ClusterId, Member, MemberId};
use etcd_proto::EncodedRange;
use etcd_proto::etcdserverpb::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse,
    RangeRequest, TxnRequest, TxnResponse, WatchCreateRequest,
};
use tokio::sync::watch;

#[derive(Clone)]
pub(super) struct Fixed;

/// There are no users, so everything is permitted.
#[async_trait]
impl Accounts for Fixed {
    async fn permit(&self, _caller: &Caller, _access: Access) -> Result<(), Error> {
        Ok(())
    }

    async fn permit_watch(&self, _caller: &Caller, _create: &WatchCreateRequest) -> Result<(), Error> {
        Ok(())
    }

    fn recheck_watch(&self, _caller: &Caller, _key: &[u8], _range_end: &[u8]) -> Result<(), Error> {
        Ok(())
    }

    async fn for_stream(&self, caller: &Caller) -> Result<Caller, Error> {
        Ok(caller.clone())
    }

    fn auth_enabled(&self) -> bool {
        false
    }

    fn auth_revision(&self) -> watch::Receiver<u64> {
        watch::channel(0).1
    }
}

#[async_trait]
impl Maintenance for Fixed {}

#[async_trait]
impl Membership for Fixed {
    async fn change_members(&self, _caller: &Caller, _change: Change) -> Result<Vec<Member>, MembersError> {
        Err(MembersError::Unhealthy)
    }
}

#[async_trait]
impl Replica for Fixed {
    async fn range(&self, _caller: &Caller, _request: RangeRequest) -> Result<Answer<EncodedRange>, Error> {
        Ok(EncodedRange::from(super::answer()).into())
    }

    async fn permit_range(&self, _caller: &Caller, _request: &RangeRequest) -> Result<(), Error> {
        Ok(())
    }

    async fn put(&self, _caller: &Caller, _request: PutRequest) -> Result<PutResponse, Error> {
        Ok(PutResponse::default())
    }

    async fn delete_range(
        &self,
        _caller: &Caller,
        _request: DeleteRangeRequest,
    ) -> Result<Answer<DeleteRangeResponse>, Error> {
        Ok(DeleteRangeResponse::default().into())
    }

    async fn txn(&self, _caller: &Caller, _request: TxnRequest) -> Result<Answer<TxnResponse>, Error> {
        Ok(TxnResponse::default().into())
    }

    async fn compact(
        &self,
        _caller: &Caller,
        _request: CompactionRequest,
    ) -> Result<CompactionResponse, Error> {
        Ok(CompactionResponse::default())
    }

    async fn hash_kv(&self, _revision: i64) -> Result<KeyspaceHash, Error> {
        Err(Error::NotCapable)
    }

    async fn linearize(&self) -> Result<(), Error> {
        Ok(())
    }

    fn members(&self) -> Vec<Member> {
        Vec::new()
    }

    fn member_view(&self) -> MemberView {
        MemberView {
            cluster_id: ClusterId::new(1),
            member_id: MemberId::new(2),
            leader: 2,
            term: 3,
            revision: 4,
            is_learner: false,
        }
    }

    fn status(&self) -> ReplicaStatus {
        ReplicaStatus::default()
    }
}
