# Alert rules for stores that Prometheus scrapes as the job "kvstore". The links lead to the runbook of the Debian
# package; replace their prefix if you publish it elsewhere.
groups:
  - name: kvstore
    rules:
      - alert: KvStoreDown
        expr: up{job="kvstore"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvstoredown
      - alert: KvQuorumLost
        expr: kv_regions_without_quorum > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches no quorum for {{ $value }} regions"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvquorumlost
      - alert: KvClusterDown
        expr: max by (job) (up{job="kvstore"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No store responds"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvclusterdown
      - alert: KvNotReady
        expr: kv_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvnotready
      - alert: KvUnderReplicated
        expr: kv_regions_under_replicated > 0 or kv_placement_regions_blocked > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $value }} regions that lack a replica"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvunderreplicated
      - alert: KvReplicationLag
        expr: kv_replication_lag_entries > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries ahead of store {{ $labels.store }}"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvreplicationlag
      - alert: KvDiskFull
        expr: kv_disk_full == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has a full disk"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvdiskfull
      - alert: KvDiskLow
        expr: kv_disk_crowded == 1 unless kv_disk_full == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is low on disk space"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvdisklow
      - alert: KvQuotaNear
        expr: max by (job, prefix) (kv_placement_quota_used_bytes / kv_placement_quota_limit_bytes) >= 0.8
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The prefix {{ $labels.prefix }} has used 80 % of its storage quota"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvquotanear
      - alert: KvCorruption
        expr: kv_regions_damaged > 0 or kv_regions_stopped > 0 or increase(kv_regions_differing_total[1h]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found corrupt or stopped replicas"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvcorruption
      - alert: KvKeysLost
        expr: kv_regions_lost > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has regions whose keys are lost, and wait for a restore"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvkeyslost
      - alert: KvSlowRequests
        expr: histogram_quantile(0.99, sum without (operation) (rate(kv_request_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes over 0.5 s for 1 % of its requests"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvslowrequests
      - alert: KvSlowStore
        expr: kv_store_slow_seconds{cause="disk"} > 0 or kv_store_slow_seconds >= 0.3
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is much slower than others: {{ $labels.cause }}, {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvslowstore
      - alert: KvSlowLink
        expr: kv_link_rtt_seconds >= 0.3
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A round trip from {{ $labels.instance }} to store {{ $labels.peer }} takes {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvslowlink
      - alert: KvLinkBlocked
        expr: avg_over_time(kv_link_blocked[2m]) > 0.5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The link between {{ $labels.instance }} and store {{ $labels.peer }} carries heartbeats, but no appends"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvlinkblocked
      - alert: KvErrors
        expr: sum without (kind) (rate(kv_request_errors_total{kind=~"server_is_busy|log_full|deadline_exceeded|undetermined|data_damaged"}[5m]))
          > 0.05 * sum without (operation) (rate(kv_request_duration_seconds_count[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} fails over 5 % of its requests"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kverrors
      - alert: KvLeaderChanges
        expr: increase(kv_leader_changes_total[10m]) > 3 * kv_regions
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} wins elections again and again"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvleaderchanges
      - alert: KvWriteStalls
        expr: >-
          rate(kv_engine_stall_seconds_total[5m]) > 0.1
          or sum without (cause) (avg_over_time(kv_engine_write_pressure[5m])) > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} delays writes for compactions"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvwritestalls
      - alert: KvMemory
        expr: kv_memory_resident_bytes > 0.95 * kv_memory_budget_bytes
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 95 % of its memory budget"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvmemory
      - alert: KvCertificateExpiry
        expr: kv_tls_certificate_expiry_seconds - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a certificate that expires within 14 days"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvcertificateexpiry
      - alert: KvAuditFailing
        expr: kv_audit_failing > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit log"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvauditfailing
      - alert: KvBackupTooOld
        # Only the store that runs placement has the metric, and that store changes.
        expr: time() - max by (job) (max_over_time(kv_placement_last_backup_seconds[10m])) > 26 * 3600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The cluster has no verified backup of the last 26 hours"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvbackuptooold
      - alert: KvArchiveLags
        # The metric is a time, so this also fires when the service is dead. It is 0 without an archive.
        expr: time() - max by (job) (kv_placement_archived_seconds > 0) > 120
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The archive of steps is more than two minutes behind the cluster"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvarchivelags
      - alert: KvStandbyLags
        # The metrics are times, so this also fires when both services are dead, and for a first copy that takes long.
        expr: >
          kv_placement_standby == 1 and (time() - kv_placement_standby_received_seconds > 120
          or time() - kv_placement_standby_applied_seconds - kv_placement_standby_delay_seconds > 120)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The standby is more than two minutes behind its primary"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvstandbylags
      - alert: KvStandbyBroken
        expr: kv_placement_standby_problem == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The standby has stopped following its primary, or a promotion would fail"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvstandbybroken
      - alert: KvFormerPrimary
        expr: max by (job) (kv_regions_demoted) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Another site has taken this cluster's place, and it still serves its old data"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvformerprimary
      - alert: KvReadOnly
        expr: max by (job) (kv_regions_maintenance) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The cluster has been read-only for maintenance for an hour"
          runbook_url: file:///usr/share/doc/kvstore/docs/operate/troubleshooting.md#kvreadonly
