//! `etcdctl member`

use clap::{Args, Subcommand};
use etcd_cli::{Code, Failure, Suggested, go, screen};
use etcd_clientv3::calls;
use etcd_membership::Urls;
use etcd_proto::etcdserverpb::{
    MemberAddRequest, MemberAddResponse, MemberListRequest, MemberListResponse, MemberPromoteRequest,
    MemberRemoveRequest, MemberUpdateRequest,
};

use super::get::is_serializable;
use super::one;
use crate::context::Context;
use crate::output::Reply;

/// List and change the members of the cluster
///
/// Member ids are hexadecimal.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Add a member, and print the settings for its first start
    #[command(override_usage = "etcdctl member add [OPTIONS] --peer-urls=URLS NAME")]
    Add {
        #[arg(hide = true)]
        words: Vec<String>,
        /// Peer URLs of the new member
        #[arg(long, default_value = "", hide_default_value = true, value_name = "URLS")]
        peer_urls: String,
        /// Add it as a learner, which cannot vote until it is promoted
        #[arg(long)]
        learner: bool,
    },
    /// Remove a member
    #[command(override_usage = "etcdctl member remove [OPTIONS] ID")]
    Remove {
        #[arg(hide = true)]
        words: Vec<String>,
    },
    /// Change the peer URLs of a member
    #[command(override_usage = "etcdctl member update [OPTIONS] --peer-urls=URLS ID")]
    Update {
        #[arg(hide = true)]
        words: Vec<String>,
        /// New peer URLs of the member
        #[arg(long, default_value = "", hide_default_value = true, value_name = "URLS")]
        peer_urls: String,
    },
    /// List the members: id, status, name, peer URLs, client URLs, and whether it is a learner
    #[command(override_usage = "etcdctl member list [OPTIONS]")]
    List {
        #[arg(hide = true)]
        _words: Vec<String>,
        /// Consistency of the read: linearizable (l) or serializable (s)
        #[arg(long, default_value = "l", value_parser = Suggested(&["l", "s"]))]
        consistency: String,
    },
    /// Promote a learner to a voting member
    #[command(override_usage = "etcdctl member promote [OPTIONS] ID")]
    Promote {
        #[arg(hide = true)]
        words: Vec<String>,
    },
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    match arguments.command {
        Command::Add { words, peer_urls, learner } => add(context, &words, &peer_urls, learner).await,
        Command::Remove { words } => {
            let id = member_id(&words)?;
            let response = context.call(&calls::MEMBER_REMOVE, MemberRemoveRequest { id }).await?;
            let response = MemberListResponse { header: response.header, members: response.members };
            context.show(&Reply::MemberChanged { what: "removed from", id, response })
        }
        Command::Update { words, peer_urls } => {
            let id = member_id(&words)?;
            let request = MemberUpdateRequest { id, peer_ur_ls: urls(&peer_urls)? };
            let response = context.call(&calls::MEMBER_UPDATE, request).await?;
            let response = MemberListResponse { header: response.header, members: response.members };
            context.show(&Reply::MemberChanged { what: "updated in", id, response })
        }
        Command::List { consistency, .. } => {
            let request = MemberListRequest { linearizable: !is_serializable(&consistency)? };
            let response = context.call(&calls::MEMBERS, request).await?;
            context.show(&Reply::Members(response))
        }
        Command::Promote { words } => {
            let id = member_id(&words)?;
            let response = context.call(&calls::MEMBER_PROMOTE, MemberPromoteRequest { id }).await?;
            let response = MemberListResponse { header: response.header, members: response.members };
            context.show(&Reply::MemberChanged { what: "promoted in", id, response })
        }
    }
}

async fn add(context: &Context, words: &[String], peer_urls: &str, is_learner: bool) -> Result<(), Failure> {
    let name = match words {
        [] => return Err(Failure::arguments("member name not provided")),
        [name] => name,
        many => {
            let urls = many.iter().filter(|word| word.to_ascii_lowercase().starts_with("http"));
            let hints: String = urls.map(|url| format!(", did you mean --peer-urls={url}")).collect();
            return Err(Failure::arguments(format!("too many arguments{hints}")));
        }
    };
    let request = MemberAddRequest { peer_ur_ls: urls(peer_urls)?, is_learner };
    let response = context.call(&calls::MEMBER_ADD, request).await?;
    context.show(&Reply::MemberAdded(response.clone()))?;
    if context.is_simple() { screen::print_line(settings(&response, name, peer_urls)) } else { Ok(()) }
}

/// Returns the settings for the first start of the new member, in shell syntax.
fn settings(response: &MemberAddResponse, name: &str, peer_urls: &str) -> String {
    let new = response.member.as_ref().map(|member| member.id);
    let cluster: Vec<String> = response
        .members
        .iter()
        .flat_map(|member| {
            let name = if Some(member.id) == new { name } else { &member.name };
            member.peer_ur_ls.iter().map(move |url| format!("{name}={url}"))
        })
        .collect();
    let [name, cluster, urls] = [name, &cluster.join(","), peer_urls].map(|text| go::quote(text.as_bytes()));
    format!(
        "\nETCD_NAME={name}\nETCD_INITIAL_CLUSTER={cluster}\nETCD_INITIAL_ADVERTISE_PEER_URLS={urls}\n\
         ETCD_INITIAL_CLUSTER_STATE=\"existing\""
    )
}

fn member_id(words: &[String]) -> Result<u64, Failure> {
    go::parse_uint(one(words, "member ID is not provided")?, 16)
        .map_err(|reason| Failure::arguments(format!("bad member ID arg ({reason}), expecting ID in Hex")))
}

fn urls(text: &str) -> Result<Vec<String>, Failure> {
    if text.is_empty() {
        return Err(Failure::arguments("member peer urls not provided"));
    }
    let _valid: Urls =
        text.parse().map_err(|error: etcd_membership::UrlError| Failure::new(Code::Error, error))?;
    Ok(text.split(',').map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use etcd_proto::etcdserverpb::Member;

    use super::*;

    #[test]
    fn the_settings_of_a_new_member_are_printed() {
        let member = |id, name: &str, url: &str| Member {
            id,
            name: name.into(),
            peer_ur_ls: vec![url.into()],
            ..Member::default()
        };
        let response = MemberAddResponse {
            header: None,
            member: Some(member(2, "", "http://b:1")),
            members: vec![member(1, "infra0", "http://a:1"), member(2, "", "http://b:1")],
        };
        assert_eq!(
            settings(&response, "infra1", "http://b:1"),
            "\nETCD_NAME=\"infra1\"\nETCD_INITIAL_CLUSTER=\"infra0=http://a:1,infra1=http://b:1\"\n\
             ETCD_INITIAL_ADVERTISE_PEER_URLS=\"http://b:1\"\nETCD_INITIAL_CLUSTER_STATE=\"existing\""
        );
    }
}
