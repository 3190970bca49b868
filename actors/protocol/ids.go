package protocol

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"strconv"
	"strings"
	"time"
)

// StringMax is the length in bytes of the longest string that Kafka's requests, answers and the records of its coordinators can hold, in compact form too.
const StringMax = 1<<15 - 1

// ElementsMax is how many elements an array may have in a request, and in what consumers say within one. Source: the generated readers of Kafka 4.4.
const ElementsMax = 1_000_000

// NamedMax is how often one request may name a thing whose description can be large. Kafka describes it as often as it is named: a few bytes each time, for
// an answer that no memory holds. Twice may be by mistake.
const NamedMax = 2

// TopicID is the identity of one incarnation of a topic (KIP-516). The zero value means "none".
type TopicID [16]byte

// IsZero reports whether the id is unset.
func (id TopicID) IsZero() bool { return id == TopicID{} }

// String is Kafka's text form: URL-safe base64 without padding, 22 characters.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// TopicPartition names one partition of one incarnation of a topic.
type TopicPartition struct {
	Topic     TopicID
	Partition int32
}

func (tp TopicPartition) String() string {
	return tp.Topic.String() + "-" + strconv.Itoa(int(tp.Partition))
}

// ParseTopicPartition is the inverse of String. ok is false for everything that String does not produce.
func ParseTopicPartition(text string) (tp TopicPartition, ok bool) {
	const idSize = 22 // 16 bytes in base64 without padding
	if len(text) < idSize+2 || text[idSize] != '-' {
		return tp, false
	}
	if n, err := base64.RawURLEncoding.Decode(tp.Topic[:], []byte(text[:idSize])); err != nil || n != len(tp.Topic) {
		return TopicPartition{}, false
	}
	partition, err := strconv.ParseInt(text[idSize+1:], 10, 32)
	if err != nil || partition < 0 {
		return TopicPartition{}, false
	}
	tp.Partition = int32(partition)
	return tp, tp.String() == text
}

// Less orders by topic id, then partition: the one order in which sets of partitions are walked.
func (tp TopicPartition) Less(o TopicPartition) bool {
	if tp.Topic != o.Topic {
		return string(tp.Topic[:]) < string(o.Topic[:])
	}
	return tp.Partition < o.Partition
}

// Compare is the order of Less, for sorting and searching.
func (tp TopicPartition) Compare(o TopicPartition) int {
	return cmp.Or(bytes.Compare(tp.Topic[:], o.Topic[:]), cmp.Compare(tp.Partition, o.Partition))
}

// NodeID is Kafka's broker id.
type NodeID int32

// NoNode means "no such broker" (Kafka's -1), as in a partition without a leader.
const NoNode NodeID = -1

// LeaderEpoch counts the leaders of a partition; -1 means unknown.
type LeaderEpoch int32

// NoLeaderEpoch is Kafka's -1.
const NoLeaderEpoch LeaderEpoch = -1

// PartitionEpoch counts the changes of a partition's replica set, ISR or leader.
type PartitionEpoch int32

// BrokerEpoch is the metadata offset of a broker's registration.
type BrokerEpoch int64

// ProducerID and ProducerEpoch identify an idempotent or transactional producer (KIP-98); -1 means none.
type (
	ProducerID    int64
	ProducerEpoch int16
)

// NoProducerID is Kafka's -1.
const NoProducerID ProducerID = -1

// Durability says what an acknowledgement means on one replica.
type Durability uint8

const (
	// DurabilityDisk: on stable storage (fdatasync). The default.
	DurabilityDisk Durability = iota
	// DurabilityOS: in the page cache, as Apache Kafka does.
	DurabilityOS
)

func (d Durability) String() string {
	if d == DurabilityOS {
		return "os"
	}
	return "disk"
}

// LogConfig is the resolved configuration of one partition's log: topic overrides over broker defaults. Built only by
// cluster/config.Resolve; sizes in bytes. -1 means unlimited where Kafka says so.
type LogConfig struct {
	Durability            Durability
	Compact, Delete       bool // cleanup.policy
	RetentionTime         time.Duration
	RetentionBytes        int64
	SegmentBytes          int64
	SegmentTime           time.Duration
	SegmentJitter         time.Duration
	IndexIntervalBytes    int32
	MaxMessageBytes       int32 // of one batch, after compression
	MinInsyncReplicas     int32
	CompressionType       string // "producer" or a codec
	LogAppendTime         bool   // message.timestamp.type
	TimestampBeforeMax    time.Duration
	TimestampAfterMax     time.Duration
	DeleteRetention       time.Duration
	MinCompactionLag      time.Duration
	MaxCompactionLag      time.Duration
	MinCleanableRatio     float64
	FileDeleteDelay       time.Duration
	FlushMessages         int64
	FlushTime             time.Duration
	UncleanLeaderElection bool
	// Schemas is resolved by each node from its own metadata. Here it fits into the padding after a bool.
	Schemas SchemaValidation `wire:"-"`
	// Replicas whose copying is held to a rate, as leader.replication.throttled.replicas and follower.replication.throttled.replicas name them (KIP-73).
	LeaderThrottled, FollowerThrottled ReplicaList
	MaxDecompressedBytes               int32 // of one record; 0 is no limit
	Mirrored                           bool  // takes the records of a log in another cluster, and no others
	// Remote is resolved by each node from its own metadata.
	Remote RemoteConfig `wire:"-"`
}

// CompactionSchedule turns max.compaction.lag.ms into the ages of a record at which its segment is closed and at which
// compaction begins. That leaves half of the time after min.compaction.lag.ms for the work.
// ok is false without a limit.
func (c *LogConfig) CompactionSchedule() (roll, begin time.Duration, ok bool) {
	const never = 100 * 365 * 24 * time.Hour
	if !c.Compact || c.MaxCompactionLag <= 0 || c.MaxCompactionLag >= never {
		return 0, 0, false
	}
	roll = max(c.MaxCompactionLag-c.MinCompactionLag, c.MaxCompactionLag/16) / 2
	return roll, c.MaxCompactionLag - roll, true
}

// ReplicaList names replicas as partition:broker, separated by commas; * is all. It is text, so that settings can be compared.
type ReplicaList string

// Has reports whether the list names a replica.
func (l ReplicaList) Has(partition int32, node NodeID) bool {
	if l == "" || l == "*" {
		return l == "*"
	}
	one := strconv.Itoa(int(partition)) + ":" + strconv.Itoa(int(node))
	for item := range strings.SplitSeq(string(l), ",") {
		if item == one {
			return true
		}
	}
	return false
}

// OnlyCompacts reports that nothing but compaction removes records: DeleteRecords is refused. A log whose cleanup.policy names nothing
// keeps all of them, and gives up those that somebody deletes. Source: Partition.deleteRecordsOnLeader.
func (c *LogConfig) OnlyCompacts() bool { return c.Compact && !c.Delete }

// MinISR is how many replicas of a partition must be in sync for its records to be committed: min.insync.replicas, but no more than it has. Those that
// are being added count when all are there: more copies are not to stop a partition until they exist.
func (c *LogConfig) MinISR(replicas, adding []NodeID) int {
	return min(int(c.MinInsyncReplicas), len(replicas)-len(adding))
}
