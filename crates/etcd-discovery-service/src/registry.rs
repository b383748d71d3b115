//! The data of a token in the storage.

use serde::Deserialize;

use crate::storage::{Request, Storage, StorageError};
use crate::token::Token;

/// The directory of all tokens.
pub(crate) const REGISTRY: &str = "/_etcd/registry";

/// The directory of registration times. It is not below the token, because waiting members would get these
/// changes.
const TIMES: &str = "/_etcd/registered";

/// Returns the key of a token.
pub(crate) fn key(token: &Token) -> String {
    format!("{REGISTRY}/{token}")
}

/// Returns the key of a token's size.
pub(crate) fn size_key(token: &Token) -> String {
    format!("{REGISTRY}/{token}/_config/size")
}

/// Returns the key of a member's registration time.
pub(crate) fn time_key(token: &Token, member: &str) -> String {
    format!("{TIMES}/{token}/{member}")
}

/// The data of a token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Registry {
    /// The number of members in the complete cluster.
    pub(crate) size: usize,
    /// The registered members in order. Those after the first `size` are too late.
    pub(crate) members: Vec<Registered>,
    /// The current index. Later changes can be waited for.
    pub(crate) index: u64,
    /// The time at which the token is deleted, in the format of the storage.
    pub(crate) expires: Option<String>,
}

/// A registered member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Registered {
    /// The id in hexadecimal.
    pub(crate) id: String,
    /// The name.
    pub(crate) name: String,
    /// The peer URLs.
    pub(crate) urls: Vec<String>,
    /// The time of the registration in seconds since 1970. `None` if the member did not register through this
    /// service.
    pub(crate) at: Option<i64>,
}

/// The needed parts of a response of `/v2/keys`.
#[derive(Debug, Deserialize)]
struct Reply {
    node: Node,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Node {
    key: String,
    value: String,
    dir: bool,
    expiration: Option<String>,
    nodes: Vec<Self>,
    created_index: u64,
}

impl Registry {
    /// Reads a token. Returns `None` if it does not exist.
    pub(crate) async fn read(storage: &Storage, token: &Token) -> Result<Option<Self>, StorageError> {
        let Some(size) = size(storage, token).await? else { return Ok(None) };
        let response = storage.ask(&Request::get(&key(token))).await?;
        let Some(listed) = parse(&response.body) else { return Ok(None) };
        let index = response.headers.get("x-etcd-index").and_then(|index| index.to_str().ok()?.parse().ok());
        let mut nodes = listed.nodes;
        nodes.retain(|node| !node.dir);
        nodes.sort_by_key(|node| node.created_index);
        let times = format!("{TIMES}/{token}");
        let times = parse(&storage.ask(&Request::get(&times)).await?.body).unwrap_or_default().nodes;
        let members = nodes.iter().map(|node| Registered::of(node, &times)).collect();
        Ok(Some(Self { size, members, index: index.unwrap_or_default(), expires: listed.expiration }))
    }

    /// Returns whether all members are registered.
    pub(crate) fn is_full(&self) -> bool {
        self.members.len() >= self.size
    }
}

/// Returns the size of the cluster, or `None` if the token does not exist.
pub(crate) async fn size(storage: &Storage, token: &Token) -> Result<Option<usize>, StorageError> {
    let response = storage.ask(&Request::get(&size_key(token))).await?;
    Ok(parse(&response.body).and_then(|node| node.value.parse().ok()))
}

/// Returns the number of registered members.
pub(crate) async fn count(storage: &Storage, token: &Token) -> Result<usize, StorageError> {
    let response = storage.ask(&Request::get(&key(token))).await?;
    Ok(parse(&response.body).map_or(0, |node| node.nodes.len()))
}

impl Registered {
    fn of(node: &Node, times: &[Node]) -> Self {
        let id = name_of(&node.key);
        let mut urls = Vec::new();
        let mut name = "";
        for item in node.value.split(',') {
            if let Some((of, url)) = item.split_once('=') {
                name = of;
                urls.push(url.to_owned());
            }
        }
        let at = times.iter().find(|time| name_of(&time.key) == id);
        let at = at.and_then(|time| time.value.parse().ok());
        Self { id: id.to_owned(), name: name.to_owned(), urls, at }
    }
}

fn parse(body: &[u8]) -> Option<Node> {
    serde_json::from_slice::<Reply>(body).ok().map(|response| response.node)
}

fn name_of(key: &str) -> &str {
    key.rsplit('/').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_and_urls_are_parsed() {
        let node = |key: &str, value: &str| Node { key: key.into(), value: value.into(), ..Node::default() };
        let times = [node("/t/abc", "1700000000")];
        let member = Registered::of(&node("/x/abc", "a=http://10.0.0.1:2380,a=http://10.0.0.2:2380"), &times);
        assert_eq!((member.name.as_str(), member.urls.len(), member.at), ("a", 2, Some(1_700_000_000)));
        let strange = Registered::of(&node("/x/def", "nonsense"), &times);
        assert_eq!((strange.name.as_str(), strange.urls.len(), strange.at), ("", 0, None));
    }
}
