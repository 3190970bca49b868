// Package mutation plants known bugs, so that the simulator can be seen to find them: testing the tester.
//
// A hook is one line in the code it breaks,
//
//	if mutation.Is(mutation.AckBeforeFlush) { ... the bug ... }
//
// and costs nothing in an ordinary build, where Is is a constant false that the compiler removes with all behind it. With the build
// tag "mutate" one mutation at a time can be switched on. Every mutation is a bug that a real system had or nearly had; a mutation
// the simulator does not find is a hole in the simulator (simulations/scenarios keeps the table of what is found and how fast).
package mutation

// Mutation is one planted bug.
type Mutation uint8

// The mutations. What each one does stands beside its name in Table.
const (
	None Mutation = iota
	AckBeforeFlush
	WatermarkBeforeFlush
	ReadBeyondWatermark
	SkipDirSync
	SwallowSyncError
	ShortWriteAccepted
	JournalUnsynced
	JournalUndrained
	JournalNotReplayed
	TrustCachedPages
	JournalGoesOn
	DrainAlone
	ReleaseEarly
	KeepTornTail
	TrustTail
	CheckpointEarly
	CleanMarkerStays
	ForgetLogStart
	ForgetProducers
	StaleSnapshot
	NoDuplicateWindow
	KeepRefused
	ZeroOffset
	SessionSkipsChange
	MetadataBeforeSync
	ProducerIDsAgain
	BeginUnverified
	StableAtWatermark
	HideAborted
	AbortedOfOneSegment
	ForgetAborted
	OffsetsAckedEarly
	StaleGeneration
	InstanceNotFenced
	GenerationAgain
	GivenUnreleased
	StaleEpoch
	MarkersNotResumed
	CompleteBeforeMarkers
	EpochStays
	EpochAgain
	ZombieAdmitted
	PendingVisible
	AbortCommitsOffsets
	EndOfNext
	CompactNewest
	CompactMarkers
	EpochRestarts
	OwnersForgotten
	RoomForJoining
	ExpireSubscribed
	ExpireByCommit
	ExpireNothing
	InheritOffsets
	RegexOnce

	// Of share groups: see Shared.
	ShareAnsweredEarly
	ShareSavedTooMuch
	ShareDoneForgotten
	ShareCountForgotten
	RejectForgotten
	LetterForgotten
	LetterOfRejectedOnly
	LetterUnconfirmed
	LetterOfAll
	LetterEarly
	OrderForgotten
	OrderOfOneRead
	OrderPassesRest
	BackoffFlat
	BackoffForgotten

	// Of replication: see Replicated.
	TruncateToWatermark
	WatermarkOfSome
	JoinEarly
	CommitBelowMinISR
	ElectAnyone
	OwnRetention
	LengthDecides
	StrangeEpochAgrees
	EpochOutlivesLeader
	JoinBeforeEpochStart
	ProgressOfAnyEpoch
	ProgressBeforeCut
	WatermarkBeforeCut
	NeverAskAgain
	WatermarkBelowStart
	ProducersNotCut
	ProducersNotCopied
	RestartUnnoticed
	LatestUntrusted
	FollowerUnflushed
	ShrinkAtOnce
	JoinerNotCounted
	AnyPartitionEpoch
	AnswerOfAnyQuestion
	WatermarkAfterShrink
	AnyIncarnation
	LostTailStays
	EligibleForEver
	FinishEarly
	EpochOutlivesReplica
	DeleteAlone
	EpochsCutEarly

	// Of streams applications: see Streamed.
	LatestForgotten
	DeletionUnlogged
	ClosedWindowTakes
	KeysStayInTheirTask
	GlobalsNotAwaited
	AbortKeepsChanges
	AbortSkipsRecords
	CommitWhatWasRead
	PurgeWhatWasRead
	TaskOffsetsUnstable
	RestoreWaitsForNobody
	EndOfThePast
	TaskCommitsAsNobody
	StrangerCommits
	TaskGivenUnreleased
	JoinedApart
	SilentMemberStays
	IgnoreLogGaps
	RepairDiscardsCopy
	BootstrapAgain
	TrustRestarted
	TruncateCommitted
	UncleanByOrder
	NoSetAside
	DeleteUnproven
	IDsNotSkipped
	RollbackUnnoticed
	ElectionUnrecorded
	UncleanUnreported
	RemoteUnfenced
	OrphansUnproven
	CopyOwnsBucket
	LocalDeletedEarly
	BucketNotElected
	PointSplitsTransactions
	PointIgnoresReads
	PointSkipsBarrier
	BackupMissesTombstones
	BackupIgnoresDivergence
	BackupCollectsEarly
	DrainSkipsTails
	AckBeforeWrite
	DemoteBelowMinISR
	StallsUnnoticed
	HandoverAtOnce
	HandoverUndrained
	SealIgnoresAcks
	OutOfOrderBehindRetry
	count
)

