//! `etcdctl move-leader`

use clap::Args;
use etcd_cli::{Failure, go};
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{MoveLeaderRequest, StatusRequest};

use super::one;
use crate::context::Context;
use crate::output::Reply;

/// Transfer the leadership to another member
///
/// The current leader must be one of --endpoints.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl move-leader [OPTIONS] ID")]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<String>,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let target = one(&arguments.words, "move-leader command needs 1 argument")?;
    let to = go::parse_uint(target, 16).map_err(Failure::arguments)?;
    let client = context.client().await?;
    let endpoints: Vec<String> = client.endpoints();
    let Some((leader, from)) = find_leader(&client, &endpoints).await? else {
        return Err(Failure::arguments(format!("no leader endpoint given at [{}]", endpoints.join(" "))));
    };
    let response = leader.call(&calls::MOVE_LEADER, MoveLeaderRequest { target_id: to }).await?;
    context.show(&Reply::LeaderMoved { from, to, response })
}

/// Returns a client for the leader, and the leader's id.
async fn find_leader(client: &Client, endpoints: &[String]) -> Result<Option<(Client, u64)>, CallError> {
    for endpoint in endpoints {
        let client = client.only(endpoint);
        let status = client.call(&calls::STATUS, StatusRequest {}).await?;
        if status.header.is_some_and(|header| header.member_id == status.leader) {
            return Ok(Some((client, status.leader)));
        }
    }
    Ok(None)
}
