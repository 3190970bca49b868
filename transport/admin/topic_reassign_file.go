package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ReplicaTarget is where the replicas of one partition shall be.
type ReplicaTarget struct {
	Replicas []int32  `json:"replicas"` // the preferred leader first
	LogDirs  []string `json:"log_dirs"` // empty, or a path or "any" for each replica
}

// Reassignment is the content of a file for kafka-reassign-partitions.
type Reassignment map[TopicPartition]ReplicaTarget

// ParseReassignment reads Kafka's reassignment JSON. The name appears in errors only.
func ParseReassignment(name string, data []byte) (Reassignment, error) {
	raw, err := textfile.JSON("", data)
	out := Reassignment{}
	if err == nil {
		err = out.parse(raw)
	}
	if err != nil {
		const example = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}`
		return nil, problem.Usage(example, "%s: %v", name, err)
	}
	return out, nil
}

func (r Reassignment) parse(raw []byte) error {
	file := struct {
		Version    int               `json:"version"`
		Partitions []json.RawMessage `json:"partitions"`
	}{Version: 1}
	switch err := json.Unmarshal(raw, &file); {
	case err != nil:
		return explainJSON(err)
	case file.Version != 1:
		return fmt.Errorf("version %d is not supported", file.Version)
	case len(file.Partitions) == 0:
		return errors.New(`"partitions" is missing or empty`)
	}
	for i, raw := range file.Partitions {
		entry := struct {
			Topic     string   `json:"topic"`
			Partition int32    `json:"partition"`
			Replicas  []*int32 `json:"replicas"` // null would otherwise be broker 0
			LogDirs   []string `json:"log_dirs"`
		}{Partition: -1}
		in := json.NewDecoder(bytes.NewReader(raw))
		in.DisallowUnknownFields()
		if err := in.Decode(&entry); err != nil {
			return fmt.Errorf("entry %d: %w", i+1, explainJSON(err))
		}
		if entry.Topic == "" || entry.Partition < 0 || slices.Contains(entry.Replicas, nil) {
			return fmt.Errorf("entry %d needs a topic, a partition and broker IDs", i+1)
		}
		at, target := TopicPartition{entry.Topic, entry.Partition}, ReplicaTarget{LogDirs: entry.LogDirs}
		if _, twice := r[at]; twice {
			return fmt.Errorf("entry %d: %s:%d is listed twice", i+1, at.Topic, at.Partition)
		}
		for _, id := range entry.Replicas {
			target.Replicas = append(target.Replicas, *id)
		}
		r[at] = target
	}
	return nil
}

// Topics returns the sorted names of the topics in r.
func (r Reassignment) Topics() (names []string) {
	for at := range r {
		names = append(names, at.Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Select returns the moves of the partitions in r.
func (r Reassignment) Select(moves Moves) Moves {
	return slices.DeleteFunc(slices.Clone(moves), func(m Move) bool {
		_, listed := r[TopicPartition{m.Topic, m.Partition}]
		return !listed
	})
}

// PlanReassignment validates all of r and returns its moves for Reassign, which pin their partitions. A log directory
// is refused unless the replica is already in it.
func (c *Client) PlanReassignment(ctx context.Context, r Reassignment) (Moves, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	l, err := readLayout(ctx, c, r.Topics())
	if err != nil {
		return nil, err
	}
	cluster, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	target, names, dirs := l.placement(), l.names(), map[int32]kadm.DescribedLogDirs{}
	order := func(a, b TopicPartition) int { return ComparePartitions(a.Topic, a.Partition, b.Topic, b.Partition) }
	for _, at := range slices.SortedFunc(maps.Keys(r), order) {
		now, exists := l.Parts[at]
		if !exists {
			return nil, noPartition(at.Topic, at.Partition)
		}
		if err := r[at].check(now, cluster); err != nil {
			return nil, problem.Usage("", "%s:%d: %v", at.Topic, at.Partition, err)
		}
		if err := c.checkLogDirs(ctx, at, r[at], dirs); err != nil {
			return nil, err
		}
		i, _ := slices.BinarySearch(names, at.Topic)
		target[i].Replicas[at.Partition] = convertNodes[protocol.NodeID](r[at].Replicas)
	}
	planned, err := r.Select(l.movesTo(ctx, c, target)).feasible(l, cluster.RemovedNodes(l))
	if err == nil {
		planned, err = readDisks(ctx, c, cluster, l).fitting(planned)
	}
	if err != nil {
		return nil, err
	}
	for i := range planned {
		planned[i].pinning = protocol.Pin
	}
	return planned, nil
}

func (t ReplicaTarget) check(now Placement, cluster Cluster) error {
	if len(t.Replicas) == 0 {
		return errors.New("no replicas")
	}
	if len(t.LogDirs) > 0 && len(t.LogDirs) != len(t.Replicas) {
		return errors.New("log_dirs and replicas differ in length")
	}
	for i, id := range t.Replicas {
		if slices.Contains(t.Replicas[:i], id) {
			return fmt.Errorf("broker %d is listed twice", id)
		}
		known := slices.ContainsFunc(cluster.Nodes, func(n Node) bool { return n.ID == id })
		if !known && !slices.Contains(now.Replicas, id) {
			return fmt.Errorf("the cluster has no broker %d", id)
		}
	}
	return nil
}

// checkLogDirs caches each broker's directories in dirs.
func (c *Client) checkLogDirs(
	ctx context.Context, at TopicPartition, t ReplicaTarget, dirs map[int32]kadm.DescribedLogDirs,
) (err error) {
	for i, dir := range t.LogDirs {
		if dir == "any" {
			continue
		}
		id := t.Replicas[i]
		if dirs[id] == nil {
			dirs[id], err = c.Admin.DescribeBrokerLogDirs(ctx, id, nil)
			if err != nil {
				return err
			}
		}
		if _, there := dirs[id].Lookup(dir, at.Topic, at.Partition); !there {
			return problem.Usage(`write "any", then run 'troupe cluster move-logs'`,
				"%s:%d: log_dirs cannot move the replica on broker %d to %s", at.Topic, at.Partition, id, dir)
		}
	}
	return nil
}