// Replicated reports whether the bug shows only where a partition has several replicas.
func (m Mutation) Replicated() bool { return m >= TruncateToWatermark && m <= EpochsCutEarly }

// Shared reports whether the bug is one of share groups.
func (m Mutation) Shared() bool { return m >= ShareAnsweredEarly && m <= BackoffForgotten }

// Entry describes one mutation.
type Entry struct {
	Mutation Mutation
	Name     string
	Bug      string
}

// Table lists all mutations.
var Table = []Entry{
	{AckBeforeFlush, "ack-before-flush", "acknowledgements do not wait for the flush (etcd #14370)"},
	{WatermarkBeforeFlush, "watermark-before-flush", "the high watermark follows the log end instead of the flushed offset"},
	{ReadBeyondWatermark, "read-beyond-watermark", "consumers are served what is not committed (NATS #6792)"},
	{SkipDirSync, "skip-dir-sync", "a flush does not sync the directory of a new segment"},
	{SwallowSyncError, "swallow-sync-error", "a failed fsync counts as done (fsyncgate)"},
	{ShortWriteAccepted, "short-write-accepted", "a write that failed half way counts as whole (KAFKA-10778)"},
	{JournalUnsynced, "journal-unsynced", "a frame of the flush journal is not synced"},
	{JournalUndrained, "journal-undrained", "a file of the flush journal is filled anew before the segments are synced"},
	{JournalNotReplayed, "journal-not-replayed", "a start does not give the logs what the flush journal holds of them"},
	{TrustCachedPages, "trust-cached-pages", "recovery takes the cached pages of a failed write for stored"},
	{JournalGoesOn, "journal-goes-on", "the flush journal is filled anew although a sync of a segment failed"},
	{DrainAlone, "drain-alone", "a file of the flush journal is free before the syncs beside its drain have ended"},
	{ReleaseEarly, "release-early", "a batch's buffer is given back before it is written (KAFKA-15653)"},
	{KeepTornTail, "keep-torn-tail", "recovery finds a torn tail and leaves it in the files"},
	{TrustTail, "trust-tail", "recovery and first readers do not check CRCs"},
	{CheckpointEarly, "checkpoint-early", "the recovery position is that of the log end, not of what is durable"},
	{CleanMarkerStays, "clean-marker-stays", "the marker of a clean stop is not taken away at start (KAFKA-10471)"},
	{ForgetLogStart, "forget-log-start", "a new log start is shown and answered before it is durable"},
	{ForgetProducers, "forget-producers", "records are deleted although no snapshot knows their producers"},
	{StaleSnapshot, "stale-snapshot", "producer state after a restart is that of the snapshot alone"},
	{NoDuplicateWindow, "no-duplicate-window", "a repeated batch is appended again"},
	{KeepRefused, "keep-refused", "a turn that a full disk refused stays in the producer state"},
	{ZeroOffset, "zero-offset", "a refused batch is answered with offset 0 (Bufstream 0.1.0, Jepsen)"},
	{SessionSkipsChange, "session-skips-change", "an incremental fetch session misses that a partition changed"},
	{MetadataBeforeSync, "metadata-before-sync", "metadata is committed before it is on disk (raft section 3.8)"},
	{ProducerIDsAgain, "producer-ids-again", "a block of producer ids is given out twice"},
	{BeginUnverified, "begin-unverified", "a transaction begins in a partition without asking its coordinator (KIP-890, KAFKA-14402)"},
	{StableAtWatermark, "stable-at-watermark", "read_committed readers are served up to the high watermark (redpanda #3036)"},
	{HideAborted, "hide-aborted", "Fetch does not say which transactions were aborted"},
	{AbortedOfOneSegment, "aborted-of-one-segment", "only the first segment of a read is asked for aborted transactions (redpanda 36b5236c0f)"},
	{ForgetAborted, "forget-aborted", "a start does not note the aborted transactions that it replays"},
	{OffsetsAckedEarly, "offsets-acked-early", "an offset commit is answered before it is in the log (D12, KAFKA-15784)"},
	{StaleGeneration, "stale-generation", "a member of an earlier generation may commit (2.4-j2)"},
	{InstanceNotFenced, "instance-not-fenced", "a static member's former self is taken for the new one"},
	{GenerationAgain, "generation-again", "a rebalance does not begin a new generation"},
	{GivenUnreleased, "given-unreleased", "a partition is given to a member before another one has given it up (E8)"},
	{StaleEpoch, "stale-epoch", "a member of an earlier epoch may commit to what it has given up (KIP-1251)"},
	{MarkersNotResumed, "markers-not-resumed", "a coordinator does not go on with a decided transaction that it finds (D11, KAFKA-16352)"},
	{CompleteBeforeMarkers, "complete-before-markers", "a transaction is complete before its markers are written (D15)"},
	{EpochStays, "epoch-stays", "a transaction that timed out is aborted without fencing its producer (D8, KAFKA-6119)"},
	{EpochAgain, "epoch-again", "InitProducerId gives the same epoch again"},
	{ZombieAdmitted, "zombie-admitted", "requests of a fenced producer are taken (D7, KAFKA-9600)"},
	{PendingVisible, "pending-visible", "offsets of a transaction count before it is committed"},
	{AbortCommitsOffsets, "abort-commits-offsets", "offsets of an aborted transaction count"},
	{EndOfNext, "end-of-next", "an EndTxn that arrives late ends the next transaction (D3, KAFKA-17754)"},
	{CompactNewest, "compact-newest", "compaction removes the newest record of a key"},
	{CompactMarkers, "compact-markers", "compaction removes markers whose records stay (redpanda 4ce65523af)"},
	{EpochRestarts, "epoch-restarts", "a group that changes its protocol counts from the beginning"},
	{OwnersForgotten, "owners-forgotten", "a group that goes to KIP-848 takes its partitions for free"},
	{RoomForJoining, "room-for-joining", "group.max.size is not looked at while members join (E6, KAFKA-9844)"},
	{ExpireSubscribed, "expire-subscribed", "offsets of topics with subscribers expire (E4, KAFKA-13636)"},
	{ExpireByCommit, "expire-by-commit", "offsets of an empty group expire from their commit, not from when it became empty (KAFKA-4682)"},
	{ExpireNothing, "expire-nothing", "offsets that nobody keeps stay for ever"},
	{InheritOffsets, "inherit-offsets", "offsets stay when their topic is deleted, and one made anew inherits them"},
	{RegexOnce, "regex-once", "a regular expression is matched only when a member brings it"},
	{ShareAnsweredEarly, "share-answered-early", "a member of a share group is answered before the state is in the log"},
	{ShareSavedTooMuch, "share-saved-too-much", "what was decided while a state was on its way counts as saved with it"},
	{ShareDoneForgotten, "share-done-forgotten", "the next leader knows only where a share group begins, not what is done behind that"},
	{ShareCountForgotten, "share-count-forgotten", "the next leader counts deliveries from the beginning"},
	{RejectForgotten, "reject-forgotten", "the next leader delivers what waits for its dead letter"},
	{LetterForgotten, "letter-forgotten", "the next leader takes what waits for its dead letter for done"},
	{LetterOfRejectedOnly, "letter-of-rejected-only", "a record that was delivered too often gets no dead letter"},
	{LetterUnconfirmed, "letter-unconfirmed", "a dead letter that was refused counts as written (as in Kafka 4.4, after some attempts)"},
	{LetterOfAll, "letter-of-all", "what was given up while dead letters were on their way is done with them"},
	{LetterEarly, "letter-early", "a dead letter is written before the state says that its record is given up"},
	{OrderForgotten, "order-forgotten", "the next leader does not read the keys of what is in flight"},
	{OrderOfOneRead, "order-of-one-read", "keys are compared only with those that were read with them"},
	{OrderPassesRest, "order-passes-rest", "a record that rests does not keep the next one of its key back"},
	{BackoffFlat, "backoff-flat", "the back-off does not grow"},
	{BackoffForgotten, "backoff-forgotten", "the next leader delivers at once what was resting"},
	{TruncateToWatermark, "truncate-to-watermark", "a follower cuts its log to its own high watermark, not to where the epochs part (A1, KIP-101)"},
	{WatermarkOfSome, "watermark-of-some", "the high watermark does not wait for all in sync"},
	{JoinEarly, "join-early", "a replica joins the in-sync set before it has what is committed"},
	{CommitBelowMinISR, "commit-below-min-isr", "min.insync.replicas counts when records are appended, not when they are committed (B7, KAFKA-15583)"},
	{ElectAnyone, "elect-anyone", "if nobody in sync is live another replica leads"},
	{OwnRetention, "own-retention", "a node deletes by its own settings although other nodes keep more"},
	{LengthDecides, "length-decides", "a follower whose log is no longer than that of its leader is taken to agree with it (A2, KIP-101)"},
	{StrangeEpochAgrees, "strange-epoch-agrees", "records of an epoch that the leader never had are not cut off (A3, KIP-279)"},
	{EpochOutlivesLeader, "epoch-outlives-leader", "a leader that starts again, perhaps without its tail, goes on in its epoch (A4)"},
	{JoinBeforeEpochStart, "join-before-epoch-start", "a replica joins with the high watermark of a leader that does not know the true one yet (A5, KAFKA-7128)"},
	{ProgressOfAnyEpoch, "progress-of-any-epoch", "what a follower had in an earlier epoch counts in this one (A6, KIP-320)"},
	{ProgressBeforeCut, "progress-before-cut", "what a follower has counts before the logs are known to agree (A7, KAFKA-13141)"},
	{WatermarkBeforeCut, "watermark-before-cut", "a follower takes its leader's high watermark for a tail that is to be cut off (A8, KAFKA-14704)"},
	{NeverAskAgain, "never-ask-again", "a follower that could not take what it was sent waits for ever (H21)"},
	{WatermarkBelowStart, "watermark-below-start", "a log that begins anew keeps its high watermark (A11, KAFKA-9491)"},
	{ProducersNotCut, "producers-not-cut", "producers keep the batches that were cut off (A12, KAFKA-12153)"},
	{ProducersNotCopied, "producers-not-copied", "a follower does not note the producers of what it copies (S1)"},
	{RestartUnnoticed, "restart-unnoticed", "what a follower had before it started again counts still (A15, KAFKA-15221)"},
	{LatestUntrusted, "latest-untrusted", "a new leader tells the latest offset before it knows the high watermark (A17, KIP-207)"},
	{FollowerUnflushed, "follower-unflushed", "a follower calls flushed what is only written (H1)"},
	{ShrinkAtOnce, "shrink-at-once", "who is to leave the in-sync set counts no more from the question on (B1, KIP-497)"},
	{JoinerNotCounted, "joiner-not-counted", "who is to join the in-sync set counts only from the answer on (B1, KIP-497)"},
	{AnyPartitionEpoch, "any-partition-epoch", "the controller takes an in-sync set that was asked for before its last decision (B2, KAFKA-12686)"},
	{AnswerOfAnyQuestion, "answer-of-any-question", "a leader takes the refusal of an earlier question for that of its last (B2)"},
	{WatermarkAfterShrink, "watermark-after-shrink", "the high watermark is not looked at when the in-sync set changes (B4, KAFKA-13091)"},
	{AnyIncarnation, "any-incarnation", "a replica joins by what it had before it started again (B6, KIP-903)"},
	{LostTailStays, "lost-tail-stays", "the last replica standing leads again after it lost its tail (B9, KIP-966)"},
	{EligibleForEver, "eligible-for-ever", "who left the in-sync set stays eligible while records are committed without it (KIP-966)"},
	{FinishEarly, "finish-early", "a reassignment ends when one of its targets is in sync (B10, KAFKA-15665)"},
	{EpochOutlivesReplica, "epoch-outlives-replica", "a replica that is removed and added again is taken for what it was (B11)"},
	{DeleteAlone, "delete-alone", "DeleteRecords is answered before the followers have done it (H14)"},
	{EpochsCutEarly, "epochs-cut-early", "a cut that the disk refuses takes the epochs and leaves the records (A13)"},
	{LatestForgotten, "latest-forgotten", "a store that is opened again does not know how late it is"},
	{DeletionUnlogged, "deletion-unlogged", "rows that are deleted stay in the changelog"},
	{ClosedWindowTakes, "closed-window-takes", "a record that is too late opens its window again"},
	{KeysStayInTheirTask, "keys-stay-in-their-task", "a task writes to the partition of its own number, whatever the key"},
	{GlobalsNotAwaited, "globals-not-awaited", "an instance joins before its global tables are read"},
	{AbortKeepsChanges, "abort-keeps-changes", "stores keep what an aborted transaction changed"},
	{AbortSkipsRecords, "abort-skips-records", "the records of an aborted transaction are not processed again"},
	{CommitWhatWasRead, "commit-what-was-read", "a task commits how far it has read, not how far it has processed"},
	{PurgeWhatWasRead, "purge-what-was-read", "records of a repartition topic are deleted before they are committed as processed"},
	{TaskOffsetsUnstable, "task-offsets-unstable", "a task begins at offsets while a transaction with later ones is undecided (KIP-447)"},
	{RestoreWaitsForNobody, "restore-waits-for-nobody", "stores are restored up to the first open transaction"},
	{EndOfThePast, "end-of-the-past", "a task believes the leader of a changelog where that ends, also one that was replaced"},
	{TaskCommitsAsNobody, "task-commits-as-nobody", "the offsets of a task name no member, so that none is fenced (KIP-447)"},
	{StrangerCommits, "stranger-commits", "a streams group takes offsets of a member that it has removed"},
	{TaskGivenUnreleased, "task-given-unreleased", "a task is given to a member before another one has given it up"},
	{JoinedApart, "joined-apart", "repartition topics that are joined get different numbers of partitions"},
	{SilentMemberStays, "silent-member-stays", "the session of a member of a streams group never ends"},
	{IgnoreLogGaps, "ignore-log-gaps", "a log with a missing segment opens and serves"},
	{RepairDiscardsCopy, "repair-discards-copy", "repair deletes the intact batches behind a corrupt one"},
	{BootstrapAgain, "bootstrap-again", "a node that lost its metadata log bootstraps a second cluster"},
	{TrustRestarted, "trust-restarted", "a restarted replica leads without a comparison of logs"},
	{TruncateCommitted, "truncate-committed", "a follower truncates committed records to match any leader"},
	{UncleanByOrder, "unclean-by-order", "an unclean election takes the first replica, not the longest log"},
	{NoSetAside, "no-set-aside", "records truncated after an unclean election are deleted"},
	{DeleteUnproven, "delete-unproven", "a former replica is deleted without proof that the partition has its records"},
	{IDsNotSkipped, "ids-not-skipped", "producer and schema IDs continue from counters that may be rolled back"},
	{RollbackUnnoticed, "rollback-unnoticed", "a node that has seen later metadata registers like any other"},
	{ElectionUnrecorded, "election-unrecorded", "an election without some replica is not recorded"},
	{UncleanUnreported, "unclean-unreported", "an automatic unclean election is not reported"},
	{RemoteUnfenced, "remote-unfenced", "a deposed leader changes the remote log"},
	{OrphansUnproven, "orphans-unproven", "an object is deleted whose commit may still come"},
	{CopyOwnsBucket, "copy-owns-bucket", "a restored cluster writes to the bucket without a claim"},
	{LocalDeletedEarly, "local-deleted-early", "local retention deletes records that are not uploaded"},
	{BucketNotElected, "bucket-not-elected", "a leader with a shorter log than the bucket's reuses its offsets"},
	{PointSplitsTransactions, "point-splits-transactions", "a restore point has only the markers that its logs have"},
	{PointIgnoresReads, "point-ignores-reads", "a restore point has a transaction without the records that it read"},
	{PointSkipsBarrier, "point-skips-barrier", "a restore point does not wait for the markers of decided transactions"},
	{BackupMissesTombstones, "backup-misses-tombstones", "a backup continues after compaction has removed tombstones"},
	{BackupIgnoresDivergence, "backup-ignores-divergence", "a backup continues a log that has other records now"},
	{BackupCollectsEarly, "backup-collects-early", "an object is deleted that a later restore point introduces"},
	{DrainSkipsTails, "drain-skips-tails", "a file of the flush journal is reused while its records are in memory"},
	{AckBeforeWrite, "ack-before-write", "durability=os acknowledges records that are in the leader's memory alone"},
	{DemoteBelowMinISR, "demote-below-min-isr", "a slow replica leaves an ISR that needs it"},
	{StallsUnnoticed, "stalls-unnoticed", "a broker with a hung disk or link keeps its leaderships"},
	{HandoverAtOnce, "handover-at-once", "a planned leader change does not wait for the leader's confirmation"},
	{HandoverUndrained, "handover-undrained", "a leader confirms its handover before the successor has its log"},
	{SealIgnoresAcks, "seal-ignores-acks", "a former leader takes records of acks=1 for unacknowledged"},
	{OutOfOrderBehindRetry, "out-of-order-behind-retry", "a batch behind one that must be retried is out of order"},
}

// Streamed reports whether the bug is one of the tasks of streams applications, of what runs them, or of their groups.
func (m Mutation) Streamed() bool { return m >= LatestForgotten && m <= SilentMemberStays }

// Named finds a mutation; None if there is none of that name.
func Named(name string) Mutation {
	for _, e := range Table {
		if e.Name == name {
			return e.Mutation
		}
	}
	return None
}
