//! Integration tests of the `etcd` binary; see the library `etcd_it` for how they work.

#[cfg(test)]
mod auth;
#[cfg(test)]
mod autopilot;
#[cfg(test)]
mod availability;
#[cfg(test)]
mod backups;
#[cfg(test)]
mod bad_input;
#[cfg(test)]
mod catch_up;
#[cfg(test)]
mod clientv3;
#[cfg(test)]
mod console;
#[cfg(test)]
mod corruption;
#[cfg(test)]
mod deploy;
#[cfg(test)]
mod differential;
#[cfg(test)]
mod discovery;
#[cfg(test)]
mod document;
#[cfg(test)]
mod etcdctl;
#[cfg(test)]
mod explain;
#[cfg(test)]
mod gateway;
#[cfg(test)]
mod guide;
#[cfg(test)]
mod interrupted;
#[cfg(test)]
mod kill9;
#[cfg(test)]
mod kv;
#[cfg(test)]
mod lease;
#[cfg(test)]
mod linearizable;
#[cfg(test)]
mod load;
#[cfg(test)]
mod lock;
#[cfg(test)]
mod maintenance;
#[cfg(test)]
mod membership;
#[cfg(test)]
mod mixed;
#[cfg(test)]
mod network;
#[cfg(test)]
mod old_data;
#[cfg(test)]
mod ops;
#[cfg(test)]
mod partitions;
#[cfg(test)]
mod proxy;
#[cfg(test)]
mod readme;
#[cfg(test)]
mod rebuild;
#[cfg(test)]
mod reference;
#[cfg(test)]
mod single_member;
#[cfg(test)]
mod tls;
#[cfg(test)]
mod v2;
#[cfg(test)]
mod watch;
