//! Responds to the probes of other members, and to newcomers that want to join.

use async_trait::async_trait;
use etcd_autopilot::{Admission, JoinRequest, JoinResponse, Pilot, Profile, View, Wait};
use etcd_membership::Urls;
use etcd_transport::AutopilotNode;

use super::Autopilot;

/// The maximum number of steps for one request. A newcomer can replace two members, one with its name and one with its
/// URL. Then it is added, and then it gets the response.
const MAX_STEPS: usize = 4;

/// The maximum number of peer URLs of a newcomer. Each member probes all of them in each round.
const MAX_URLS: usize = 16;

#[async_trait]
impl AutopilotNode for Autopilot {
    fn probe(&self) -> Profile {
        self.with_pilot(|pilot, view| pilot.profile(view))
    }

    async fn join(&self, request: JoinRequest) -> JoinResponse {
        self.admit(request).await.unwrap_or_else(|reason| JoinResponse::Wait(Wait::Undecided(reason)))
    }
}

impl Autopilot {
    /// Makes all changes that the request needs. The error tells the newcomer why it must ask again.
    async fn admit(&self, request: JoinRequest) -> Result<JoinResponse, String> {
        let request = validate(request)?;
        let callback = self.client.probe(&request.peer_urls).await;
        let admit = |pilot: &Pilot, view: &View<'_>| pilot.admit(view, &request, &callback);
        for _ in 0..MAX_STEPS {
            // A waiting newcomer asks several times a second. That needs no read barrier, because nothing changes.
            if let Admission::Respond(response) = self.with_pilot(|pilot, view| admit(pilot, view)) {
                return Ok(response);
            }
            let changed = self.change(|pilot, view| match admit(pilot, view) {
                Admission::Propose(decision) => Some(decision),
                Admission::Respond(_) => None,
            });
            changed.await.map_err(|error| error.to_string())?;
        }
        Err("the membership is still changing".to_owned())
    }
}

/// Checks the fields that become part of the log, and sorts the URLs. Members of Go's etcd rely on valid ones.
fn validate(request: JoinRequest) -> Result<JoinRequest, String> {
    if request.id.get() == 0 || request.name.is_empty() {
        return Err("a member needs an id and a name".to_owned());
    }
    if request.peer_urls.len() > MAX_URLS {
        return Err(format!("a member can have at most {MAX_URLS} peer URLs"));
    }
    let urls = Urls::new(&request.peer_urls).map_err(|error| format!("invalid peer URLs: {error}"))?;
    Ok(JoinRequest { peer_urls: urls.to_strings(), ..request })
}

#[cfg(test)]
mod tests {
    use etcd_membership::{ClusterId, MemberId};

    use super::*;

    fn request(id: u64, name: &str, urls: &[&str]) -> JoinRequest {
        JoinRequest {
            cluster_id: ClusterId::new(1),
            id: MemberId::new(id),
            name: name.to_owned(),
            peer_urls: urls.iter().map(|url| (*url).to_owned()).collect(),
            size: "3".parse().unwrap(),
        }
    }

    #[test]
    fn only_valid_members_reach_the_log() {
        let (a, b) = ("http://a:2380", "http://b:2380");
        assert_eq!(validate(request(1, "infra0", &[b, a])), Ok(request(1, "infra0", &[a, b])));
        for (invalid, reason) in [
            (request(0, "infra0", &[a]), "an id"),
            (request(1, "", &[a]), "a name"),
            (request(1, "infra0", &[]), "invalid peer URLs"),
            (request(1, "infra0", &["a:2380"]), "invalid peer URLs"),
            (request(1, "infra0", &[a; MAX_URLS + 1]), "at most 16"),
        ] {
            let error = validate(invalid).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }
}
