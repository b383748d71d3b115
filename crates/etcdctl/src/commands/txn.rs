//! `etcdctl txn`

mod compare;
mod words;

use std::ffi::OsString;
use std::io::BufRead;
use std::os::unix::ffi::OsStringExt as _;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use etcd_cli::{Code, Failure, screen, with_go_syntax};
use etcd_clientv3::calls;
use etcd_proto::etcdserverpb::request_op::Request;
use etcd_proto::etcdserverpb::{RequestOp, TxnRequest};

pub(super) use words::words;

use super::{del, get, put};
use crate::context::Context;
use crate::output::Reply;

/// Execute several requests in one transaction, if the conditions are met
///
/// Standard input has three parts. Each ends with an empty line: the conditions,
/// the requests if all conditions are met, and the requests if one of them is not.
///
///   mod("key") > "0"
///
///   put key "new value"
///
///   put key "first value"
///
/// A condition compares create, mod, ver, value or lease of a key. The operators are
/// =, !=, < and >. The requests are put, get and del, with the same syntax as the commands.
#[derive(Debug, Args)]
#[command(override_usage = "etcdctl txn [OPTIONS] < REQUESTS", verbatim_doc_comment)]
pub(crate) struct Arguments {
    #[arg(hide = true)]
    words: Vec<String>,
    /// Print a prompt for each part
    #[arg(long, short)]
    interactive: bool,
}

pub(super) async fn run(context: &Context, arguments: Arguments) -> Result<(), Failure> {
    super::none(&arguments.words, "txn command does not accept argument")?;
    let client = context.client().await?;
    let ask = |what: &str| if arguments.interactive { screen::print_line(what) } else { Ok(()) };
    let request = {
        let mut input = std::io::stdin().lock();
        ask("compares:")?;
        let compare = part(&mut input, compare::parse)?;
        ask("success requests (get, put, del):")?;
        let success = part(&mut input, request)?;
        ask("failure requests (get, put, del):")?;
        let failure = part(&mut input, request)?;
        TxnRequest { compare, success, failure }
    };
    let response = client.call_without_limit(&calls::TXN, request).await?;
    context.show(&Reply::Txn(response))
}

/// Parses lines up to an empty one.
fn part<T>(input: &mut impl BufRead, parse: impl Fn(&[u8]) -> Result<T, Failure>) -> Result<Vec<T>, Failure> {
    let mut items = Vec::new();
    loop {
        let mut line = Vec::new();
        input.read_until(b'\n', &mut line).map_err(invalid)?;
        if !line.ends_with(b"\n") {
            return Err(invalid("EOF"));
        }
        let line = line.trim_ascii();
        if line.is_empty() {
            return Ok(items);
        }
        items.push(parse(line)?);
    }
}

fn invalid(text: impl std::fmt::Display) -> Failure {
    Failure::new(Code::InvalidInput, text)
}

#[derive(Debug, Parser)]
#[command(no_binary_name = true)]
struct Line {
    #[command(subcommand)]
    operation: Operation,
}

#[derive(Debug, Subcommand)]
enum Operation {
    Put(put::Arguments),
    Get(get::Arguments),
    Del(del::Arguments),
}

/// Parses `put`, `get` or `del` with its options.
fn request(line: &[u8]) -> Result<RequestOp, Failure> {
    let words = words(line).map_err(invalid)?;
    let shown = String::from_utf8_lossy(line);
    if words.len() < 2 {
        return Err(invalid(format!("invalid txn compare request: {shown}")));
    }
    let words = words.into_iter().map(|word| OsString::from_vec(word.into()));
    let parsed = with_go_syntax(Line::command())
        .try_get_matches_from(words)
        .and_then(|matches| Line::from_arg_matches(&matches))
        .map_err(|_| invalid(format!("invalid txn request: {shown}")))?;
    let request = match parsed.operation {
        // The value cannot be read from standard input, because it contains the other requests.
        Operation::Put(arguments) => Request::RequestPut(arguments.request(|| None)?),
        Operation::Get(arguments) => Request::RequestRange(arguments.request()?),
        Operation::Del(arguments) => Request::RequestDeleteRange(arguments.request()?),
    };
    Ok(RequestOp { request: Some(request) })
}

#[cfg(test)]
mod tests;
