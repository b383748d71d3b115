//! Listening, resolving and dialling. etcd 3.7.1 passes these tests too, except where a test says otherwise.

mod addresses;
mod host;
mod names;
mod proxies;
