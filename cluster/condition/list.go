package condition

import "time"

// Nodes and metadata.
var (
	CheckIncomplete = define(Condition{
		Name: "check-incomplete", Check: "checks", Severity: Warn, Subject: Node,
		Means:  "A check got no response, so its result is unknown",
		Next:   "check the node's log and its disks, then run the check again",
		Alerts: []string{"TroupeCheckIncomplete"}, Delay: 5 * time.Minute,
	})
	ClusterIDMismatch = define(Condition{
		Name: "cluster-id-mismatch", Check: "cluster ID", Severity: Fail, Subject: Cluster,
		Means: "The broker addresses belong to more than one cluster",
		Next: "correct the bootstrap or advertised addresses; if a node lost its data and formed its own " +
			"cluster, stop it, save what clients wrote to it, and start it with empty log directories and " +
			"--join",
		Alerts: []string{"TroupeClusterIDMismatch"},
	})
	NodeUnreachable = define(Condition{
		Name: "node-unreachable", Check: "node", Severity: Fail, Subject: Node,
		Means:  "A node that is not fenced does not respond",
		Next:   "start it, or check its log; if it is running, 'troupe doctor' checks the connection",
		Alerts: []string{"TroupeBrokerGone", "TroupeNoController"},
	})
	NodeFenced = define(Condition{
		Name: "node-fenced", Check: "node", Severity: Fail, Subject: Node,
		Means:  "The controller receives no heartbeats from a node",
		Next:   "start it, or check its log",
		Alerts: []string{"TroupeBrokerGone"},
	})
	NodeNotReady = define(Condition{
		Name: "node-not-ready", Check: "readiness", Severity: Fail, Subject: Node,
		Means:  "A node responds, but its /readyz fails",
		Next:   "check the node's log and its /readyz?verbose",
		Alerts: []string{"TroupeBrokerNotReady"}, Delay: 5 * time.Minute,
	})
	NodeInMaintenance = define(Condition{
		Name: "node-in-maintenance", Check: "maintenance", Severity: Advice, Subject: Node,
		Means:  "A node is in maintenance, so its replicas are not rebuilt",
		Next:   "troupe cluster maintenance NODE --end",
		Alerts: []string{"TroupeMaintenanceNotEnded"}, Delay: 2 * time.Hour,
	})
	NodePanicked = define(Condition{
		Name: "node-panicked", Check: "panics", Severity: Advice, Subject: Node,
		Means:  "A node recovered from a panic in the last hour",
		Next:   "this is a bug: please report it with 'troupe debug bundle'",
		Alerts: []string{"TroupeBug"},
	})
	OutOfFileDescriptors = define(Condition{
		Name: "out-of-file-descriptors", Check: "open files", Severity: Advice, Subject: Node,
		Means:  "A node could not accept connections in the last 10 minutes, because it had too many open files",
		Next:   "raise the node's open file limit (ulimit -Hn, LimitNOFILE) or the system's (fs.file-max)",
		Alerts: []string{"TroupeOutOfFileDescriptors"}, Delay: time.Minute,
	})
	SettingsDiffer = define(Condition{
		Name: "settings-differ", Check: "settings", Severity: Advice, Subject: Cluster,
		Means: "Nodes have different values of a setting that belongs to the cluster",
		Next: "finish the rolling restart, or correct the settings; meanwhile no node deletes what another keeps, " +
			"but each applies its other settings",
		Alerts: []string{"TroupeSettingsDiffer"}, Delay: time.Hour,
	})
	DeletedUserHasACLs = define(Condition{
		Name: "deleted-user-has-acls", Check: "users", Severity: Advice, Subject: Client,
		Means:  "ACLs of a deleted user remain, and apply to the next user with that name",
		Next:   "find them with 'troupe acl list' and 'troupe role list', and remove them",
		Alerts: []string{"TroupeDeletedUserHasACLs"}, Delay: time.Hour,
	})
	NoController = define(Condition{
		Name: "no-controller", Check: "metadata", Severity: Fail, Subject: Cluster,
		Means: "There is no active controller",
		Next: "start the voters that 'troupe cluster quorum' lists; if a majority is permanently lost: troupe " +
			"cluster recover --help",
		Alerts: []string{"TroupeNoController"},
	})
	VoterSilent = define(Condition{
		Name: "voter-silent", Check: "metadata", Severity: Warn, Subject: Node,
		Means:  "The active controller has no contact with a voter",
		Next:   "troupe cluster quorum",
		Alerts: []string{"TroupeBrokerGone"},
	})
	MetadataRolledBack = define(Condition{
		Name: "metadata-rolled-back", Check: "metadata rollback", Severity: Fail, Subject: Cluster,
		Means: "Committed metadata changes were lost",
		Next: "start all nodes; check topics, settings, ACLs and users, and repeat lost changes; then run " +
			"'troupe config alter cluster --unset metadata.rollback.detected'",
		Alerts: []string{"TroupeMetadataRolledBack"},
	})
)

