//! A cluster whose members run different servers.

use std::path::{Path, PathBuf};

use etcd_it::{Ctl, DEADLINE, Ended, Scratch, Server, etcdctl, hash_kv, peer_etcd, server};
use etcd_testkit::{CertFiles, MemberSpec, Probe, ReservedPort, Security, Signal, reserve_ports, wait_until};
use tokio::runtime::Runtime;

use crate::tls::material::{Material, text};

/// The members in the order in which they were added. Removed members keep their index.
pub(crate) struct Mixed {
    pub(crate) scratch: Scratch,
    members: Vec<Member>,
    flags: Vec<String>,
    /// `None` if the members use no TLS.
    material: Option<Material>,
    /// The program `etcdctl`; `None` for the one of Go's etcd.
    etcdctl: Option<PathBuf>,
}

struct Member {
    spec: MemberSpec,
    server: Option<Server>,
    is_removed: bool,
    _ports: Vec<ReservedPort>,
}

impl Mixed {
    /// Starts a new cluster with one member for each program. All members get `flags`, also those that are
    /// added later.
    pub(crate) fn bootstrap(programs: &[&Path], flags: &[String]) -> Self {
        Self::empty().with_members(programs, flags)
    }

    /// Like [`bootstrap`](Self::bootstrap), with TLS on all ports. Clients and members need certificates. The certificate
    /// of [`ctl`](Self::ctl) has the common name `root`.
    pub(crate) fn bootstrap_with_tls(programs: &[&Path], flags: &[String]) -> Self {
        let mut cluster = Self::empty();
        cluster.material = Some(Material::new(&cluster.scratch));
        cluster.with_members(programs, flags)
    }

    /// Starts a new cluster that needs no program of Go's etcd.
    pub(crate) fn of_this_server(members: usize) -> Self {
        let cluster = Self { etcdctl: Some(etcdctl()), ..Self::empty() };
        cluster.with_members(&vec![server().as_path(); members], &[])
    }

    fn with_members(mut self, programs: &[&Path], flags: &[String]) -> Self {
        programs.iter().for_each(|_| self.prepare());
        self.flags = flags.to_vec();
        for (index, program) in programs.iter().enumerate() {
            self.start(index, program, "new");
        }
        (0..programs.len()).for_each(|index| self.wait_for_health(index));
        let _decided = self.version();
        self
    }

    /// Prepares a new cluster without starting its members.
    pub(crate) fn prepared(members: usize) -> Self {
        let mut cluster = Self::empty();
        (0..members).for_each(|_| cluster.prepare());
        cluster
    }

    fn empty() -> Self {
        Self {
            scratch: Scratch::new(),
            members: Vec::new(),
            flags: Vec::new(),
            material: None,
            etcdctl: None,
        }
    }

    fn prepare(&mut self) {
        let ports = reserve_ports(2).unwrap();
        let name = format!("m{}", self.members.len());
        let security = match &self.material {
            Some(material) => Security::Files(material.member(&name)),
            None => Security::Plain,
        };
        let spec = MemberSpec {
            client_port: ports[0].get(),
            peer_port: ports[1].get(),
            data_dir: self.scratch.join(&name),
            security,
            name,
        };
        self.members.push(Member { spec, server: None, is_removed: false, _ports: ports });
    }

    /// Starts a member without waiting for it.
    pub(crate) fn start(&mut self, index: usize, program: &Path, state: &str) {
        let specs: Vec<_> = self.present().map(|member| member.spec.clone()).collect();
        let mut arguments = self.spec(index).arguments(&specs, "mixed");
        arguments.push(format!("--initial-cluster-state={state}").into());
        arguments.push(etcd_it::ELECTION_TIMEOUT.into());
        arguments.extend(self.flags.iter().map(Into::into));
        // With this variable, Go's etcd verifies its own state.
        let variables = [("ETCD_VERIFY", "all")];
        let server = Server::start_program(program, &self.scratch, arguments, &variables);
        self.members[index].server = Some(server);
    }

    /// Adds a member that runs `program`, and waits until it is healthy.
    pub(crate) fn add(&mut self, program: &Path) -> usize {
        let index = self.add_to_member_list();
        self.start(index, program, "existing");
        self.wait_for_health(index);
        index
    }

    /// Adds a member to the cluster, but does not start it.
    pub(crate) fn add_to_member_list(&mut self) -> usize {
        self.member_add(&[])
    }

