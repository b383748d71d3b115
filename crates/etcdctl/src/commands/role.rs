//! `etcdctl role`

use std::ffi::OsString;

use bytes::Bytes;
use clap::{Args, Subcommand};
use etcd_cli::Failure;
use etcd_clientv3::calls;
use etcd_proto::authpb::Permission;
use etcd_proto::authpb::permission::Type;
use etcd_proto::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleGetRequest, AuthRoleGrantPermissionRequest,
    AuthRoleListRequest, AuthRoleRevokePermissionRequest,
};
use etcd_proto::keys::{OPEN_END, prefix_end};

use super::{bytes, none, one};
use crate::context::Context;
use crate::output::Reply;

/// Manage roles and their permissions
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Add a role
    #[command(override_usage = "etcdctl role add [OPTIONS] ROLE")]
    Add {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Delete a role
    #[command(override_usage = "etcdctl role delete [OPTIONS] ROLE")]
    Delete {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Print the permissions of a role
    #[command(override_usage = "etcdctl role get [OPTIONS] ROLE")]
    Get {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// List all roles
    List {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Grant the permission to `read`, `write` or `readwrite` a key, or all keys up to END
    #[command(override_usage = "etcdctl role grant-permission [OPTIONS] ROLE TYPE KEY [END]")]
    GrantPermission(Keys),
    /// Revoke the permission for exactly these keys
    #[command(override_usage = "etcdctl role revoke-permission [OPTIONS] ROLE KEY [END]")]
    RevokePermission(Keys),
}

#[derive(Debug, Args)]
struct Keys {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// All keys that begin with KEY
    #[arg(long)]
    prefix: bool,
    /// KEY and all keys after it
    #[arg(long)]
    from_key: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Add { words } => {
            let name = one(&words, "role add command requires role name as its argument")?.to_owned();
            let text = format!("Role {name} created");
            let request = AuthRoleAddRequest { name };
            let response = context.call_without_limit(&calls::ROLE_ADD, request).await?;
            context.show(&Reply::AuthChanged { text, header: response.header })
        }
        Command::Delete { words } => {
            let role = one(&words, "role delete command requires role name as its argument")?.to_owned();
            let text = format!("Role {role} deleted");
            let request = AuthRoleDeleteRequest { role };
            let response = context.call_without_limit(&calls::ROLE_DELETE, request).await?;
            context.show(&Reply::AuthChanged { text, header: response.header })
        }
        Command::Get { words } => {
            let name = one(&words, "role get command requires role name as its argument")?.to_owned();
            let request = AuthRoleGetRequest { role: name.clone() };
            let response = context.call_without_limit(&calls::ROLE_GET, request).await?;
            context.show(&Reply::Role { name, response })
        }
        Command::List { words } => {
            none(&words, "role list command requires no arguments")?;
            let response = context.call_without_limit(&calls::ROLES, AuthRoleListRequest {}).await?;
            context.show(&Reply::Roles(response))
        }
        Command::GrantPermission(keys) => grant(context, &keys).await,
        Command::RevokePermission(keys) => revoke(context, &keys).await,
    }
}

async fn grant(context: &Context, keys: &Keys) -> Result<(), Failure> {
    let [role, kind, key, rest @ ..] = keys.words.as_slice() else {
        let text = "role grant command requires role name, permission type, and key [endkey] as its argument";
        return Err(Failure::arguments(text));
    };
    let kind = kind.to_string_lossy();
    let perm_type = Type::from_str_name(&kind.to_ascii_uppercase())
        .ok_or_else(|| Failure::arguments(format!("invalid permission type: {kind}")))?;
    let (key, range_end) = keys.range(key, rest)?;
    let name = role.to_string_lossy().into_owned();
    let text = format!("Role {name} updated");
    let perm = Some(Permission { perm_type: perm_type as i32, key, range_end });
    let request = AuthRoleGrantPermissionRequest { name, perm };
    let response = context.call_without_limit(&calls::ROLE_GRANT_PERMISSION, request).await?;
    context.show(&Reply::AuthChanged { text, header: response.header })
}

async fn revoke(context: &Context, keys: &Keys) -> Result<(), Failure> {
    let [role, given, rest @ ..] = keys.words.as_slice() else {
        let text = "role revoke-permission command requires role name and key [endkey] as its argument";
        return Err(Failure::arguments(text));
    };
    let (key, range_end) = keys.range(given, rest)?;
    let (role, shown) = (role.to_string_lossy().into_owned(), given.to_string_lossy());
    let text = match &range_end[..] {
        b"" => format!("Permission of key {shown} is revoked from role {role}"),
        b"\0" => format!("Permission of range [{shown}, <open ended> is revoked from role {role}"),
        end => {
            let end = String::from_utf8_lossy(end);
            format!("Permission of range [{shown}, {end}) is revoked from role {role}")
        }
    };
    let request = AuthRoleRevokePermissionRequest { role, key, range_end };
    let response = context.call_without_limit(&calls::ROLE_REVOKE_PERMISSION, request).await?;
    context.show(&Reply::AuthChanged { text, header: response.header })
}

impl Keys {
    /// Returns key and range end of a permission. The range end is empty for a single key, and a zero byte
    /// for an open range.
    fn range(&self, key: &OsString, rest: &[OsString]) -> Result<(Bytes, Bytes), Failure> {
        let key = bytes(key);
        if self.prefix && self.from_key && rest.is_empty() {
            return Err(Failure::arguments("--from-key and --prefix flags are mutually exclusive"));
        }
        if key.is_empty() {
            let has_all = self.prefix || self.from_key;
            return Ok((OPEN_END, if has_all { OPEN_END } else { Bytes::new() }));
        }
        let end = match rest.first() {
            Some(_) if self.prefix => Err("--prefix"),
            Some(_) if self.from_key => Err("--from-key"),
            Some(end) => Ok(bytes(end)),
            None if self.prefix => Ok(prefix_end(&key)),
            None if self.from_key => Ok(OPEN_END),
            None => Ok(Bytes::new()),
        };
        let end =
            end.map_err(|flag| Failure::arguments(format!("unexpected endkey argument with {flag} flag")))?;
        Ok((key, end))
    }
}
