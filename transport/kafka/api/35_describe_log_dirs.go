package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// DescribeLogDirs: v1-5. What this broker keeps where, and how much room there is (KIP-113).
//
// Behaviour:
//   - No topics means all. A partition that is not here is left out, as in Kafka.
//   - A replica that moves to another directory is there, too, as a future one; its lag counts from the first segment that it lacks anything of.
//   - Strays, which are directories whose topic the metadata does not know, are no partitions and stand under no topic, as in Kafka, which
//     does not tell of them at all. Here a request with an empty list of topics, which asks for directories alone, is told of them in a
//     tagged field (from v2) that Kafka's clients skip: see Strays.
//
// Version history:
//   - v2: flexible; v3: an error of the whole request; v4: total and usable bytes (KIP-827); v5: cordoned directories (KIP-1066)
//
// Skipped: the lag of replicas that do not move, cordoning one directory of several.
//
// Source: ReplicaManager.describeLogDirs.

func handleDescribeLogDirs(c *Call) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	if !c.read(req) {
		return
	}
	wanted := c.wantedPartitions(req)
	out, cordoned := kmsg.NewPtrDescribeLogDirsResponse(), c.Conn.Images.Load().Cordoned(c.Conn.NodeID)
	if denied := c.deniedCluster(protocol.ACLDescribe); denied.Failed() {
		out.ErrorCode = c.failed(denied.Code)
		c.reply(out)
		return
	}
	for i := range c.Conn.LogDirs {
		dir := &c.Conn.LogDirs[i]
		row := kmsg.NewDescribeLogDirsResponseDir()
		row.Dir, row.IsCordoned = dir.Path, cordoned
		var err error
		if row.UsableBytes, row.TotalBytes, err = dir.Space(); err != nil {
			c.Conn.Log.Error("cannot inspect log directory", "dir", dir.Path, "error", err)
			row.ErrorCode, row.UsableBytes, row.TotalBytes = c.failed(protocol.KafkaStorageError), -1, -1
		}
		row.Topics = c.logsIn(i, wanted)
		if req.Topics != nil && len(req.Topics) == 0 {
			c.addStrays(&row)
		}
		out.Dirs = append(out.Dirs, row)
	}
	c.reply(out)
}

// wantedPartitions is the set a request names by topic name; nil means all.
func (c *Call) wantedPartitions(req *kmsg.DescribeLogDirsRequest) map[protocol.TopicPartition]bool {
	if req.Topics == nil {
		return nil
	}
	wanted := map[protocol.TopicPartition]bool{}
	img := c.Conn.Images.Load()
	for _, t := range req.Topics {
		topic, ok := img.Topic(t.Topic)
		if !ok {
			continue
		}
		for _, p := range t.Partitions {
			wanted[protocol.TopicPartition{Topic: topic.ID, Partition: p}] = true
		}
	}
	return wanted
}

// logsIn lists the logs in the directory with this index.
func (c *Call) logsIn(dir int, wanted map[protocol.TopicPartition]bool) (out []kmsg.DescribeLogDirsResponseDirTopic) {
	var last protocol.TopicID
	c.Conn.Table.Each(func(h *partition.Handle) bool {
		view := h.View()
		if wanted != nil && !wanted[h.Partition] || view.Log == nil {
			return true
		}
		row := kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: h.Partition.Partition, Size: view.Size()}
		if f := h.Future(); f != nil && f.Dir == c.Conn.LogDirs[dir].Path {
			row.Size, row.OffsetLag, row.IsFuture = f.Size, f.Lag, true
		} else if c.Conn.dirOf(h) != dir {
			return true
		}
		if len(out) == 0 || last != h.Partition.Topic {
			last = h.Partition.Topic
			out = append(out, kmsg.DescribeLogDirsResponseDirTopic{Topic: h.TopicName})
		}
		t := &out[len(out)-1]
		t.Partitions = append(t.Partitions, row)
		return true
	})
	return out
}

// straysTag is the number of the tagged field, far from those that Kafka gives out one after another.
const straysTag = tagged.StraysTag

// addStrays puts the strays of a log directory into its row, if there are any: a compact array of structures of the topic's id, its name by
// partition.metadata (empty if unknown), the partition as int32, the bytes as int64, and tagged fields.
func (c *Call) addStrays(row *kmsg.DescribeLogDirsResponseDir) {
	img := c.Conn.Images.Load()
	var here []partition.Stray
	for _, s := range c.Conn.Table.Strays() {
		if _, known := img.TopicByID(s.Partition.Topic); !known && s.Dir == row.Dir {
			here = append(here, s)
		}
	}
	if len(here) == 0 {
		return
	}
	w := wire.Writer{Flexible: true}
	w.Array(len(here))
	for _, s := range here {
		w.UUID(s.Partition.Topic)
		w.String(s.TopicName)
		w.Int32(s.Partition.Partition)
		w.Int64(s.Bytes)
		w.NoTags()
	}
	row.UnknownTags.Set(straysTag, w.Buf)
}

// Strays reads what a broker tells of strays in a log directory; none if it is another Kafka.
func Strays(row *kmsg.DescribeLogDirsResponseDir) (out []partition.Stray, err error) {
	return tagged.Strays(row)
}
