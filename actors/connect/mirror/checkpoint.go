package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// checkpointTasks shares the groups that read what is copied.
func (l Login) checkpointTasks(ctx context.Context, config connect.Config, limit int) ([]connect.Config, error) {
	if !config.Bool("enabled") || every(config, "emit.checkpoints") == 0 {
		return nil, nil
	}
	if !config.Bool("emit.offset-syncs.enabled") && !config.Bool(keepOffsets) {
		return nil, errors.New("emit.offset-syncs.enabled=false, but group offsets cannot be translated without offset syncs: set it to true, or emit.checkpoints.enabled to false")
	}
	f, p, err := l.both(config)
	if err != nil {
		return nil, err
	}
	defer p.close()
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if err := ensure(ctx, p.target, f.policy.Checkpoints(f.source), config.Int("checkpoints.topic.replication.factor")); err != nil {
		return nil, f.away(atTarget, "preparing checkpoints", err)
	}
	groups, err := f.readers(ctx, p.source)
	shares := make([][]string, min(limit, len(groups)))
	for i, g := range groups {
		shares[i%len(shares)] = append(shares[i%len(shares)], g)
	}
	var tasks []connect.Config
	for _, share := range shares {
		tasks = append(tasks, with(config, assignedGroups, share))
	}
	return tasks, err
}

// readers are the groups of the source that have offsets for a topic that is copied, sorted; they come with the error of one that does not answer.
// Source: MirrorCheckpointConnector.findConsumerGroups.
func (f *flow) readers(ctx context.Context, source cluster) ([]string, error) {
	names, offsets, err := f.readersAndOffsets(ctx, source)
	for _, g := range slices.Sorted(maps.Keys(offsets)) {
		if err := offsets[g].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return names, f.away(atSource, "fetching offsets of group "+g, err)
		}
	}
	return names, err
}

// readersAndOffsets also has the answers about all groups that were asked for, with the errors of those that may be readers, too.
func (f *flow) readersAndOffsets(ctx context.Context, source cluster) ([]string, kadm.FetchOffsetsResponses, error) {
	listed, err := source.ListGroups(ctx)
	if err != nil {
		return nil, nil, f.away(atSource, "listing groups", err)
	}
	names := slices.DeleteFunc(listed.Groups(), func(g string) bool {
		kind := listed[g].ProtocolType
		return kind != "consumer" && kind != "" || !f.groups.takes(g)
	})
	if len(names) == 0 {
		return nil, nil, nil
	}
	offsets := source.FetchManyOffsets(ctx, names...)
	names = slices.DeleteFunc(names, func(g string) bool {
		return !slices.ContainsFunc(slices.Collect(maps.Keys(offsets[g].Fetched)), f.topics.takes)
	})
	slices.Sort(names)
	return names, offsets, nil
}

// watchGroups looks for new groups.
func (l Login) watchGroups(ctx context.Context, config connect.Config, changed func()) error {
	if !config.Bool("enabled") {
		return nil
	}
	f, p, err := l.both(config)
	if err != nil {
		return err
	}
	defer p.close()
	var before []string
	known := false
	return repeat(ctx, []chore{{every(config, "refresh.groups"), func(ctx context.Context) error {
		now, err := f.readers(ctx, p.source)
		if err != nil {
			return err
		}
		if !known || !slices.Equal(before, now) { // as for topics
			changed()
		}
		before, known = now, true
		return nil
	}}})
}

// checkpointTask follows some groups.
type checkpointTask struct {
	login Login
	*flow
	log      *slog.Logger
	mine     []string
	clusters pair
	syncs    *kgo.Client // reads offset syncs; nil: to be opened
	from     int64       // where it goes on
	followed

	emit, commit time.Time // when checkpoints are written next, and offsets to the target
}

func (t *checkpointTask) Start(_ context.Context, task connect.SourceTask) (err error) {
	t.log, t.mine = task.Log, task.Config.List(assignedGroups)
	t.flow, t.clusters, err = t.login.both(task.Config)
	return err
}

func (t *checkpointTask) Stop() {
	if t.syncs != nil {
		t.syncs.Close()
	}
	if t.clusters.target.raw != nil {
		t.clusters.close()
	}
}

func (t *checkpointTask) Poll(ctx context.Context) ([]connect.Record, error) {
	sync := every(t.config, "sync.group.offsets")
	next := t.emit
	if sync > 0 && t.commit.Before(next) {
		next = t.commit
	}
	if pause(ctx, time.Until(next)); ctx.Err() != nil {
		return nil, nil
	}
	bounded, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if err := t.catchUp(bounded); err != nil {
		return nil, err
	}
	now := time.Now()
	var records []connect.Record
	if !now.Before(t.emit) {
		records = t.checkpoint(bounded, now)
		t.emit = now.Add(every(t.config, "emit.checkpoints"))
	}
	if sync > 0 && !now.Before(t.commit) {
		t.commit = now.Add(sync)
		if err := t.carry(bounded); err != nil {
			t.log.Warn("group offsets are not synced to the target yet", "error", err) // the checkpoints are worth writing all the same
		}
	}
	return records, nil
}