// Partitions and their replicas.
var (
	PartitionLeaderless = define(Condition{
		Name: "partition-leaderless", Check: "leaders", Severity: Fail, Subject: Topic,
		Means: "Partitions have no leader",
		Next: "start the nodes of all replicas (troupe topic describe TOPIC); if they are lost, or their logs " +
			"diverge, 'troupe topic elect --unclean --dry-run' shows what an election would lose",
		Alerts: []string{"TroupePartitionsWithoutLeader"},
	})
	LeaderNotServing = define(Condition{
		Name: "leader-not-serving", Check: "leaders", Severity: Fail, Subject: Node,
		Means:  "A node leads partitions according to the metadata, and refuses their clients",
		Next:   "check the node's log; it may be opening their logs, or waiting for a disk or the object store",
		Alerts: []string{"TroupeLeaderNotServing"}, Delay: time.Minute,
	})
	BelowMinISR = define(Condition{
		Name: "below-min-isr", Check: "writes", Severity: Fail, Subject: Topic,
		Means:  "Partitions reject acks=all, because the ISR is below min.insync.replicas",
		Next:   "start the nodes of their replicas, or free space on their disks",
		Alerts: []string{"TroupeWritesRefused"},
	})
	WritesFail = define(Condition{
		Name: "writes-fail", Check: "writes", Severity: Fail, Subject: Topic,
		Means: "A leader cannot write to its disk",
		Next: "free space with 'troupe topic trim', or check inodes (df -i), quotas and the open file limit on the " +
			"leader; the finding ends with the next successful write, or after 30 s without writes",
		Alerts: []string{"TroupeWritesFail"}, Delay: time.Minute,
	})
	WritesStalled = define(Condition{
		Name: "writes-stalled", Check: "writes", Severity: Fail, Subject: Node,
		Means:  "A leader has appended records, and its high watermark does not advance",
		Next:   "check the disks of the leader and its followers, and the network between them",
		Alerts: []string{"TroupeWritesStalled"}, Delay: time.Minute,
	})
	WritesWaiting = define(Condition{
		Name: "writes-waiting", Check: "writes", Severity: Advice, Subject: Node,
		Means:  "A high watermark has not advanced for over a second; after 5 s this becomes writes-stalled",
		Next:   "run this again in 5 s",
		Alerts: []string{"TroupeWritesStalled"},
	})
	UnderReplicated = define(Condition{
		Name: "under-replicated", Check: "replicas", Severity: Warn, Subject: Topic,
		Means: "Replicas are outside the ISR",
		Next: "a replica rejoins the ISR automatically if its node is running; if an automatic repair is " +
			"overdue, the controller's log says why",
		Alerts: []string{"TroupeUnderReplicated"},
	})
	ReplicaOffline = define(Condition{
		Name: "replica-offline", Check: "offline logs", Severity: Advice, Subject: Node,
		Means: "Logs of a running node are offline",
		Next: "the node's log names the cause and the fix; 'troupe cluster verify TOPIC' checks the other " +
			"replicas",
		Alerts: []string{"TroupeReplicasOffline"},
	})
	ReplicaOnRemovedNode = define(Condition{
		Name: "replica-on-removed-node", Check: "removed nodes", Severity: Advice, Subject: Topic,
		Means:  "Replicas are assigned to a node that was removed",
		Next:   "start a replacement node and run 'troupe cluster rebalance'",
		Alerts: []string{"TroupeUnderReplicated", "TroupePartitionsWithoutLeader"},
	})
	RepairBlocked = define(Condition{
		Name: "repair-blocked", Check: "repair", Severity: Advice, Subject: Topic,
		Means:  "A replica cannot be rebuilt or catch up for lack of disk space",
		Next:   "free disk space, or add a node",
		Alerts: []string{"TroupeRepairBlocked", "TroupeUnderReplicated"},
	})
	RepairThrottled = define(Condition{
		Name: "repair-throttled", Check: "throttle", Severity: Advice, Subject: Topic,
		Means:  "A replication throttle delays the repair of a replica",
		Next:   "with 'troupe config alter', raise or unset the rate",
		Alerts: []string{"TroupeUnderReplicated"},
	})
	MoveBlocked = define(Condition{
		Name: "move-blocked", Check: "moves", Severity: Advice, Subject: Topic,
		Means:  "A reassignment has no leader to copy from, or its target is offline",
		Next:   "start the node; 'troupe topic reassign TOPIC --cancel' cancels the move",
		Alerts: []string{"TroupePartitionsWithoutLeader", "TroupeBrokerGone"},
	})
	MoveWaitsForSpace = define(Condition{
		Name: "move-waits-for-space", Check: "moves", Severity: Warn, Subject: Node,
		Means:  "A reassignment waits for free disk space",
		Next:   "free disk space; 'troupe topic reassign TOPIC --cancel' cancels the move",
		Alerts: []string{"TroupeMoveWaitsForSpace"}, Delay: 15 * time.Minute,
	})
	RedundancyLow = define(Condition{
		Name: "redundancy-low", Check: "redundancy", Severity: Advice, Subject: Cluster,
		Means:  "There are fewer replicas, voters or nodes than a failover or the settings need",
		Next:   "add nodes, or: troupe topic reassign --replication 3",
		Alerts: []string{"TroupeRedundancyLow"}, Delay: time.Hour,
	})
	StopUnsafe = define(Condition{
		Name: "stop-unsafe", Check: "restart", Severity: Advice, Subject: Node,
		Means:  "Stopping a node would stop writes to some partitions, or leave the metadata quorum without a majority",
		Next:   "'troupe cluster maintenance NODE --dry-run' lists the partitions",
		Alerts: []string{"TroupeRedundancyLow", "TroupeUnderReplicated"},
	})
	RackShared = define(Condition{
		Name: "rack-shared", Check: "racks", Severity: Advice, Subject: Topic,
		Means: "Replicas share a rack while another rack has none",
		Next: "troupe cluster rebalance; automatic balancing skips pinned partitions (troupe topic reassign " +
			"--unpin)",
		Alerts: []string{"TroupeRackShared"}, Delay: time.Hour,
	})
	RecordsSetAside = define(Condition{
		Name: "records-set-aside", Check: "data loss", Severity: Fail, Subject: Topic,
		Means: "Records that may have been acknowledged are no longer in their partition",
		Next: "save them with 'troupe cluster set-aside export --to DIR', or delete them with 'troupe cluster " +
			"set-aside discard'",
		Alerts: []string{"TroupeRecordsSetAside"},
	})
	AcksOneLost = define(Condition{
		Name: "acks-one-records-lost", Check: "data loss", Severity: Advice, Subject: Node,
		Means:  "A failover in the last hour has lost records that were acknowledged with acks=1",
		Next:   "produce with acks=all to prevent this; the node's log names the partitions and offsets",
		Alerts: []string{"TroupeAcksOneRecordsLost"},
	})
	RecordsUncompared = define(Condition{
		Name: "records-uncompared", Check: "data loss", Severity: Warn, Subject: Topic,
		Means: "Records of a former or repaired replica are not yet compared with the leader",
		Next: "this ends when the partition has a leader and enough in-sync replicas; see 'troupe cluster " +
			"set-aside list'",
		Alerts: []string{"TroupeRecordsUncompared"},
	})
	UncleanElection = define(Condition{
		Name: "unclean-election", Check: "data loss", Severity: Fail, Subject: Topic,
		Means: "An automatic unclean election may have lost acknowledged records",
		Next: "start the former leader with its data, so that it sets those records aside; then, or if its data" +
			" is gone, run 'troupe cluster accept-loss'",
		Alerts: []string{"TroupeUncleanElection"},
	})
)

