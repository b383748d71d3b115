# The number of members: 1, 3, 5 or 7. It can grow by any step, and shrink from 7 to 5 and from 5 to 3.
size: 3

# The image of deploy/docker/Dockerfile in your registry, with its tag or digest.
image: etcd-rs
imagePullSecrets: []

# The volume of each member. Kubernetes does not allow changing these values later.
storage:
  size: 10Gi
  # Empty for the default class.
  className: ""

# A port uses TLS and demands certificates if it has a Secret or an issuer.
#   secretName: a Secret with tls.crt, tls.key and ca.crt. With an issuer, this is optional.
#   issuerRef:  an issuer of cert-manager that also provides ca.crt, such as {kind: Issuer, name: etcd-peer-ca}.
# Use a different authority for each port. Otherwise, a client certificate may pass as that of a member.
tls:
  client:
    secretName: ""
    issuerRef: {}
  # This cannot be turned on or off after the installation.
  peer:
    secretName: ""
    issuerRef: {}

# Objects for the Prometheus operator. Without it, Prometheus finds the pods by their annotations.
monitoring:
  podMonitor: false
  # The text of a rule file: --set-file monitoring.rules=deploy/monitoring/alerts.yaml
  rules: ""
  # The labels by which your Prometheus selects these objects.
  labels: {}

# Admits only members to the peer port, and only pods with the label <release>-client=true to the client port.
networkPolicy: true

# More flags for etcd.
extraArgs:
  - --auto-compaction-retention=1h

resources:
  requests: {cpu: 500m, memory: 512Mi}
nodeSelector: {}
tolerations: []
affinity: {}

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# Only for tools that render the chart without access to Kubernetes, such as `helm template` and Argo CD: the number of
# voters that the running cluster has, or 0 before it has formed. See deploy/README.md.
runningSize: 0

# Allows a change that the chart refuses because the cluster may lose its quorum.
allowUnsafeChange: false
