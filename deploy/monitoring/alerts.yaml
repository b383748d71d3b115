# Alert rules for Prometheus. Each cluster is one job, with "etcd" in its name. See docs/troubleshooting.md for what to do.
groups:
  - name: etcd
    rules:
      - alert: EtcdQuorumLost
        expr: sum by (job) (up{job=~".*etcd.*"}) < floor(count by (job) (up{job=~".*etcd.*"}) / 2) + 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Cluster {{ $labels.job }} accepts no writes: only {{ $value }} members are running.'

      - alert: EtcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Member {{ $labels.instance }} has had no leader for a minute.'

      - alert: EtcdMemberDown
        expr: up{job=~".*etcd.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} is down.'

      # Only members with --cluster-size have these metrics. One that has not joined yet knows no voters.
      - alert: EtcdClusterBelowSize
        expr: max by (job) (etcd_autopilot_cluster_size) - max by (job) (etcd_autopilot_voters) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.job }} is below its size. Missing voters: {{ $value }}.'

      - alert: EtcdLeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'Cluster {{ $labels.job }} has changed its leader {{ $value | humanize }} times in 15 minutes.'

      - alert: EtcdAlarmRaised
        expr: max by (job, server_id, alarm_type) (etcd_debugging_server_alarms) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Member {{ $labels.server_id }} has raised the alarm {{ $labels.alarm_type }}: {{ $labels.job }} refuses requests.'

      - alert: EtcdDatabaseNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota. At 100%, the cluster accepts no writes.'

      # A counter would miss corruption that is found at a start, before the first scrape.
      - alert: EtcdCorruptionFound
        expr: etcd_recovery_repairing == 1 or etcd_recovery_recent_repairs > 0
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} has found corruption in its files within the last day.'

      - alert: EtcdRepairWaits
        expr: etcd_recovery_repairing == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: 'Member {{ $labels.instance }} is corrupt, and has not completed its repair in 15 minutes.'

      - alert: EtcdRepairedOften
        expr: etcd_recovery_recent_repairs > 1
        labels: {severity: critical}
        annotations:
          summary: 'Member {{ $labels.instance }} was repaired {{ $value }} times within a day. Its disk is failing.'

      - alert: EtcdScrubOverdue
        expr: etcd_scrub_overdue_seconds > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} is late with its scrub, so corruption may stay unnoticed.'

      # The second part covers a member that starts again and again, because its disk has just enough room for that.
      - alert: EtcdDiskFull
        expr: etcd_recovery_disk_full_waiting == 1 or increase(etcd_recovery_disk_full_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Member {{ $labels.instance }} has stopped writing, because its disk is full.'

      - alert: EtcdDuplicateMemberId
        expr: increase(etcd_server_duplicate_id_checks_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'Another process runs with a copy of the data directory of {{ $labels.instance }}.'

      - alert: EtcdLogSyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} has a slow disk: the 99th percentile of WAL syncs is {{ $value | humanizeDuration }}.'

      - alert: EtcdPeerSlow
        expr: histogram_quantile(0.99, sum by (job, instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket[5m]))) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Messages from {{ $labels.instance }} to member {{ $labels.To }} take {{ $value | humanizeDuration }}.'

      - alert: EtcdProposalsFail
        expr: rate(etcd_server_proposals_failed_total[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Writes fail on member {{ $labels.instance }}: {{ $value | humanize }} per second.'

      - alert: EtcdMemberLags
        expr: (max by (job) (etcd_server_proposals_committed_total) - on (job) group_right () etcd_server_proposals_applied_total) > 5000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} is {{ $value | humanize }} entries behind the others.'

      - alert: EtcdFileDescriptorsLow
        expr: process_open_fds{job=~".*etcd.*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors.'

      - alert: EtcdCertificateEndsSoon
        expr: etcd_server_tls_certificate_expiration_days < 14
        labels: {severity: warning}
        annotations:
          summary: 'A {{ $labels.role }} certificate of {{ $labels.instance }} expires in {{ $value | humanize }} days.'

      # Only complete calls of clients count. A snapshot for a member that lags is no backup.
      - alert: EtcdNoBackup
        expr: sum by (job) (increase(grpc_server_handled_total{job=~".*etcd.*", grpc_method="Snapshot", grpc_code="OK"}[1d])) == 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: 'There was no backup of {{ $labels.job }} for a day.'