// Nodes that run, but are stalled or slow.
var (
	DiskStalled = define(Condition{
		Name: "disk-stalled", Check: "disks", Severity: Fail, Subject: Directory,
		Means:  "I/O in a directory does not complete",
		Next:   "check the disk and the kernel log (dmesg) of the node; if it does not recover, stop the node",
		Alerts: []string{"TroupeDiskStalled"}, Delay: 30 * time.Second,
	})
	DiskSlow = define(Condition{
		Name: "disk-slow", Check: "disks", Severity: Warn, Subject: Directory,
		Means:  "Flushes in a directory are much slower than on the other nodes, or take over 200 ms",
		Next:   "check the disk's latency, its IOPS limit and what else uses it (iostat -x)",
		Alerts: []string{"TroupeDiskSlow"}, Delay: 5 * time.Minute,
	})
	DiskFailing = define(Condition{
		Name: "disk-failing", Check: "disks", Severity: Fail, Subject: Directory,
		Means:  "Probes cannot write to a directory",
		Next:   "check the kernel log (dmesg), and that the file system is mounted and writable",
		Alerts: []string{"TroupeDiskFailing"}, Delay: time.Minute,
	})
	LinkStalled = define(Condition{
		Name: "link-stalled", Check: "network", Severity: Fail, Subject: Link,
		Means: "Records do not pass between running nodes",
		Next: "check the MTU (ping -M do -s SIZE), firewalls and packet loss between the peer.listeners of these " +
			"nodes",
		Alerts: []string{"TroupeLinkStalled"}, Delay: 30 * time.Second,
	})
	LinkSlow = define(Condition{
		Name: "link-slow", Check: "network", Severity: Warn, Subject: Link,
		Means:  "A link between nodes loses packets, or is much slower than it was",
		Next:   "check the bandwidth and packet loss between these nodes (ss -ti, ethtool)",
		Alerts: []string{"TroupeLinkSlow"}, Delay: 5 * time.Minute,
	})
	NodeStarved = define(Condition{
		Name: "node-starved", Check: "CPU", Severity: Warn, Subject: Node,
		Means:  "A node gets too little CPU or memory to handle its timers in time",
		Next:   "check its CPU limit, swapping and what else runs on the machine",
		Alerts: []string{"TroupeBrokerStarved"}, Delay: 5 * time.Minute,
	})
	NodeDemoted = define(Condition{
		Name: "node-demoted", Check: "demotion", Severity: Warn, Subject: Node,
		Means:  "A stalled or slow node has given up its leaderships",
		Next:   "fix the cause; the node returns by itself after auto.demotion.recovery.ms without a symptom",
		Alerts: []string{"TroupeBrokerDemoted"}, Delay: 5 * time.Minute,
	})
)

