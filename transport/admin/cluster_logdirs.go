package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// LogDir is one log directory of one broker, with what lies in it.
type LogDir struct {
	Broker     int32        `json:"broker" doc:"node id"`
	Dir        string       `json:"directory"`
	Bytes      int64        `json:"bytes" doc:"of all segments in it"`
	Partitions int          `json:"partitions"`
	Total      int64        `json:"total_bytes" doc:"of the volume; -1 if unknown"`
	Usable     int64        `json:"usable_bytes" doc:"free space on the volume; -1 if unknown"`
	Cordoned   bool         `json:"cordoned,omitempty" doc:"takes no new partitions (KIP-1066)"`
	Topics     []TopicDir   `json:"topics" doc:"the largest first"`
	Strays     []StrayTopic `json:"strays,omitempty" doc:"directories of unknown topics, not counted in bytes or partitions; only from troupe, and only if no topics are named"`
	Error      string       `json:"error,omitempty"`
}

// TopicDir is what one topic has in a log directory.
type TopicDir struct {
	Topic string          `json:"topic"`
	Bytes int64           `json:"bytes"`
	Parts []PartitionSize `json:"partitions"`
}

type PartitionSize struct {
	Partition int32 `json:"partition"`
	Bytes     int64 `json:"bytes"`
	Lag       int64 `json:"offset_lag" doc:"offsets this replica is behind the high watermark"`
	Future    bool  `json:"future,omitempty" doc:"being moved into this directory"`
}

type LogDirs []LogDir

// ListLogDirs asks every broker for its directories; all topics if none are named, all brokers if none are.
func (c *Client) ListLogDirs(ctx context.Context, topics []string, brokers []int32) (LogDirs, error) {
	c.Unreachable(ctx)
	described, err := describeLogDirs(ctx, c, topics)
	bad := problem.ShardError(err)
	var out LogDirs
	for _, d := range described.Sorted() {
		if len(brokers) > 0 && !slices.Contains(brokers, d.Broker) {
			continue
		}
		dir := logDirOf(d)
		if d.Err != nil {
			bad = errors.Join(bad, fmt.Errorf("directory %s of broker %d: %w", d.Dir, d.Broker, d.Err))
		}
		out = append(out, dir)
	}
	if len(out) == 0 && bad == nil {
		bad = &problem.Error{What: "none of these brokers reports log directories", Next: "'troupe doctor' lists the brokers", Kind: problem.NotFound}
	}
	if len(topics) == 0 {
		bad = errors.Join(bad, out.addStrays(ctx, c))
	}
	return out, bad
}

// BrokerLogDirs returns the log directories of one broker, without strays. A directory that has failed has an Error.
func (c *Client) BrokerLogDirs(ctx context.Context, broker int32) (LogDirs, error) {
	if err := (Resource{Broker: broker}).reachable(ctx, c); err != nil {
		return nil, err
	}
	described, err := c.Admin.DescribeBrokerLogDirs(ctx, broker, nil)
	out := LogDirs{}
	for _, d := range described.Sorted() {
		out = append(out, logDirOf(d))
	}
	return out, err
}

// addStrays asks the brokers of the directories for what belongs to no topic.
func (dirs LogDirs) addStrays(ctx context.Context, c *Client) error {
	var strays []StrayTopic
	for i := range dirs {
		if i == 0 || dirs[i].Broker != dirs[i-1].Broker {
			var err error
			if strays, err = straysOf(ctx, c, dirs[i].Broker); err != nil {
				return err
			}
		}
		for _, s := range strays {
			if s.Dir == dirs[i].Dir {
				dirs[i].Strays = append(dirs[i].Strays, s)
			}
		}
	}
	return nil
}

// describeLogDirs is what the brokers' directories hold of the topics; of all if none are named.
func describeLogDirs(ctx context.Context, c *Client, topics []string) (kadm.DescribedAllLogDirs, error) {
	var set kadm.TopicsSet
	if len(topics) > 0 {
		details, err := c.Admin.ListTopicsWithInternal(ctx, topics...)
		if err != nil {
			return nil, err
		}
		set = details.TopicsSet()
	}
	return c.Admin.DescribeAllLogDirs(ctx, set)
}

func logDirOf(d kadm.DescribedLogDir) LogDir {
	out := LogDir{Broker: d.Broker, Dir: d.Dir, Total: d.TotalBytes, Usable: d.UsableBytes, Cordoned: d.IsCordoned, Topics: []TopicDir{}, Error: display.ErrorText(d.Err)}
	for name, parts := range d.Topics {
		topic := TopicDir{Topic: name}
		for _, p := range parts {
			topic.Bytes += p.Size
			topic.Parts = append(topic.Parts, PartitionSize{Partition: p.Partition, Bytes: p.Size, Lag: p.OffsetLag, Future: p.IsFuture})
		}
		slices.SortFunc(topic.Parts, func(x, y PartitionSize) int { return cmp.Compare(x.Partition, y.Partition) })
		out.Bytes += topic.Bytes
		out.Partitions += len(topic.Parts)
		if len(topic.Parts) > 0 {
			out.Topics = append(out.Topics, topic)
		}
	}
	slices.SortFunc(out.Topics, func(x, y TopicDir) int {
		return cmp.Or(cmp.Compare(y.Bytes, x.Bytes), cmp.Compare(x.Topic, y.Topic))
	})
	return out
}

// replicaSizes are the sizes of the replicas of partitions, in bytes, by broker. A replica that is being moved is left out.
type replicaSizes map[TopicPartition]map[int32]int64

// sizesOf asks for the sizes of the topics' replicas. What a broker does not tell is missing: who may see a topic may not be allowed to
// see directories, and topic describe has more to show.
func sizesOf(ctx context.Context, c *Client, topics []string) replicaSizes {
	if !c.MayOnCluster(ctx, protocol.ACLDescribe) {
		return nil
	}
	described, _ := describeLogDirs(ctx, c, topics)
	return sizesIn(described)
}

func sizesIn(described kadm.DescribedAllLogDirs) replicaSizes {
	out := replicaSizes{}
	for _, dirs := range described {
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			if p.IsFuture {
				return
			}
			tp := TopicPartition{p.Topic, p.Partition}
			if out[tp] == nil {
				out[tp] = map[int32]int64{}
			}
			out[tp][p.Broker] = p.Size
		})
	}
	return out
}

// of is the size of one replica; -1 if nobody told.
func (s replicaSizes) of(topic string, partition, broker int32) int64 {
	if n, ok := s[TopicPartition{topic, partition}][broker]; ok {
		return n
	}
	return -1
}

// all is the size of all replicas of a partition.
func (s replicaSizes) all(topic string, partition int32) (sum int64) {
	for _, n := range s[TopicPartition{topic, partition}] {
		sum += n
	}
	return sum
}
