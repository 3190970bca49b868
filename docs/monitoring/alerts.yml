# Prometheus alert rules for troupe. Page on critical; handle warning during working hours.
#
# A cluster is the brokers with the same target labels cluster, namespace, service and job, and the same cluster_id in
# troupe_cluster_info. Any of these may be missing. See README.md.
groups:
  - name: troupe
    rules:
      - record: troupe:controller_active:sum
        expr: |
          sum by (cluster, namespace, service, job, cluster_id) (
            troupe_controller_active * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_controller_active
          )
      # Remembers the cluster of each broker for as long as it is a target, also while it is down.
      - record: troupe:broker_last_seen:seconds
        expr: |
          troupe_cluster_info * time()
          or ignoring (cluster_id) troupe_controller_active * 0 + time()
          or ignoring (cluster_id) (
            topk without (cluster_id) (1, last_over_time(troupe:broker_last_seen:seconds[1d]))
            and ignoring (cluster_id) up
          )

      - alert: TroupePartitionsWithoutLeader
        expr: |
          max by (cluster, namespace, service, job, cluster_id) (
            troupe_partitions_leaderless * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_partitions_leaderless
          ) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value }} partitions have no leader
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description:
            "No replica is eligible to lead. 'troupe cluster health' lists the partitions and brokers to start."
      - alert: TroupeWritesRefused
        expr: |
          sum by (cluster, namespace, service, job, cluster_id) (
            troupe_partitions_under_min_isr * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_partitions_under_min_isr
          ) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value }} partitions reject writes with acks=all
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "The ISR is smaller than min.insync.replicas. 'troupe why TOPIC' lists the missing replicas."
      - alert: TroupeReplicasOffline
        expr: troupe_partitions_offline > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} are offline"
          description: "A log directory has failed or a log is corrupt. Check the broker log."
      - alert: TroupeNoController
        # Brokers without an ID, as during an upgrade, belong to any cluster with their target labels. The second part
        # also covers targets that were removed in the last hour, and jobs that could never be scraped.
        expr: |
          (
            count by (cluster, namespace, service, job, cluster_id) (troupe:broker_last_seen:seconds{cluster_id!=""})
            unless troupe:controller_active:sum > 0
            unless ignoring (cluster_id) troupe:controller_active:sum{cluster_id=""} > 0
          )
          or ignoring (cluster_id) (
            count by (cluster, namespace, service, job) (
              troupe:broker_last_seen:seconds
              or max_over_time(troupe_controller_active[1h])
              or max by (cluster, namespace, service, job) (up{job=~".*troupe.*", job!~".*connect.*"}) == 0
            )
            unless ignoring (cluster_id) troupe:controller_active:sum > 0
          )
          or on () absent(troupe_controller_active)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            The cluster has no active controller, or no broker can be scraped
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "Metadata changes and leader elections need a majority of voters. Run 'troupe cluster quorum'."
      - alert: TroupeDiskNearlyFull
        expr: troupe_disk_free_bytes / troupe_disk_total_bytes < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} free space"
          description: "A full disk rejects writes. Check usage with 'troupe cluster logdirs' and reduce retention."
      - alert: TroupeDiskFullTomorrow
        expr: predict_linear(troupe_disk_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} will be full within a day at the current rate"
          description: "Check disk usage with 'troupe cluster logdirs'."
      - alert: TroupeFlushFailed
        expr: increase(troupe_fsync_failures_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "A flush of {{ $labels.dir }} on {{ $labels.instance }} failed"
          description:
            "Replace the disk and restart the broker. Until then its logs are offline and other replicas lead."
      - alert: TroupeBrokerGone
        expr: |
          max by (cluster, namespace, service, job, cluster_id) (
            troupe_brokers_fenced * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_brokers_fenced
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} registered brokers are fenced
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "'troupe cluster nodes' lists them."
      - alert: TroupeUnderReplicated
        expr: |
          sum by (cluster, namespace, service, job, cluster_id) (
            troupe_partitions_under_replicated * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_partitions_under_replicated
          ) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $value }} partitions are under-replicated
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "'troupe cluster health' shows which broker is down or lagging."
      - alert: TroupeFlushSlow
        expr: histogram_quantile(0.99, sum without (how) (rate(troupe_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "p99 flush latency of {{ $labels.dir }} on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Slow flushes increase the latency of producers with acks=all."
      - alert: TroupeGroupBehind
        expr: |
          max by (cluster, namespace, service, job, cluster_id, group) (
            troupe_group_lag_seconds * ignoring (cluster_id, group, topic, partition) group_left (cluster_id)
              troupe_cluster_info
            or ignoring (cluster_id) troupe_group_lag_seconds
          ) > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Group {{ $labels.group }} lags by {{ $value | humanizeDuration }}
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "Run 'troupe why {{ $labels.group }}' to find the cause."
      - alert: TroupeCertificateExpires
        expr: troupe_certificate_expiry_timestamp_seconds - time() < 14 * 86400 or troupe_certificate_stale == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.listener }} certificate on {{ $labels.instance }} expires soon or failed to reload"
          description: "Replace the certificate files; no restart is needed. The broker log explains a failed reload."
      - alert: TroupeTokensRefused
        expr: troupe_oauth_signing_keys == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Listener {{ $labels.listener }} on {{ $labels.instance }} has no OAuth signing keys"
          description: "It refuses every token. The broker log says why the JWKS cannot be used."
      - alert: TroupeSigningKeysStale
        expr: troupe_oauth_signing_keys_stale == 1 and troupe_oauth_signing_keys > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Listener {{ $labels.listener }} on {{ $labels.instance }} cannot refresh its JWKS"
          description: "It uses the previous keys, and will refuse tokens after a key rotation. See the broker log."
      - alert: TroupeRecordsSetAside
        expr: troupe_set_aside_records > 0
        labels: {severity: critical}
        annotations:
          summary: "Offsets {{ $labels.offsets }} of {{ $labels.topic }}-{{ $labels.partition }} may be lost"
          description: "{{ $labels.instance }} has set them aside. Run 'troupe cluster set-aside export --to DIR'."
      - alert: TroupeTieredStorageProblem
        expr: troupe_remote_problems{kind!="behind"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Tiered storage on {{ $labels.instance }} has a problem: {{ $labels.kind }}"
          description: "'troupe cluster tiering' shows the reason and the next step."
      - alert: TroupeTieredUploadsLag
        expr: troupe_remote_upload_lag_seconds > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Uploads from {{ $labels.instance }} to the object store lag"
          description: "Records stay on the local disks until they are uploaded. Run 'troupe cluster tiering'."
      - alert: TroupeBackupOverdue
        expr: troupe_backup_point_age_seconds > 3 * troupe_backup_interval_seconds + 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The last restore point that {{ $labels.instance }} knows is {{ $value | humanizeDuration }} old"
          description: "Newer records cannot be restored. 'troupe backup status' shows the reason."
      - alert: TroupeBackupProblem
        expr: troupe_backup_problem > 0 unless troupe_backup_point_age_seconds > 3 * troupe_backup_interval_seconds + 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The backup has a problem on {{ $labels.instance }}"
          description: "'troupe backup status' shows the reason."
      - alert: TroupeRestoreHeldUp
        expr: troupe_restore_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A restore is held up on {{ $labels.instance }}"
          description: "Keep the backup until the restore is independent. 'troupe backup status' shows the reason."
      - alert: TroupeIcebergTableStopped
        expr: troupe_iceberg_state{state="stopped"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The Iceberg table of {{ $labels.topic }} is stopped on {{ $labels.instance }}"
          description: "Act before retention deletes what it lacks. 'troupe topic describe TOPIC' shows the reason."
      - alert: TroupeIcebergTableDiffers
        expr: troupe_iceberg_state{state="incomplete"} > 0 unless ignoring (state) troupe_iceberg_refreshing > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The Iceberg table of {{ $labels.topic }} is incomplete"
          description: "It may differ from its source table. 'troupe topic describe TOPIC' shows the reason."
      - alert: TroupeIcebergTableLags
        expr: |
          troupe_iceberg_lag_seconds > clamp_min(5 * troupe_iceberg_commit_interval_seconds, 60)
          unless ignoring (state) troupe_iceberg_state{state="stopped"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The Iceberg table of {{ $labels.topic }} has not caught up for {{ $value | humanizeDuration }}"
          description: "'troupe why TOPIC' shows whether its commits fail."
      - alert: TroupeUncleanElection
        expr: |
          max by (cluster, namespace, service, job, cluster_id) (
            troupe_unclean_election_partitions * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_unclean_election_partitions
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            An automatic unclean leader election may have lost acknowledged records
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "'troupe cluster health' names the partitions, the offsets and the next step."
      - alert: TroupeMetadataRolledBack
        expr: |
          max by (cluster, namespace, service, job, cluster_id) (
            troupe_metadata_rollback * ignoring (cluster_id) group_left (cluster_id) troupe_cluster_info
            or ignoring (cluster_id) troupe_metadata_rollback
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            Committed metadata changes were lost
            ({{ or $labels.cluster $labels.service $labels.job }} {{ $labels.cluster_id }})
          description: "Retention and compaction are suspended. 'troupe cluster health' names the next step."
      - alert: TroupeAcksOneRecordsLost
        expr: increase(troupe_acks_one_offsets_lost_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A failover lost records that {{ $labels.instance }} had acknowledged with acks=1"
          description: "The broker logs the partitions and offsets. Produce with acks=all to prevent this."
      - alert: TroupeLogDamaged
        expr: increase(troupe_logs_damaged_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found a corrupt batch"
          description: "The broker logs the partition and repairs it if another replica has the batch. Check the disk."
      - alert: TroupeShareGroupMissedRecords
        expr: increase(troupe_share_deleted_offsets_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Records on {{ $labels.instance }} were deleted before a share group received them"
          description: "The broker log names the group and partition. Add members, or raise the topic's retention."
      - alert: TroupeLimitNearlyReached
        expr: (troupe_limit_used - troupe_limit_evictable) / troupe_limit_max >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of {{ $labels.limit }}"
          description: "'troupe cluster health' names the largest user and the next step."
      - alert: TroupeLimitEvicting
        expr: |
          troupe_limit_used / troupe_limit_max >= 0.8
          unless (troupe_limit_used - troupe_limit_evictable) / troupe_limit_max >= 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of {{ $labels.limit }}"
          description: >-
            Eviction makes room. 'troupe cluster health' names the largest user; if that is intended, silence this.
      - alert: TroupeLimitRefuses
        expr: increase(troupe_limit_refusals_total[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses requests at its limit of {{ $labels.limit }}"
          description: "'troupe cluster health' names the largest user and the next step."
      - alert: TroupeLoginsFail
        expr: rate(troupe_authentications_failed_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} authentications per second fail on {{ $labels.instance }}"
          description: "A client has an old password or is guessing passwords. 'troupe why USER' shows its address."
      - alert: TroupeBug
        expr: increase(troupe_actor_failures_total[1h]) > 0 or increase(troupe_connection_panics_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} recovered from a panic"
          description: "This is a bug. Please report it with the broker log."
      - alert: TroupeClusterIDMismatch
        expr: sum without (reason) (increase(troupe_links_ended_total{reason="cluster"}[10m])) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} keeps meeting a peer of another cluster"
          description: "'troupe cluster health' with all broker addresses shows which has which cluster ID."
      - alert: TroupeRepairBlocked
        expr: troupe_balancer_unrepaired_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica that cannot be rebuilt"
          description: "The log of {{ $labels.instance }} says why. Free disk space, or add a node."
      - alert: TroupeRecordsUncompared
        expr: troupe_set_aside_copies{state="uncompared"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compare set-aside records with their leader"
          description: "The partition needs a leader and enough in-sync replicas. Run 'troupe cluster set-aside list'."
      - alert: TroupeCoordinatorUnavailable
        expr: |
          sum without (api, error) (
            rate(troupe_kafka_errors_total{error=~"COORDINATOR_NOT_AVAILABLE|COORDINATOR_LOAD_IN_PROGRESS"}[2m])
          ) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.instance }} cannot reach their group or transaction coordinator"
          description: "'troupe cluster health' names the node."
      - alert: TroupeTransactionBlocksConsumers
        expr: troupe_condition{condition="transaction-long"} > 0
        for: 20m
        labels: {severity: critical}
        annotations:
          summary: "An open transaction blocks read_committed consumers ({{ $labels.subject }})"
          description: "'troupe why TOPIC' names the producer, and 'troupe txn hanging' says whether it will end."
      - alert: TroupeUnknownTopics
        expr: |
          sum without (api, error) (
            rate(troupe_kafka_errors_total{api="Metadata",error="UNKNOWN_TOPIC_OR_PARTITION"}[15m])
          ) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} keep requesting a topic that does not exist"
          description: "'troupe cluster health' names the groups that subscribe to one."
      - alert: TroupeGroupsRebalance
        expr: sum without (cause) (increase(troupe_group_rebalances_total{cause!="joined"}[10m])) >= 5
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Groups on {{ $labels.instance }} keep rebalancing"
          description: "'troupe why GROUP' names the members and the cause."
      - alert: TroupeClientsDenied
        expr: rate(troupe_authorizations_denied_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} operations per second are denied on {{ $labels.instance }}"
          description: "The broker log names the principal. 'troupe why USER' shows the missing ACL."
      - alert: TroupeClientsThrottled
        expr: rate(troupe_quota_wait_seconds_total[5m]) > 0.5
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.instance }} keep exceeding the quota {{ $labels.quota }}"
          description: "'troupe quota list' shows the quotas, and 'troupe why CLIENT' whether a client is throttled."
      - alert: TroupeIcebergTableIncomplete
        expr: delta(troupe_iceberg_dead_letters[1h]) > 0 or delta(troupe_iceberg_skipped_offsets[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The Iceberg table of {{ $labels.topic }} lacks records of the last hour"
          description: "'troupe topic describe TOPIC' shows its dead letters and skipped offsets."
      # This also covers separate Connect workers, if their REST listeners are scraped.
      - alert: TroupeConnectorFailed
        expr: |
          troupe_condition{condition="connector-failed"} > 0
          or troupe_connect_tasks{state="FAILED"} > 0
          or troupe_connect_state{state="FAILED"} unless troupe_connect_tasks{state="FAILED"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A connector or task has failed: {{ or $labels.connector $labels.subject }}"
          description: "'troupe connect status NAME' shows the error."

      # The remaining rules are generated from cluster/condition.
      - alert: TroupeCheckIncomplete
        expr: troupe_condition{condition="check-incomplete"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A check got no response, so its result is unknown
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the node's log and its disks, then run the check
            again
      - alert: TroupeBrokerNotReady
        expr: troupe_condition{condition="node-not-ready"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            A node responds, but its /readyz fails
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the node's log and its /readyz?verbose
      - alert: TroupeMaintenanceNotEnded
        expr: troupe_condition{condition="node-in-maintenance"} > 0
        for: 120m
        labels: {severity: warning}
        annotations:
          summary: >-
            A node is in maintenance, so its replicas are not rebuilt
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: troupe cluster maintenance NODE --end
      - alert: TroupeOutOfFileDescriptors
        expr: troupe_condition{condition="out-of-file-descriptors"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            A node could not accept connections in the last 10 minutes, because it had too many open files
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: raise the node's open file limit (ulimit -Hn,
            LimitNOFILE) or the system's (fs.file-max)
      - alert: TroupeSettingsDiffer
        expr: troupe_condition{condition="settings-differ"} > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: >-
            Nodes have different values of a setting that belongs to the cluster
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: finish the rolling restart, or correct the settings;
            meanwhile no node deletes what another keeps, but each applies its other settings
      - alert: TroupeDeletedUserHasACLs
        expr: troupe_condition{condition="deleted-user-has-acls"} > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: >-
            ACLs of a deleted user remain, and apply to the next user with that name
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: find them with 'troupe acl list' and 'troupe role list',
            and remove them
      - alert: TroupeLeaderNotServing
        expr: troupe_condition{condition="leader-not-serving"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            A node leads partitions according to the metadata, and refuses their clients
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the node's log; it may be opening their logs, or
            waiting for a disk or the object store
      - alert: TroupeWritesFail
        expr: troupe_condition{condition="writes-fail"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            A leader cannot write to its disk
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: free space with 'troupe topic trim', or check inodes (df
            -i), quotas and the open file limit on the leader; the finding ends with the next successful write, or after
            30 s without writes
      - alert: TroupeWritesStalled
        expr: troupe_condition{condition="writes-stalled"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            A leader has appended records, and its high watermark does not advance
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the disks of the leader and its followers, and the
            network between them
      - alert: TroupeMoveWaitsForSpace
        expr: troupe_condition{condition="move-waits-for-space"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A reassignment waits for free disk space
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: free disk space; 'troupe topic reassign TOPIC --cancel'
            cancels the move
      - alert: TroupeRedundancyLow
        expr: troupe_condition{condition="redundancy-low"} > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: >-
            There are fewer replicas, voters or nodes than a failover or the settings need
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: add nodes, or: troupe topic reassign --replication 3
      - alert: TroupeRackShared
        expr: troupe_condition{condition="rack-shared"} > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: >-
            Replicas share a rack while another rack has none
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: troupe cluster rebalance; automatic balancing skips
            pinned partitions (troupe topic reassign --unpin)
      - alert: TroupeDiskStalled
        expr: troupe_condition{condition="disk-stalled"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            I/O in a directory does not complete
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the disk and the kernel log (dmesg) of the node;
            if it does not recover, stop the node
      - alert: TroupeDiskSlow
        expr: troupe_condition{condition="disk-slow"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Flushes in a directory are much slower than on the other nodes, or take over 200 ms
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the disk's latency, its IOPS limit and what else
            uses it (iostat -x)
      - alert: TroupeDiskFailing
        expr: troupe_condition{condition="disk-failing"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            Probes cannot write to a directory
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the kernel log (dmesg), and that the file system
            is mounted and writable
      - alert: TroupeLinkStalled
        expr: troupe_condition{condition="link-stalled"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            Records do not pass between running nodes
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the MTU (ping -M do -s SIZE), firewalls and packet
            loss between the peer.listeners of these nodes
      - alert: TroupeLinkSlow
        expr: troupe_condition{condition="link-slow"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A link between nodes loses packets, or is much slower than it was
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the bandwidth and packet loss between these nodes
            (ss -ti, ethtool)
      - alert: TroupeBrokerStarved
        expr: troupe_condition{condition="node-starved"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A node gets too little CPU or memory to handle its timers in time
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check its CPU limit, swapping and what else runs on the
            machine
      - alert: TroupeBrokerDemoted
        expr: troupe_condition{condition="node-demoted"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A stalled or slow node has given up its leaderships
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: fix the cause; the node returns by itself after
            auto.demotion.recovery.ms without a symptom
      - alert: TroupeCompactionFails
        expr: troupe_condition{condition="compaction-fails"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: >-
            A log compaction failed in the last 10 minutes
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: the node's log names the partition and the cause
      - alert: TroupeDeadLettersFail
        expr: troupe_condition{condition="dead-letters-fail"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A share group cannot write to its dead-letter topic, so those records stay pending
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: the node's log names the group and the cause
      - alert: TroupeListenerRefusesAll
        expr: troupe_condition{condition="listener-refuses-all"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            A listener has an expired certificate, no signing keys or no usable keytab
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: the node's log and its /readyz name the cause
      - alert: TroupeTokenGroupsIgnored
        expr: troupe_condition{condition="token-groups-ignored"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A listener reads no groups from tokens, so DENY rules of groups do not apply
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: set sasl.oauthbearer.groups.claim.name on that node
      - alert: TroupeAuditLogFails
        expr: troupe_condition{condition="audit-log-fails"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            A node cannot write its audit log
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the free space and the permissions of audit.dir;
            entries are buffered up to a limit, then dropped
      - alert: TroupeAuditCopyFails
        expr: troupe_condition{condition="audit-copy-fails"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A node cannot copy its audit log to audit.topic
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: run 'troupe why' for that topic; the entries remain in
            audit.dir
      - alert: TroupeObjectStoreHangs
        expr: troupe_condition{condition="object-store-hangs"} > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The object store of tiered storage or backups has not responded to a request for 10 s
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the store, and the network and proxy between it
            and the node; reads of old records wait for it
      - alert: TroupeTracesDropped
        expr: troupe_condition{condition="traces-dropped"} > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: >-
            A node could not send its last batch of traces
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check the collector at tracing.endpoint; the node's log
            names the error
      - alert: TroupeSchemaRegistryUnavailable
        expr: troupe_condition{condition="registry-unavailable"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            A node's schema registry cannot read _schemas
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: troupe why _schemas
      - alert: TroupeConnectWorkerDown
        expr: troupe_condition{condition="worker-down"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            The Connect worker of a node is starting, has failed or has left its group
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: the node's log names the cause; the worker restarts
            automatically
      - alert: TroupeConnectorRetrying
        expr: troupe_condition{condition="connector-retrying"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A task keeps retrying, because its external system returns errors
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: 'troupe why NAME' shows the error; the task resumes
            automatically
      - alert: TroupeConnectorStalled
        expr: troupe_condition{condition="connector-stalled"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A sink task has waited for over 30 s for one write to its external system
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: check that system, its locks and its disk; the task
            resumes automatically
      - alert: TroupeConnectorIdle
        expr: troupe_condition{condition="connector-idle"} > 0
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: >-
            A connector is paused, stopped, unassigned or without tasks
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: troupe why NAME
      - alert: TroupeConnectorDegraded
        expr: troupe_condition{condition="connector-degraded"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A connector is behind, skips records or warns of incomplete data
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: troupe why NAME
      - alert: TroupeMirrorFailed
        expr: troupe_condition{condition="mirror-failed"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            A mirror or one of its tasks has failed
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: 'troupe mirror status' shows the error
      - alert: TroupeMirrorStalled
        expr: troupe_condition{condition="mirror-stalled"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A mirror has copied nothing for 30 s from a partition that is behind or unreachable
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: run 'troupe why TOPIC' against the source, on the
            mirror's machine
      - alert: TroupeMirrorDown
        expr: troupe_condition{condition="mirror-down"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            A mirror is paused, or no process runs it
            ({{ $labels.subject }}, reported by {{ $labels.instance }})
          description: >-
            'troupe cluster health' has the details. Next step: start 'troupe mirror' again, unless the mirror is no
            longer needed