// Disks.
var (
	DiskOffline = define(Condition{
		Name: "disk-offline", Check: "disks", Severity: Fail, Subject: Directory,
		Means:  "A log directory is offline",
		Next:   "check the node's log",
		Alerts: []string{"TroupeReplicasOffline", "TroupeFlushFailed"},
	})
	DiskNearlyFull = define(Condition{
		Name: "disk-nearly-full", Check: "disks", Severity: Warn, Subject: Directory,
		Means:  "A log directory has little free space",
		Next:   "'troupe cluster logdirs' shows the usage by topic; a disk without free inodes counts as full",
		Alerts: []string{"TroupeDiskNearlyFull", "TroupeDiskFullTomorrow"},
	})
	FlushSlow = define(Condition{
		Name: "flush-slow", Check: "disks", Severity: Advice, Subject: Directory,
		Means:  "More than 1 % of the recent flushes of a log directory took over 0.5 s",
		Next:   "check the disk's latency and what else uses it (iostat -x)",
		Alerts: []string{"TroupeFlushSlow"},
	})
	CompactionFails = define(Condition{
		Name: "compaction-fails", Check: "compaction", Severity: Advice, Subject: Node,
		Means:  "A log compaction failed in the last 10 minutes",
		Next:   "the node's log names the partition and the cause",
		Alerts: []string{"TroupeCompactionFails"}, Delay: 30 * time.Minute,
	})
	LogCorrupt = define(Condition{
		Name: "log-corrupt", Check: "corruption", Severity: Advice, Subject: Node,
		Means: "A node found a corrupt batch in the last hour",
		Next: "the node's log names the partition, which is repaired if another replica has the batch; check " +
			"the disk",
		Alerts: []string{"TroupeLogDamaged"},
	})
)

// Coordinators, groups and transactions.
var (
	CoordinatorUnavailable = define(Condition{
		Name: "coordinator-unavailable", Check: "coordinators", Severity: Fail, Subject: Node,
		Means:  "A coordinator of groups or transactions is loading or does not respond",
		Next:   "loading ends by itself; otherwise check the node's log and its disks",
		Alerts: []string{"TroupeCoordinatorUnavailable"},
	})
	TransactionHanging = define(Condition{
		Name: "transaction-hanging", Check: "transactions", Severity: Fail, Subject: Topic,
		Means:  "A transaction that no coordinator knows holds the last stable offset",
		Next:   "troupe txn hanging",
		Alerts: []string{"TroupeTransactionBlocksConsumers"},
	})
	TransactionLong = define(Condition{
		Name: "transaction-long", Check: "transactions", Severity: Advice, Subject: Topic,
		Means:  "A transaction has held the last stable offset for long",
		Next:   "look at its producer: it has neither committed nor aborted",
		Alerts: []string{"TroupeTransactionBlocksConsumers"},
	})
	DeadLettersFail = define(Condition{
		Name: "dead-letters-fail", Check: "groups", Severity: Advice, Subject: Node,
		Means:  "A share group cannot write to its dead-letter topic, so those records stay pending",
		Next:   "the node's log names the group and the cause",
		Alerts: []string{"TroupeDeadLettersFail"}, Delay: 5 * time.Minute,
	})
	GroupBehind = define(Condition{
		Name: "group-behind", Check: "groups", Severity: Advice, Subject: Group,
		Means:  "A group lags, or its lag is unknown",
		Next:   "troupe why GROUP",
		Alerts: []string{"TroupeGroupBehind"},
	})
	GroupStuck = define(Condition{
		Name: "group-stuck", Check: "groups", Severity: Advice, Subject: Group,
		Means:  "A group has records to read, and makes no progress",
		Next:   "troupe why GROUP",
		Alerts: []string{"TroupeGroupBehind"},
	})
	GroupUnassigned = define(Condition{
		Name: "group-unassigned", Check: "groups", Severity: Advice, Subject: Group,
		Means:  "A group has no members, or none is assigned partitions that it should read",
		Next:   "troupe why GROUP",
		Alerts: []string{"TroupeGroupBehind"},
	})
	GroupTopicMissing = define(Condition{
		Name: "group-topic-missing", Check: "groups", Severity: Advice, Subject: Group,
		Means:  "A group subscribes to a topic that does not exist",
		Next:   "correct the subscription, or create the topic",
		Alerts: []string{"TroupeUnknownTopics"},
	})
	GroupRebalancing = define(Condition{
		Name: "group-rebalancing", Check: "groups", Severity: Advice, Subject: Group,
		Means:  "A group is rebalancing, or its members keep changing",
		Next:   "troupe why GROUP",
		Alerts: []string{"TroupeGroupsRebalance"},
	})
	GroupMissedRecords = define(Condition{
		Name: "group-missed-records", Check: "groups", Severity: Advice, Subject: Group,
		Means:  "A group's offset is outside the log, so it misses records",
		Next:   "troupe why GROUP",
		Alerts: []string{"TroupeGroupBehind", "TroupeShareGroupMissedRecords"},
	})
)

// Clients and security.
var (
	ClientRejected = define(Condition{
		Name: "client-rejected", Check: "clients", Severity: Advice, Subject: Client,
		Means:  "Requests or authentications of a client are rejected",
		Next:   "'troupe why' with its user, client.id or address shows the reason",
		Alerts: []string{"TroupeLoginsFail", "TroupeClientsDenied"},
	})
	ClientThrottled = define(Condition{
		Name: "client-throttled", Check: "clients", Severity: Advice, Subject: Client,
		Means:  "A client exceeds its quota",
		Next:   "'troupe quota list' shows the quotas; 'troupe quota set' raises one",
		Alerts: []string{"TroupeClientsThrottled"},
	})
	ListenerRefusesAll = define(Condition{
		Name: "listener-refuses-all", Check: "authentication", Severity: Fail, Subject: Node,
		Means:  "A listener has an expired certificate, no signing keys or no usable keytab",
		Next:   "the node's log and its /readyz name the cause",
		Alerts: []string{"TroupeListenerRefusesAll", "TroupeTokensRefused"}, Delay: time.Minute,
	})
	CertificateExpires = define(Condition{
		Name: "certificate-expires", Check: "certificates", Severity: Advice, Subject: Listener,
		Means:  "A certificate expires within 14 days, or its changed files cannot be loaded",
		Next:   "replace the certificate files; no restart is needed; the node's log explains a failed reload",
		Alerts: []string{"TroupeCertificateExpires"},
	})
	SigningKeysStale = define(Condition{
		Name: "signing-keys-stale", Check: "authentication", Severity: Advice, Subject: Listener,
		Means:  "A listener cannot refresh its OAuth signing keys (JWKS)",
		Next:   "it will refuse tokens after a key rotation; the node's log names the cause",
		Alerts: []string{"TroupeSigningKeysStale"},
	})
	TokenGroupsIgnored = define(Condition{
		Name: "token-groups-ignored", Check: "authorization", Severity: Warn, Subject: Node,
		Means:  "A listener reads no groups from tokens, so DENY rules of groups do not apply",
		Next:   "set sasl.oauthbearer.groups.claim.name on that node",
		Alerts: []string{"TroupeTokenGroupsIgnored"}, Delay: 5 * time.Minute,
	})
	AuditLogFails = define(Condition{
		Name: "audit-log-fails", Check: "audit log", Severity: Fail, Subject: Node,
		Means: "A node cannot write its audit log",
		Next: "check the free space and the permissions of audit.dir; entries are buffered up to a limit, then " +
			"dropped",
		Alerts: []string{"TroupeAuditLogFails"}, Delay: time.Minute,
	})
	AuditCopyFails = define(Condition{
		Name: "audit-copy-fails", Check: "audit log", Severity: Warn, Subject: Node,
		Means:  "A node cannot copy its audit log to audit.topic",
		Next:   "run 'troupe why' for that topic; the entries remain in audit.dir",
		Alerts: []string{"TroupeAuditCopyFails"}, Delay: 15 * time.Minute,
	})
)

// Limits that clients share. The subject is the cluster for a limit of the metadata, and the topic for one of a
// partition.
var (
	LimitRefuses = define(Condition{
		Name: "limit-refuses", Check: "limits", Severity: Fail, Subject: Node,
		Means:  "A shared limit has refused a request in the last minute",
		Next:   "stop or clean up after its largest user, or raise the limit",
		Alerts: []string{"TroupeLimitRefuses"},
	})
	LimitNearlyReached = define(Condition{
		Name: "limit-nearly-reached", Check: "limits", Severity: Warn, Subject: Node,
		Means:  "80 % of a shared limit are in use and cannot be evicted",
		Next:   "stop or clean up after its largest user, or raise the limit",
		Alerts: []string{"TroupeLimitNearlyReached"},
	})
	LimitEvicting = define(Condition{
		Name: "limit-evicting", Check: "limits", Severity: Advice, Subject: Node,
		Means:  "80 % of a shared limit are in use, and eviction makes room",
		Next:   "check whether its largest user leaks; if the usage is intended, silence the alert",
		Alerts: []string{"TroupeLimitEvicting"},
	})
)

// Optional services.
var (
	TieringFails = define(Condition{
		Name: "tiering-fails", Check: "tiered storage", Severity: Fail, Subject: Node,
		Means:  "Tiered storage cannot read or write records",
		Next:   "troupe cluster tiering",
		Alerts: []string{"TroupeTieredStorageProblem"},
	})
	TieringDegraded = define(Condition{
		Name: "tiering-degraded", Check: "tiered storage", Severity: Warn, Subject: Node,
		Means:  "Uploads to the object store lag or are suspended",
		Next:   "troupe cluster tiering",
		Alerts: []string{"TroupeTieredUploadsLag", "TroupeTieredStorageProblem"},
	})
	TieringExposesSecrets = define(Condition{
		Name: "tiering-exposes-secrets", Check: "tiered storage", Severity: Advice, Subject: Node,
		Means:  "A topic with secrets is tiered",
		Next:   "troupe cluster tiering",
		Alerts: []string{"TroupeTieredStorageProblem"},
	})
	ObjectStoreHangs = define(Condition{
		Name: "object-store-hangs", Check: "object store", Severity: Fail, Subject: Node,
		Means:  "The object store of tiered storage or backups has not responded to a request for 10 s",
		Next:   "check the store, and the network and proxy between it and the node; reads of old records wait for it",
		Alerts: []string{"TroupeObjectStoreHangs"}, Delay: 30 * time.Second,
	})
	TracesDropped = define(Condition{
		Name: "traces-dropped", Check: "tracing", Severity: Advice, Subject: Node,
		Means:  "A node could not send its last batch of traces",
		Next:   "check the collector at tracing.endpoint; the node's log names the error",
		Alerts: []string{"TroupeTracesDropped"}, Delay: time.Hour,
	})
	BackupFails = define(Condition{
		Name: "backup-fails", Check: "backup", Severity: Fail, Subject: Cluster,
		Means:  "The last restore point is overdue, or the backup has another problem",
		Next:   "troupe backup status",
		Alerts: []string{"TroupeBackupOverdue", "TroupeBackupProblem"},
	})
	RestoreHeldUp = define(Condition{
		Name: "restore-held-up", Check: "restore", Severity: Fail, Subject: Cluster,
		Means:  "A restore makes no progress",
		Next:   "troupe backup status",
		Alerts: []string{"TroupeRestoreHeldUp"},
	})
	TableStopped = define(Condition{
		Name: "table-stopped", Check: "iceberg tables", Severity: Fail, Subject: Topic,
		Means:  "An Iceberg table is stopped",
		Next:   "troupe topic describe TOPIC",
		Alerts: []string{"TroupeIcebergTableStopped"},
	})
	TableDiffers = define(Condition{
		Name: "table-differs", Check: "iceberg tables", Severity: Fail, Subject: Topic,
		Means:  "An Iceberg table is incomplete: it may differ from the database table that it copies",
		Next:   "troupe topic describe TOPIC",
		Alerts: []string{"TroupeIcebergTableDiffers"},
	})
	TableLags = define(Condition{
		Name: "table-lags", Check: "iceberg tables", Severity: Warn, Subject: Topic,
		Means:  "An Iceberg table lags, is being refreshed, is retrying or has an unknown state",
		Next:   "troupe topic describe TOPIC",
		Alerts: []string{"TroupeIcebergTableLags"},
	})
	TableIncomplete = define(Condition{
		Name: "table-incomplete", Check: "iceberg tables", Severity: Advice, Subject: Topic,
		Means:  "An Iceberg table has dead letters, skipped offsets or warnings",
		Next:   "troupe topic describe TOPIC",
		Alerts: []string{"TroupeIcebergTableIncomplete"},
	})
	RegistryUnavailable = define(Condition{
		Name: "registry-unavailable", Check: "schema registry", Severity: Fail, Subject: Node,
		Means:  "A node's schema registry cannot read _schemas",
		Next:   "troupe why _schemas",
		Alerts: []string{"TroupeSchemaRegistryUnavailable"}, Delay: time.Minute,
	})
	WorkerDown = define(Condition{
		Name: "worker-down", Check: "connect", Severity: Fail, Subject: Node,
		Means:  "The Connect worker of a node is starting, has failed or has left its group",
		Next:   "the node's log names the cause; the worker restarts automatically",
		Alerts: []string{"TroupeConnectWorkerDown"}, Delay: 5 * time.Minute,
	})
	ConnectorFailed = define(Condition{
		Name: "connector-failed", Check: "connect", Severity: Fail, Subject: Connector,
		Means:  "A connector or one of its tasks has failed",
		Next:   "'troupe connect status NAME' shows the error",
		Alerts: []string{"TroupeConnectorFailed"},
	})
	ConnectorRetrying = define(Condition{
		Name: "connector-retrying", Check: "connect", Severity: Warn, Subject: Connector,
		Means:  "A task keeps retrying, because its external system returns errors",
		Next:   "'troupe why NAME' shows the error; the task resumes automatically",
		Alerts: []string{"TroupeConnectorRetrying"}, Delay: 5 * time.Minute,
	})
	ConnectorStalled = define(Condition{
		Name: "connector-stalled", Check: "connect", Severity: Warn, Subject: Connector,
		Means:  "A sink task has waited for over 30 s for one write to its external system",
		Next:   "check that system, its locks and its disk; the task resumes automatically",
		Alerts: []string{"TroupeConnectorStalled"}, Delay: 5 * time.Minute,
	})
	ConnectorIdle = define(Condition{
		Name: "connector-idle", Check: "connect", Severity: Advice, Subject: Connector,
		Means:  "A connector is paused, stopped, unassigned or without tasks",
		Next:   "troupe why NAME",
		Alerts: []string{"TroupeConnectorIdle"}, Delay: time.Hour,
	})
	ConnectorDegraded = define(Condition{
		Name: "connector-degraded", Check: "connect", Severity: Advice, Subject: Connector,
		Means:  "A connector is behind, skips records or warns of incomplete data",
		Next:   "troupe why NAME",
		Alerts: []string{"TroupeConnectorDegraded"}, Delay: 15 * time.Minute,
	})
	MirrorFailed = define(Condition{
		Name: "mirror-failed", Check: "mirrors", Severity: Fail, Subject: Mirror,
		Means:  "A mirror or one of its tasks has failed",
		Next:   "'troupe mirror status' shows the error",
		Alerts: []string{"TroupeMirrorFailed"}, Delay: 5 * time.Minute,
	})
	MirrorStalled = define(Condition{
		Name: "mirror-stalled", Check: "mirrors", Severity: Advice, Subject: Mirror,
		Means:  "A mirror has copied nothing for 30 s from a partition that is behind or unreachable",
		Next:   "run 'troupe why TOPIC' against the source, on the mirror's machine",
		Alerts: []string{"TroupeMirrorStalled"}, Delay: 5 * time.Minute,
	})
	MirrorDown = define(Condition{
		Name: "mirror-down", Check: "mirrors", Severity: Advice, Subject: Mirror,
		Means:  "A mirror is paused, or no process runs it",
		Next:   "start 'troupe mirror' again, unless the mirror is no longer needed",
		Alerts: []string{"TroupeMirrorDown"}, Delay: 5 * time.Minute,
	})
)
