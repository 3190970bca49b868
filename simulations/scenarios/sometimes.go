package scenarios

// Sometimes are the rare things that a range of seeds long enough must have met, or it did not test what it seems to test: the opposite
// of an assertion. They are counted in Result.Seen; by scenario.
var Sometimes = map[string][]string{
	"swarm": sometimesAlone, "cluster": sometimesTogether, "shares": sometimesShared, "balancing": sometimesBalanced,
	"operator": sometimesOperated(), "schemas": sometimesRegistered, "combined": sometimesCombined,
	"tiered": sometimesTiered, "backup": sometimesBackedUp, "backup-restore": sometimesRestored,
	"backup-branch": {"branches, copying=false", "branches, copying=true", "restored positions"},
	"tiered-move":   sometimesMoved,
	"gray":          sometimesGray(),
	"long-links":    {"sometimes: partition: records arrive while more replica fetches wait"},
}

func sometimesGray() []string {
	out := []string{
		"sometimes: controller: a handover is confirmed", "sometimes: controller: a handover is forced",
	}
	for _, event := range grayEvents {
		out = append(out, "gray: "+event.name)
	}
	return out
}

var sometimesBackedUp = []string{
	"restore points", "restore points expired", "entries without a restore point", "backups without garbage",
	"compacted records in restore points", "losses of committed records", "records deleted", "topics deleted",
	"marks held up", "transactions committed, TV2=false, with offsets=true",
	"transactions committed, TV2=true, with offsets=true", "kills", "power losses", "networks rewired", "bucket: late",
	"bucket: response lost", "keys rotated", "topics excluded", "partitions that a point lacks",
}

var sometimesRestored = []string{
	"topics restored", "clusters restored", "restored positions", "restored topics in restore points",
	"crashes in the restore phase pending", "crashes in the restore phase loading",
	"crashes in the restore phase copying",
}

var sometimesCombined = []string{
	"disks restored", "disks replaced", "full disks", "staggered starts", "nodes removed", "unclean elections",
	"replica moves: repair", "quorums recovered", "copies exported",
	"sometimes: controller: a term begins without some voter's log",
	"sometimes: controller: an automatic unclean election is reported", "losses without a copy reported",
	"sometimes: controller: a metadata rollback is detected",
	"sometimes: partition: a truncation is reported as possible loss",
	"sometimes: partition: a former replica has records that the leader lacks",
	"sometimes: partition: a follower's log is cut below the high watermark",
	"sometimes: partition: a set-aside copy is deleted with proof",
}

func sometimesOperated() []string {
	events := []string{"refused starts", "log: corrupt log repaired", "log: patching a corrupt log"}
	for _, fault := range operatorFaults {
		events = append(events, "operator: "+fault.name)
	}
	return events
}

var sometimesRegistered = []string{
	"kills", "power losses", "clean stops", "pauses", "networks rewired", "leaders replaced",
	"log: reloading the schema registry from _schemas",
}

var sometimesBalanced = []string{
	"replica moves: repair", "replica moves: rack", "replica moves: disk", "replica moves: throughput",
	"leader moves: throughput", "pinned partitions repaired", "controller kills", "nodes dead for good",
	"nodes that return during a repair", "nodes down for maintenance", "long settling checks",
}

var sometimesShared = []string{
	"record shared again", "share acknowledgement refused", "dead letter of a rejected record", "dead letter of a record delivered too often", "leaders replaced",
}

var sometimesAlone = []string{
	"Produce NONE", "Produce OUT_OF_ORDER_SEQUENCE_NUMBER", "Produce KAFKA_STORAGE_ERROR", "Produce INVALID_TIMESTAMP",
	"Produce UNKNOWN_TOPIC_OR_PARTITION", "Produce UNKNOWN_TOPIC_ID",
	"Fetch OFFSET_OUT_OF_RANGE", "Fetch KAFKA_STORAGE_ERROR", "Fetch UNKNOWN_TOPIC_ID", "Fetch UNKNOWN_TOPIC_OR_PARTITION",
	"DeleteRecords OFFSET_OUT_OF_RANGE", "DeleteTopics NONE", "CreatePartitions NONE",
	"IncrementalAlterConfigs NONE",

	"repeated batch recognised", "repeated batch recognised by a later life", "repeated batch recognised with four behind it",
	"batch decided by a later life", "sequence wrapped", "topic made again under the name of a deleted one",

	"kills", "power losses", "clean stops", "power losses after clean stops", "crashes in recovery", "pauses", "clock jumps", "full disks",
	"splits", "pages dropped after a failed sync", "rotten bits", "restarts by the operator",

	"log: truncated an incomplete write at the end of a log", "log: truncated an incomplete write at the end of the metadata log", "log: taking log offline", "log: partitions are offline",
	"log: flush postponed: the disk is full", "log: cannot write checkpoint",

	"sometimes: storage: the disk refuses a tail", "sometimes: storage: a direct write replaces a partial block",
	"sometimes: partition: a replica waits for memory", "sometimes: partition: tails are written to free memory",
	"sometimes: flushing: a commit is too large for the journal", "sometimes: flushing: the journal is paced",
}

// sometimesTogether are the counters of invariant.Sometimes in what only several nodes do, and how those come to it.
var sometimesTogether = []string{
	"leaders replaced", "networks rewired", "blackouts", "kills", "power losses", "clean stops", "disks replaced", "repeated batch recognised by a later life",

	"ListOffsets OFFSET_NOT_AVAILABLE", "sometimes: flushing: a drained file waits for syncs",
	"sometimes: controller: logs are compared to elect a leader",
	"sometimes: controller: a replica takes over that may lack records",

	"sometimes: partition: a follower's log begins anew", "sometimes: partition: a follower's log is cut",

	"sometimes: controller: an in-sync set shrinks", "sometimes: controller: an in-sync set grows",
	"sometimes: controller: replicas become eligible outside the in-sync set", "sometimes: controller: a member of the in-sync set takes over",
	"sometimes: controller: an eligible replica takes over", "sometimes: controller: a partition is left without a leader",
}

// Missed returns the events of a scenario's Sometimes that were never seen.
func Missed(scenario string, seen map[string]int) (out []string) {
	for _, name := range Sometimes[scenario] {
		if seen[name] == 0 {
			out = append(out, name)
		}
	}
	return out
}