// catchUp reads the checkpoints that were written before, once, and the offset syncs up to now.
func (t *checkpointTask) catchUp(ctx context.Context) error {
	if t.last == nil {
		if err := t.remember(ctx); err != nil {
			return err
		}
	}
	if t.keeps() {
		return nil
	}
	if t.syncs == nil {
		syncs, err := t.open(t.syncsAt(), "consumer", fromStart(t.syncsTopic())...)
		if err != nil {
			return err
		}
		t.syncs = syncs
	}
	var err error
	t.from, err = read(ctx, t.syncs, t.syncsTopic(), t.from, func(r *kgo.Record) {
		if s, err := readOffsetSync(r.Key, r.Value); err != nil {
			t.log.Warn("skipped an invalid record", "topic", r.Topic, "offset", r.Offset, "error", err)
		} else {
			t.followed.sync(s)
		}
	})
	if err != nil {
		return t.away(t.syncsAt(), "reading offset syncs", err)
	}
	t.revise(t.flow)
	return nil
}

func fromStart(topic string) []kgo.Opt {
	return []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}), kgo.KeepControlRecords()}
}

func (t *checkpointTask) remember(ctx context.Context) error {
	t.followed = followed{map[connect.Partition]history{}, map[string]map[connect.Partition]Checkpoint{}}
	topic := t.policy.Checkpoints(t.source)
	cl, err := t.open(atTarget, "consumer", fromStart(topic)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	_, err = read(ctx, cl, topic, 0, func(r *kgo.Record) {
		if c, err := readCheckpoint(r.Key, r.Value); err != nil {
			t.log.Warn("skipped an invalid record", "topic", r.Topic, "offset", r.Offset, "error", err)
		} else if slices.Contains(t.mine, c.Group) {
			t.note(c)
		}
	})
	if err != nil {
		return t.away(atTarget, "reading checkpoints", err)
	}
	return nil
}

// checkpoint asks the source how far groups are.
func (t *checkpointTask) checkpoint(ctx context.Context, now time.Time) (out []connect.Record) {
	offsets := t.clusters.source.FetchManyOffsets(ctx, t.mine...)
	for _, group := range t.mine {
		if err := offsets[group].Err; err != nil {
			t.log.Warn("cannot fetch group offsets", "group", group, "cluster", t.source, "error", err)
			continue
		}
		for _, c := range t.checkpoints(t.flow, group, offsets[group].Fetched) {
			key, value := c.record()
			out = append(out, connect.Record{
				Topic: t.policy.Checkpoints(t.source), Key: bytes(key), Value: bytes(value), Timestamp: now.UnixMilli(),
				SourcePartition: connect.Position{"group": group, keyTopic: c.Partition.Topic, keyPartition: c.Partition.Partition}, SourceOffset: connect.Position{keyOffset: 0},
			})
		}
	}
	return out
}

// carry gives groups that have no members at the target the offsets of their checkpoints. A group that gets members meanwhile refuses them.
func (t *checkpointTask) carry(ctx context.Context) error {
	target := t.clusters.target
	states, err := target.ListGroups(ctx)
	if err != nil {
		return t.away(atTarget, "listing groups", err)
	}
	idle := slices.DeleteFunc(slices.Clone(t.mine), func(g string) bool {
		there, exists := states[g]
		return len(t.last[g]) == 0 || exists && there.State != "Empty" && there.State != "Dead"
	})
	names := kadm.TopicsSet{}
	for _, g := range idle {
		for p := range t.last[g] {
			names.Add(p.Topic, p.Partition)
		}
	}
	if len(names) == 0 {
		return nil
	}
	ends, err := target.ListEndOffsets(ctx, names.Topics()...)
	if err != nil {
		return t.away(atTarget, "listing end offsets", err)
	}
	has := target.FetchManyOffsets(ctx, idle...)
	for _, g := range idle {
		if bad := has[g].Err; bad != nil && !errors.Is(bad, kerr.GroupIDNotFound) {
			err = fmt.Errorf("group %s in cluster %s: %w", g, t.target, bad)
		} else if offsets := t.advance(g, has[g].Fetched, ends); len(offsets) > 0 {
			if bad = target.CommitAllOffsets(ctx, g, offsets); bad != nil {
				err = fmt.Errorf("group %s in cluster %s: %w", g, t.target, bad)
			}
		}
	}
	return err
}
