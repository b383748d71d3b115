# Three members on one machine. In an unpacked release:
#   docker compose --file deploy/docker/compose.yaml up --build --detach
#   docker compose --file deploy/docker/compose.yaml exec infra0 etcdctl endpoint health --cluster
name: etcd

x-member: &member
  image: etcd-rs
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 10s

x-cluster: &cluster
  ETCD_DATA_DIR: /var/lib/etcd/data
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_INITIAL_CLUSTER: infra0=http://infra0:2380,infra1=http://infra1:2380,infra2=http://infra2:2380
  ETCD_INITIAL_CLUSTER_TOKEN: etcd-compose
  ETCD_CLUSTER_SIZE: "3"
  # Change this to "existing" when the cluster runs. Then members that have all lost their data do not found an empty one.
  ETCD_INITIAL_CLUSTER_STATE: new
  ETCD_AUTO_COMPACTION_RETENTION: 1h

# Clients on this machine connect to 127.0.0.1:2379, :2389 and :2399. Containers use the names of the members.
services:
  infra0:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: infra0
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://infra0:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://infra0:2379
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["infra0:/var/lib/etcd"]
  infra1:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: infra1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://infra1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://infra1:2379
    ports: ["127.0.0.1:2389:2379"]
    volumes: ["infra1:/var/lib/etcd"]
  infra2:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: infra2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://infra2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://infra2:2379
    ports: ["127.0.0.1:2399:2379"]
    volumes: ["infra2:/var/lib/etcd"]

volumes:
  infra0:
  infra1:
  infra2:
