//! `etcdctl auth`

use clap::{Args, Subcommand};
use etcd_cli::{Failure, screen};
use etcd_clientv3::{CallError, Client, calls};
use etcd_proto::etcdserverpb::{
    AuthDisableRequest, AuthEnableRequest, AuthRoleAddRequest, AuthStatusRequest, AuthUserGrantRoleRequest,
};

use super::none;
use crate::context::Context;
use crate::output::Reply;

/// Enable and disable authentication
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Enable authentication; the user `root` must exist
    Enable {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Disable authentication
    Disable {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Print whether authentication is enabled
    Status {
        #[arg(hide = true)]
        words: Vec<String>,
    },
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    let refuse = |words: &[String], name: &str| {
        none(words, &format!("auth {name} command does not accept any arguments"))
    };
    match arguments.command {
        Command::Enable { words } => {
            refuse(&words, "enable")?;
            let client = context.client().await?;
            client.within(context.limits().request_timeout, enable(&client)).await?;
            screen::print_line("Authentication Enabled")
        }
        Command::Disable { words } => {
            refuse(&words, "disable")?;
            context.call(&calls::AUTH_DISABLE, AuthDisableRequest {}).await?;
            screen::print_line("Authentication Disabled")
        }
        Command::Status { words } => {
            refuse(&words, "status")?;
            let response = context.call(&calls::AUTH_STATUS, AuthStatusRequest {}).await?;
            context.show(&Reply::AuthStatus(response))
        }
    }
}

/// Enables authentication. If the user `root` does not have the role `root`, grants it first.
async fn enable(client: &Client) -> Result<(), CallError> {
    loop {
        match client.call(&calls::AUTH_ENABLE, AuthEnableRequest {}).await {
            Ok(_) => return Ok(()),
            Err(error) if error.says("root user does not have root role") => {
                let root = || "root".to_owned();
                client.call(&calls::ROLE_ADD, AuthRoleAddRequest { name: root() }).await?;
                let request = AuthUserGrantRoleRequest { user: root(), role: root() };
                client.call(&calls::USER_GRANT_ROLE, request).await?;
            }
            Err(error) => return Err(error),
        }
    }
}
