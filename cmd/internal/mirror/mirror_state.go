package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	connectcmd "github.com/troupe-broker/troupe/cmd/internal/connect"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// station is the target of a flow, whose topics tell of the mirror: also while no worker runs, and of one of MirrorMaker's.
type station struct {
	mirror.Flow
	*kgo.Client
	login mirror.Login
}

func stationCommand(a *shell.App, f mirror.Flow) (*station, error) {
	f, err := resolved(f)
	if err != nil {
		return nil, err
	}
	opts, err := a.Login(f.Worker)
	if err != nil {
		return nil, err
	}
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.Worker.List("bootstrap.servers")...), kgo.RetryTimeout(a.Timeout), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	return &station{f, cl, a.Login}, err
}

// progress is how far the flow is.
func (s *station) progress(ctx context.Context) (*mirror.Progress, error) {
	offsets, err := s.offsets(ctx)
	if err != nil {
		return nil, err
	}
	merged := connect.Config{}
	for _, c := range s.Connectors {
		maps.Copy(merged, c)
	}
	return s.login.Progress(ctx, merged, offsets)
}

// offsets are how far the source connector is, from the topic that Kafka Connect keeps them in. Source: KafkaOffsetBackingStore.
func (s *station) offsets(ctx context.Context) (out []connect.SourceOffset, err error) {
	all, err := s.latest(ctx, s.Worker["offset.storage.topic"])
	for key, value := range all {
		var whose string
		var o connect.SourceOffset
		if connectcmd.Unmarshal([]byte(key), &[]any{&whose, &o.Partition}) == nil && whose == s.Connectors[0]["name"] && value != nil && connectcmd.Unmarshal(value, &o.Offset) == nil {
			out = append(out, o)
		}
	}
	return out, err
}

// latest is what a compacted topic has of each key, as far as it is committed; nothing if it is not there.
func (s *station) latest(ctx context.Context, topic string) (map[string][]byte, error) {
	ends, err := kadm.NewClient(s.Client).ListCommittedOffsets(ctx, topic)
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
	cl, err := kgo.NewClient(append(s.Opts(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	for len(left) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading topic %s: %w", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				out[string(r.Key)] = r.Value
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	return out, nil
}

// activity is what a connector or a task of the flow last said of itself.
type activity struct {
	Name  string `json:"name"`
	State string `json:"state" doc:"RUNNING, PAUSED, STOPPED, FAILED, UNASSIGNED or RESTARTING"`
	Error string `json:"error,omitempty"`
}

// activities are those of the flow's connectors and tasks, from the topic that Kafka Connect keeps them in. Source: KafkaStatusBackingStore.
func (s *station) activities(ctx context.Context) (out []activity, err error) {
	all, err := s.latest(ctx, s.Worker["status.storage.topic"])
	for _, c := range s.Connectors {
		for _, kind := range []string{"status-connector-", "status-task-"} {
			for key, value := range all {
				said := struct{ State, Trace string }{}
				name, ok := strings.CutPrefix(key, kind)
				if !ok || name != c["name"] && !strings.HasPrefix(name, c["name"]+"-") || json.Unmarshal(value, &said) != nil || said.State == "" || said.State == string(worker.StateDestroyed) {
					continue
				}
				out = append(out, activity{name, said.State, said.Trace})
			}
		}
	}
	return out, err
}

// wanted is what the flow is to do, whether a process runs it or not; "" if none ever did.
func (s *station) wanted(ctx context.Context) (worker.State, error) {
	all, err := s.latest(ctx, s.Worker["config.storage.topic"])
	return worker.Wished(s.Connectors[0]["name"], all), err
}

// turn has whoever runs the flow, now or later, run, pause or stop it, as PUT /connectors/NAME/stop and its like do, and waits until that is done. Source: KIP-875.
func (s *station) turn(ctx context.Context, to worker.State) error {
	adm, topic := kadm.NewClient(s.Client), s.Worker["config.storage.topic"]
	if there, err := adm.ListTopics(ctx, topic); err != nil || !there.Has(topic) {
		return err // it never ran
	}
	for _, c := range s.Connectors {
		wish := &kgo.Record{Topic: topic}
		wish.Key, wish.Value = worker.Wish(c["name"], to)
		if err := s.ProduceSync(ctx, wish).FirstErr(); err != nil {
			return fmt.Errorf("setting the mirror's state to %s: %w", to, err)
		}
	}
	for {
		groups, err := adm.DescribeGroups(ctx, s.Worker["group.id"])
		if g := groups[s.Worker["group.id"]]; err == nil && (g.Err == nil || errors.Is(g.Err, kerr.GroupIDNotFound)) && len(g.Members) == 0 {
			return nil // nobody is there to run it
		}
		runs, err := s.activities(ctx)
		if err != nil {
			return err
		}
		busy := ""
		for _, r := range runs {
			if r.State != string(to) && r.State != string(worker.StateUnassigned) && r.State != string(worker.StateFailed) {
				busy = r.Name + " is " + r.State
			}
		}
		if busy == "" {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the mirror is not yet %s: %s", to, busy)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
