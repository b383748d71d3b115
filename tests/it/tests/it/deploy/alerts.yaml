# Metrics of three members, and the alerts that they must raise. Run by `deploy::monitoring` with promtool.
rule_files: [alerts.yaml]
evaluation_interval: 5m

tests:
  - name: a healthy cluster has no alerts
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: '1x120'}
      - {series: 'up{job="etcd", instance="b"}', values: '1x120'}
      - {series: 'up{job="etcd", instance="c"}', values: '1x120'}
      - {series: 'etcd_server_has_leader{job="etcd", instance="a"}', values: '1x120'}
      - {series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="a"}', values: '1x120'}
      - {series: 'etcd_debugging_server_alarms{job="etcd", instance="a", server_id="1", alarm_type="NOSPACE"}', values: '0x120'}
      - {series: 'grpc_server_handled_total{job="etcd", instance="a", grpc_method="Snapshot", grpc_code="OK"}', values: '0+1x120'}
      - {series: 'etcd_server_proposals_committed_total{job="etcd", instance="a"}', values: '0+9000x120'}
      - {series: 'etcd_server_proposals_applied_total{job="etcd", instance="a"}', values: '0+9000x120'}
    alert_rule_test:
      - {eval_time: 2h, alertname: EtcdQuorumLost}
      - {eval_time: 2h, alertname: EtcdMemberDown}
      - {eval_time: 2h, alertname: EtcdNoLeader}
      - {eval_time: 2h, alertname: EtcdLeaderChangesOften}
      - {eval_time: 2h, alertname: EtcdAlarmRaised}
      - {eval_time: 2h, alertname: EtcdMemberLags}
      - {eval_time: 2h, alertname: EtcdNoBackup}

  - name: one member of three is down, then a second one
    interval: 1m
    input_series:
      - {series: 'up{job="etcd", instance="a"}', values: '1x60'}
      - {series: 'up{job="etcd", instance="b"}', values: '0x60'}
      - {series: 'up{job="etcd", instance="c"}', values: '1x31 0x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: EtcdQuorumLost}
      - eval_time: 30m
        alertname: EtcdMemberDown
        exp_alerts:
          - exp_labels: {job: etcd, instance: b, severity: warning}
            exp_annotations: {summary: Member b is down.}
      - eval_time: 40m
        alertname: EtcdQuorumLost
        exp_alerts:
          - exp_labels: {job: etcd, severity: critical}
            exp_annotations: {summary: 'Cluster etcd accepts no writes: only 1 members are running.'}

  - name: a cluster of three has a surplus member that waits, and then loses a voter
    interval: 1m
    input_series:
      - {series: 'etcd_autopilot_cluster_size{job="etcd", instance="a"}', values: '3x60'}
      - {series: 'etcd_autopilot_voters{job="etcd", instance="a"}', values: '3x30 2x30'}
      - {series: 'etcd_autopilot_cluster_size{job="etcd", instance="d"}', values: '3x60'}
      - {series: 'etcd_autopilot_voters{job="etcd", instance="d"}', values: '0x60'}
    alert_rule_test:
      - {eval_time: 30m, alertname: EtcdClusterBelowSize}
      - eval_time: 50m
        alertname: EtcdClusterBelowSize
        exp_alerts:
          - exp_labels: {job: etcd, severity: warning}
            exp_annotations: {summary: 'Cluster etcd is below its size. Missing voters: 1.'}

  - name: a full database, its alarm, and a member that lags
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="a"}', values: '90x60'}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd", instance="a"}', values: '100x60'}
      - {series: 'etcd_debugging_server_alarms{job="etcd", instance="a", server_id="1", alarm_type="NOSPACE"}', values: '1x60'}
      - {series: 'etcd_debugging_server_alarms{job="etcd", instance="b", server_id="1", alarm_type="NOSPACE"}', values: '1x60'}
      - {series: 'etcd_server_proposals_committed_total{job="etcd", instance="a"}', values: '10000x60'}
      - {series: 'etcd_server_proposals_applied_total{job="etcd", instance="a"}', values: '10000x60'}
      - {series: 'etcd_server_proposals_applied_total{job="etcd", instance="b"}', values: '2000x60'}
    alert_rule_test:
      - eval_time: 30m
        alertname: EtcdDatabaseNearlyFull
        exp_alerts:
          - exp_labels: {job: etcd, instance: a, severity: warning}
            exp_annotations: {summary: 'Member a has used 90% of its quota. At 100%, the cluster accepts no writes.'}
      - eval_time: 30m
        alertname: EtcdAlarmRaised
        exp_alerts:
          - exp_labels: {job: etcd, server_id: '1', alarm_type: NOSPACE, severity: critical}
            exp_annotations: {summary: 'Member 1 has raised the alarm NOSPACE: etcd refuses requests.'}
      - eval_time: 30m
        alertname: EtcdMemberLags
        exp_alerts:
          - exp_labels: {job: etcd, instance: b, severity: warning}
            exp_annotations: {summary: Member b is 8k entries behind the others.}

  - name: one member is repaired at its start, and then again; the repair of another one waits
    interval: 1m
    input_series:
      - {series: 'etcd_recovery_repairing{job="etcd", instance="a"}', values: '0x60'}
      - {series: 'etcd_recovery_recent_repairs{job="etcd", instance="a"}', values: '1x30 2x30'}
      - {series: 'etcd_recovery_repairing{job="etcd", instance="b"}', values: '0x20 1x40'}
      - {series: 'etcd_recovery_recent_repairs{job="etcd", instance="b"}', values: '0x60'}
    alert_rule_test:
      - eval_time: 10m
        alertname: EtcdCorruptionFound
        exp_alerts:
          - exp_labels: {job: etcd, instance: a, severity: warning}
            exp_annotations: {summary: Member a has found corruption in its files within the last day.}
      - {eval_time: 30m, alertname: EtcdRepairWaits}
      - {eval_time: 30m, alertname: EtcdRepairedOften}
      - eval_time: 50m
        alertname: EtcdRepairWaits
        exp_alerts:
          - exp_labels: {job: etcd, instance: b, severity: critical}
            exp_annotations: {summary: 'Member b is corrupt, and has not completed its repair in 15 minutes.'}
      - eval_time: 50m
        alertname: EtcdRepairedOften
        exp_alerts:
          - exp_labels: {job: etcd, instance: a, severity: critical}
            exp_annotations: {summary: Member a was repaired 2 times within a day. Its disk is failing.}

  - name: slow disks and messages, failing writes, and no backup
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="0.128"}', values: '0x3000'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="0.256"}', values: '0+60x3000'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="+Inf"}', values: '0+60x3000'}
      - {series: 'etcd_server_proposals_failed_total{job="etcd", instance="a"}', values: '0+60x3000'}
      - {series: 'etcd_server_leader_changes_seen_total{job="etcd", instance="a"}', values: '0+1x3000'}
      - {series: 'grpc_server_handled_total{job="etcd", instance="a", grpc_method="Snapshot", grpc_code="OK"}', values: '5x3000'}
    alert_rule_test:
      - eval_time: 49h
        alertname: EtcdLogSyncSlow
        exp_alerts:
          - exp_labels: {job: etcd, instance: a, severity: warning}
            exp_annotations: {summary: 'Member a has a slow disk: the 99th percentile of WAL syncs is 254.7ms.'}
      - eval_time: 49h
        alertname: EtcdProposalsFail
        exp_alerts:
          - exp_labels: {job: etcd, instance: a, severity: warning}
            exp_annotations: {summary: 'Writes fail on member a: 1 per second.'}
      - eval_time: 49h
        alertname: EtcdLeaderChangesOften
        exp_alerts:
          - exp_labels: {job: etcd, severity: warning}
            exp_annotations: {summary: Cluster etcd has changed its leader 15 times in 15 minutes.}
      - eval_time: 49h
        alertname: EtcdNoBackup
        exp_alerts:
          - exp_labels: {job: etcd, severity: warning}
            exp_annotations: {summary: There was no backup of etcd for a day.}
