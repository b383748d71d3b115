//! `etcdctl alarm`

use clap::{Args, Subcommand};
use etcd_cli::Failure;
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::alarm_request::AlarmAction;
use etcd_proto::etcdserverpb::{AlarmRequest, AlarmResponse};

use super::none;
use crate::context::Context;
use crate::output::Reply;

/// List and clear alarms
///
/// While there is an alarm, writes are rejected.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Clear all alarms
    Disarm {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// List all alarms
    List {
        #[arg(hide = true)]
        words: Vec<String>,
    },
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let response = match arguments.command {
        Command::Disarm { words } => {
            none(&words, "alarm disarm command accepts no arguments")?;
            let client = context.client().await?;
            client.within(context.limits().request_timeout, disarm(&client)).await?
        }
        Command::List { words } => {
            none(&words, "alarm list command accepts no arguments")?;
            context.call(&calls::ALARM, AlarmRequest::default()).await?
        }
    };
    context.show(&Reply::Alarms(response))
}

/// Clears all alarms. The response is combined from several ones and has no header.
async fn disarm(client: &Client) -> Result<AlarmResponse, CallError> {
    let mut cleared = Vec::new();
    for alarm in client.call(&calls::ALARM, AlarmRequest::default()).await?.alarms {
        let action = AlarmAction::Deactivate as i32;
        let request = AlarmRequest { action, member_id: alarm.member_id, alarm: alarm.alarm };
        cleared.extend(client.call(&calls::ALARM, request).await?.alarms);
    }
    Ok(AlarmResponse { header: None, alarms: cleared })
}