    /// Adds a learner that runs `program`, and waits until it responds.
    pub(crate) fn add_learner(&mut self, program: &Path) -> usize {
        let index = self.member_add(&["--learner"]);
        self.start(index, program, "existing");
        let ctl = self.ctl_of(index);
        until("the learner to respond", || ctl.run(&["endpoint", "status"]));
        index
    }

    /// Promotes a learner with a request to the member `at`, and waits until it serves as a voter.
    pub(crate) fn promote(&self, index: usize, at: usize) {
        let arguments = ["member", "promote", &self.id(index)];
        change_members(&self.ctl_of(at), &arguments, "can only promote a learner member\n");
        until("the new voter to serve", || self.ctl_of(index).run(&["get", "any"]));
    }

    fn member_add(&mut self, more: &[&str]) -> usize {
        let ctl = self.ctl();
        self.prepare();
        let index = self.members.len() - 1;
        let spec = self.spec(index).clone();
        let peer_url = format!("--peer-urls={}", spec.peer_url());
        let arguments = [&["member", "add", &spec.name, &peer_url], more].concat();
        // Members reject changes until they have been connected for a few seconds.
        change_members(&ctl, &arguments, "Peer URLs already exists");
        // The new member may ask any peer for the member list.
        for other in self.present().filter(|member| member.server.is_some()) {
            let ctl = self.ctl_with(&[other.spec.client_url()]);
            until("a member to apply the change", || ctl.run(&["get", "any"]));
        }
        index
    }

    /// Removes a member, and stops it.
    pub(crate) fn remove(&mut self, index: usize) {
        let id = self.id(index);
        self.members[index].is_removed = true;
        change_members(&self.ctl(), &["member", "remove", &id], "member not found");
        self.members[index].server = None;
    }

    /// Stops a member gracefully.
    pub(crate) fn stop(&mut self, index: usize) {
        let server = self.members[index].server.take().unwrap();
        server.signal(Signal::TERM);
        let _ended = server.wait();
    }

    /// Stops a member gracefully, starts it again, and waits until it is healthy.
    pub(crate) fn restart(&mut self, index: usize, program: &Path) {
        self.stop(index);
        self.start(index, program, "existing");
        self.wait_for_health(index);
    }

    /// Kills a member.
    pub(crate) fn kill(&mut self, index: usize) {
        self.members[index].server = None;
    }

    /// Waits until a member has exited.
    pub(crate) fn wait_for_end(&mut self, index: usize) -> Ended {
        self.members[index].server.take().unwrap().wait()
    }

    /// Checks that no member has exited.
    pub(crate) fn assert_alive(&mut self) {
        for member in &mut self.members {
            if let Some(server) = &mut member.server {
                assert!(server.is_running(), "{} has ended:\n{}", member.spec.name, server.output());
            }
        }
    }

    /// Waits until a member is healthy and all others know its name.
    pub(crate) fn wait_for_health(&mut self, index: usize) {
        let probe = self.probe(index);
        let server = self.members[index].server.as_mut().unwrap();
        let healthy = wait_until("the member to be healthy", DEADLINE, || {
            assert!(server.is_running(), "it has ended:\n{}", server.output());
            match probe.health() {
                Ok(true) => Ok(()),
                other => Err(format!("{other:?}")),
            }
        });
        healthy.unwrap_or_else(|error| panic!("{error}\n{}", server.output()));
    }

    /// Returns the id of a member in the format of `etcdctl`.
    pub(crate) fn id(&self, index: usize) -> String {
        // A learner refuses this request. The oldest member is a voter.
        let ctl = self.ctl_with(&self.urls()[..1]);
        let members = until("the member list", || ctl.run(&["member", "list"]));
        let peer_url = self.spec(index).peer_url();
        let line = members.lines().find(|line| line.contains(&peer_url)).expect("a member of the cluster");
        line.split(',').next().unwrap_or_default().to_owned()
    }

    /// Transfers the leadership to a member.
    pub(crate) fn make_leader(&self, index: usize) {
        let id = self.id(index);
        let ctl = self.ctl();
        wait_until("the member to lead", DEADLINE, || {
            let _moved = ctl.run(&["--endpoints", &self.urls().join(","), "move-leader", &id]);
            let status = self.ctl_of(index).json(&["endpoint", "status"]);
            let leader = status[0]["Status"]["leader"].as_u64().unwrap_or_default();
            if format!("{leader:x}") == id { Ok(()) } else { Err(format!("{leader:x} leads, not {id}")) }
        })
        .unwrap();
    }

