# One of three members, as a configuration file: etcd --config-file etcd.yaml
name: infra0
data-dir: /var/lib/etcd/default
listen-peer-urls: http://10.0.1.10:2380
initial-advertise-peer-urls: http://10.0.1.10:2380
listen-client-urls: http://10.0.1.10:2379,http://127.0.0.1:2379
advertise-client-urls: http://10.0.1.10:2379
initial-cluster-token: etcd-cluster-1
initial-cluster: infra0=http://10.0.1.10:2380,infra1=http://10.0.1.11:2380,infra2=http://10.0.1.12:2380
cluster-size: 3
# Change this to "existing" when the cluster runs. Then members that have all lost their data do not found an empty one.
initial-cluster-state: new
