# Generated from deploy/chart by `cargo xtask manifests`.
# The members read their size from a file, so a change restarts none of them.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-size
  labels: {app.kubernetes.io/name: etcd}
data:
  cluster-size: "3"