    pub(crate) fn spec(&self, index: usize) -> &MemberSpec {
        &self.members[index].spec
    }

    pub(crate) fn probe(&self, index: usize) -> Probe {
        Probe::with_timeout(self.spec(index), DEADLINE)
    }

    pub(crate) fn output(&self, index: usize) -> String {
        self.members[index].server.as_ref().map(Server::output).unwrap_or_default()
    }

    fn present(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| !member.is_removed)
    }

    /// Returns the client URLs of the running members.
    pub(crate) fn urls(&self) -> Vec<String> {
        let running = self.present().filter(|member| member.server.is_some());
        running.map(|member| member.spec.client_url()).collect()
    }

    /// Returns `etcdctl` with the endpoints of all running members.
    pub(crate) fn ctl(&self) -> Ctl {
        self.ctl_with(&self.urls())
    }

    /// Returns `etcdctl` with the endpoint of one member.
    pub(crate) fn ctl_of(&self, index: usize) -> Ctl {
        self.ctl_with(&[self.spec(index).client_url()])
    }

    /// Returns `etcdctl` for each running member, with the endpoint of only this one.
    pub(crate) fn ctl_of_each(&self) -> Vec<Ctl> {
        self.urls().into_iter().map(|url| self.ctl_with(&[url])).collect()
    }

    fn ctl_with(&self, urls: &[String]) -> Ctl {
        let program = self.etcdctl.clone().unwrap_or_else(|| peer_etcd().unwrap().with_file_name("etcdctl"));
        let ctl = Ctl::with_program(program, urls);
        match &self.spec(0).security {
            Security::Files(files) => ctl.with_options(&tls_options(&files.client_ca, &files.user)),
            Security::Plain | Security::Auto => ctl,
        }
    }

    /// Checks that all running members have the same keys at the same revision. Clients can write at the same
    /// time.
    pub(crate) fn assert_equal_hashes(&self, runtime: &Runtime) {
        let urls = self.urls();
        let ask = |url: &str, revision| runtime.block_on(hash_kv(url.to_owned(), revision));
        let revision =
            wait_until("a revision", DEADLINE, || Ok::<_, String>(ask(&urls[0], 0)?.revision)).unwrap();
        let hash_of = |url: &String| {
            // A member may be behind.
            wait_until("a hash of the keys", DEADLINE, || Ok::<_, String>(ask(url, revision)?.hash)).unwrap()
        };
        let hashes: Vec<_> = urls.iter().map(hash_of).collect();
        assert!(hashes.iter().all(|hash| *hash == hashes[0]), "hashes at revision {revision}: {hashes:?}");
    }

    /// Waits until all running members report the same cluster version, and returns it.
    pub(crate) fn version(&self) -> String {
        let of = |member: &Member| Probe::with_timeout(&member.spec, DEADLINE).version().unwrap().cluster;
        wait_until("one cluster version", DEADLINE, || {
            let all: Vec<_> = self.present().filter(|member| member.server.is_some()).map(of).collect();
            // A new cluster has these values until all members have answered the leader.
            let is_decided = !["not_decided", "3.0.0"].contains(&all[0].as_str());
            let is_same = all.iter().all(|version| *version == all[0]);
            if is_decided && is_same { Ok(all[0].clone()) } else { Err(format!("{all:?}")) }
        })
        .unwrap()
    }
}

/// Returns the options of `etcdctl` to use a certificate.
pub(crate) fn tls_options(ca: &Path, user: &CertFiles) -> [String; 6] {
    [
        "--cacert".to_owned(),
        text(ca),
        "--cert".to_owned(),
        text(&user.cert),
        "--key".to_owned(),
        text(&user.key),
    ]
}

/// Repeats a command until it succeeds, and returns its output.
fn until(what: &str, run: impl Fn() -> etcd_it::Reply) -> String {
    let done = wait_until(what, DEADLINE, || {
        let response = run();
        if response.code == Some(0) { Ok(response.stdout) } else { Err(response.stderr) }
    });
    done.unwrap()
}

/// Repeats a membership change until it is made. An attempt can time out and still make it. Then the next attempt fails
/// with the text `made`.
fn change_members(ctl: &Ctl, arguments: &[&str], made: &str) {
    let done = wait_until(&arguments.join(" "), DEADLINE, || {
        let response = ctl.run(arguments);
        if response.code == Some(0) || response.stderr.contains(made) { Ok(()) } else { Err(response.stderr) }
    });
    done.unwrap();
}
