//! `etcdctl user`

use clap::{Args, Subcommand};
use etcd_cli::{Failure, screen};
use etcd_clientv3::calls;
use etcd_proto::authpb::UserAddOptions;
use etcd_proto::etcdserverpb::{
    AuthRoleGetRequest, AuthUserAddRequest, AuthUserChangePasswordRequest, AuthUserDeleteRequest,
    AuthUserGetRequest, AuthUserGrantRoleRequest, AuthUserListRequest, AuthUserRevokeRoleRequest,
};

use super::{none, one};
use crate::context::Context;
use crate::output::Reply;
use crate::questions;

/// Manage users
///
/// The roles of a user contain the permissions.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Add a user; etcdctl asks for the password
    #[command(override_usage = "etcdctl user add [OPTIONS] NAME[:PASSWORD]")]
    Add(Add),
    /// Delete a user
    #[command(override_usage = "etcdctl user delete [OPTIONS] NAME")]
    Delete {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Print the roles of a user
    #[command(override_usage = "etcdctl user get [OPTIONS] NAME")]
    Get {
        #[arg(hide = true)]
        words: Vec<String>,
        /// Also print the permissions of the roles
        #[arg(long)]
        detail: bool,
    },
    /// List all users
    List {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Change the password of a user
    #[command(override_usage = "etcdctl user passwd [OPTIONS] NAME")]
    Passwd {
        #[arg(hide = true)]
        words: Vec<String>,
        /// Ask for the password; with =false, read it from standard input
        #[arg(long, default_value = "true", action = clap::ArgAction::Set, require_equals = true)]
        interactive: bool,
    },
    /// Grant a role to a user
    #[command(override_usage = "etcdctl user grant-role [OPTIONS] NAME ROLE")]
    GrantRole {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Revoke a role from a user
    #[command(override_usage = "etcdctl user revoke-role [OPTIONS] NAME ROLE")]
    RevokeRole {
        #[arg(hide = true)]
        words: Vec<String>,
    },
}

#[derive(Debug, Args)]
struct Add {
    #[arg(hide = true)]
    words: Vec<String>,
    /// Ask for the password; with =false, read it from standard input
    #[arg(long, default_value = "true", action = clap::ArgAction::Set, require_equals = true)]
    interactive: bool,
    /// Password of the new user
    #[arg(long, default_value = "", hide_default_value = true, value_name = "PASSWORD")]
    new_user_password: String,
    /// Create a user without a password, who can only log in with a certificate
    #[arg(long)]
    no_password: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Add(arguments) => {
            let request = arguments.request()?;
            let text = format!("User {} created", request.name);
            let response = context.call_without_limit(&calls::USER_ADD, request).await?;
            context.show(&Reply::AuthChanged { text, header: response.header })
        }
        Command::Delete { words } => {
            let name = one(&words, "user delete command requires user name as its argument")?.to_owned();
            let text = format!("User {name} deleted");
            let request = AuthUserDeleteRequest { name };
            let response = context.call_without_limit(&calls::USER_DELETE, request).await?;
            context.show(&Reply::AuthChanged { text, header: response.header })
        }
        Command::Get { words, detail } => get(context, &words, detail).await,
        Command::List { words } => {
            none(&words, "user list command requires no arguments")?;
            let response = context.call_without_limit(&calls::USERS, AuthUserListRequest {}).await?;
            context.show(&Reply::Users(response))
        }
        Command::Passwd { words, interactive } => {
            let name = one(&words, "user passwd command requires user name as its argument")?.to_owned();
            let password = password(&name, interactive)?;
            let request = AuthUserChangePasswordRequest { name, password, hashed_password: String::new() };
            let response = context.call_without_limit(&calls::USER_CHANGE_PASSWORD, request).await?;
            context.show(&Reply::AuthChanged { text: "Password updated".to_owned(), header: response.header })
        }
        Command::GrantRole { words } => {
            let text = "user grant command requires user name and role name as its argument";
            let [user, role] = two(words, text)?;
            let text = format!("Role {role} is granted to user {user}");
            let request = AuthUserGrantRoleRequest { user, role };
            let response = context.call_without_limit(&calls::USER_GRANT_ROLE, request).await?;
            context.show(&Reply::AuthChanged { text, header: response.header })
        }
        Command::RevokeRole { words } => {
            let text = "user revoke-role requires user name and role name as its argument";
            let [name, role] = two(words, text)?;
            let text = format!("Role {role} is revoked from user {name}");
            let request = AuthUserRevokeRoleRequest { name, role };
            let response = context.call_without_limit(&calls::USER_REVOKE_ROLE, request).await?;
            context.show(&Reply::AuthChanged { text, header: response.header })
        }
    }
}

async fn get(context: &Context, words: &[String], with_roles: bool) -> Result<(), Failure> {
    let name = one(words, "user get command requires user name as its argument")?.to_owned();
    let client = context.client().await?;
    let request = AuthUserGetRequest { name: name.clone() };
    let response = client.call_without_limit(&calls::USER_GET, request).await?;
    if !with_roles {
        return context.show(&Reply::User { name, response });
    }
    screen::print_line(format_args!("User: {name}"))?;
    for role in response.roles {
        screen::print_line("")?;
        let request = AuthRoleGetRequest { role: role.clone() };
        let response = client.call_without_limit(&calls::ROLE_GET, request).await?;
        context.show(&Reply::Role { name: role, response })?;
    }
    Ok(())
}

impl Add {
    fn request(&self) -> Result<AuthUserAddRequest, Failure> {
        let user = one(&self.words, "user add command requires user name as its argument")?;
        let (name, password) = if self.no_password {
            (user, String::new())
        } else if !self.new_user_password.is_empty() {
            (user, self.new_user_password.clone())
        } else if let Some((name, password)) = user.split_once(':') {
            if name.is_empty() {
                return Err(Failure::arguments("empty user name is not allowed"));
            }
            (name, password.to_owned())
        } else {
            (user, password(user, self.interactive)?)
        };
        Ok(AuthUserAddRequest {
            name: name.to_owned(),
            password,
            options: Some(UserAddOptions { no_password: self.no_password }),
            hashed_password: String::new(),
        })
    }
}

/// Asks twice for a new password, or reads the first word of standard input.
fn password(name: &str, is_interactive: bool) -> Result<String, Failure> {
    if !is_interactive {
        return Ok(questions::read_line()?.split_whitespace().next().unwrap_or_default().to_owned());
    }
    let password = questions::ask_secret(&format!("Password of {name}: "))?;
    if password.is_empty() {
        return Err(Failure::arguments("empty password"));
    }
    let again = questions::ask_secret(&format!("Type password of {name} again for confirmation: "))?;
    if password == again { Ok(password) } else { Err(Failure::arguments("given passwords are different")) }
}

fn two(words: Vec<String>, otherwise: &str) -> Result<[String; 2], Failure> {
    words.try_into().map_err(|_| Failure::arguments(otherwise))
}
