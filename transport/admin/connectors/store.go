package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

// storeSizeMax bounds the memory for one store that a server reads, in bytes, with entryOverhead for each key.
const storeSizeMax, entryOverhead = 128 << 20, 64

// ReadStore returns the last committed value of each key in a worker's config, status or offset topic. A missing topic
// is empty.
func ReadStore(ctx context.Context, c *kgo.Client, topic string) (map[string][]byte, error) {
	return readStore(ctx, c, topic, math.MaxInt)
}

func readStore(ctx context.Context, c *kgo.Client, topic string, sizeMax int) (map[string][]byte, error) {
	ends, err := kadm.NewClient(c).ListCommittedOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	from, left := map[int32]kgo.Offset{}, map[int32]int64{}
	for _, o := range ends[topic] {
		if o.Err != nil && !errors.Is(o.Err, kerr.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("reading topic %s: %w", topic, o.Err)
		}
		if o.Err == nil && o.Offset > 0 {
			from[o.Partition], left[o.Partition] = kgo.NewOffset().AtStart(), o.Offset
		}
	}
	out := map[string][]byte{}
	if len(left) == 0 {
		return out, nil
	}
	cl, err := kgo.NewClient(append(c.Opts(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	for size := 0; len(left) > 0; {
		if size > sizeMax {
			return nil, fmt.Errorf("topic %s holds more than %d MiB of distinct keys", topic, sizeMax>>20)
		}
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading topic %s: %w", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				old, known := out[string(r.Key)]
				size += len(r.Value) - len(old)
				if !known {
					size += len(r.Key) + entryOverhead
				}
				out[string(r.Key)] = bytes.Clone(r.Value)
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	return out, nil
}

// Activity is the last reported state of a connector or a task.
type Activity struct {
	Name  string `json:"name"`
	State string `json:"state" doc:"RUNNING, PAUSED, STOPPED, FAILED, UNASSIGNED or RESTARTING"`
	Error string `json:"error,omitempty"`
}

// Activities finds a mirror's connector and its tasks in the contents of a status topic.
func Activities(statuses map[string][]byte, connector string) (out []Activity) {
	for _, kind := range []string{"status-connector-", "status-task-"} {
		for key, value := range statuses {
			var status struct{ State, Trace string }
			name, ok := strings.CutPrefix(key, kind)
			if ok && strings.HasPrefix(name+"-", connector+"-") && json.Unmarshal(value, &status) == nil &&
				status.State != "" && status.State != string(worker.StateDestroyed) {
				out = append(out, Activity{name, status.State, status.Trace})
			}
		}
	}
	return out
}

// SetState writes a connector's target state to a config topic.
func SetState(ctx context.Context, c *kgo.Client, topic, connector string, to worker.State) error {
	key, value := worker.Wish(connector, to)
	return batches.ProduceSync(ctx, c, &kgo.Record{Topic: topic, Key: key, Value: value})
}
