# Alerts for a cluster of troupe, as Prometheus takes them in rule_files. critical is to be woken for, warning to be looked at by day.
groups:
  - name: troupe
    rules:
      - alert: TroupePartitionsWithoutLeader
        expr: max(troupe_partitions_leaderless) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can be neither read nor written"
          description: "No replica that was in sync is there. troupe cluster health names the partitions and the brokers to start."
      - alert: TroupeWritesRefused
        expr: sum(troupe_partitions_under_min_isr) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse acks=all"
          description: "Fewer replicas are in sync than min.insync.replicas. troupe why TOPIC says which are missing."
      - alert: TroupeReplicasOffline
        expr: troupe_partitions_offline > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas of {{ $labels.instance }} are offline"
          description: "A log directory has failed, or a log is damaged. The log of the broker says which."
      - alert: TroupeNoController
        expr: (sum(troupe_controller_active) or vector(0)) < 1  # also when no broker answers
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Nobody leads the metadata"
          description: "Nothing can change, and no partition gets another leader, until most of the voters are there: troupe cluster quorum. Or no broker answers Prometheus at all."
      - alert: TroupeDiskNearlyFull
        expr: troupe_disk_free_bytes / troupe_disk_total_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} free"
          description: "A full disk refuses records. troupe cluster logdirs shows what takes the room; shorter retention frees it."
      - alert: TroupeDiskFullTomorrow
        expr: predict_linear(troupe_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} of {{ $labels.instance }} is full within a day if it goes on like this"
          description: "troupe cluster logdirs shows what takes the room."
      - alert: TroupeFlushFailed
        expr: increase(troupe_fsync_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A flush of {{ $labels.dir }} on {{ $labels.instance }} failed"
          description: "The disk is to be replaced. Its logs are offline until the broker starts with one that works; other replicas lead."
      - alert: TroupeBrokerGone
        expr: max(troupe_brokers_fenced) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are registered and not there"
          description: "troupe cluster nodes names them."
      - alert: TroupeUnderReplicated
        expr: sum(troupe_partitions_under_replicated) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions lack a replica for longer than a restart takes"
          description: "troupe cluster health says which broker is missing or behind."
      - alert: TroupeFlushSlow
        expr: histogram_quantile(0.99, sum by (instance, dir, le) (rate(troupe_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Flushes of {{ $labels.dir }} on {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          description: "Producers with acks=all wait for that."
      - alert: TroupeGroupBehind
        expr: max by (group) (troupe_group_lag_seconds) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanizeDuration }} behind"
          description: "troupe why {{ $labels.group }} says why."
      - alert: TroupeCertificateExpires
        expr: troupe_certificate_expiry_timestamp_seconds - time() < 14 * 86400 or troupe_certificate_stale == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires soon, or its new files cannot be used"
          description: "Put a new one in its place: it is taken up without a restart. The log of the broker says what is wrong with one that is not."
      - alert: TroupeLogDamaged
        expr: increase(troupe_logs_damaged_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found a batch that cannot be read"
          description: "It is made whole from other replicas where there are any; the log of the broker names the partition. Look at the disk."
      - alert: TroupeLoginsFail
        expr: sum by (instance) (rate(troupe_authentications_failed_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} logins a second fail on {{ $labels.instance }}"
          description: "Somebody guesses passwords, or a client has an old one. troupe why USER says from where."
      - alert: TroupeBug
        expr: increase(troupe_actor_failures_total[1h]) > 0 or increase(troupe_connection_panics_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} came upon a bug, and went on"
          description: "Please report it, with what the log says."
