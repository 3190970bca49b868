package mirror

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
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
	if err := ensure(ctx, p.target, f.policy.Checkpoints(f.source), config, "checkpoints.topic.replication.factor"); err != nil {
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
		return kind != "consumer" && kind != "streams" && kind != "" || !f.groups.takes(g)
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

// watchGroups looks for new groups, and synchronizes their offsets. A task could not follow the deletion of a group.
func (l Login) watchGroups(ctx context.Context, config connect.Config, changed func()) error {
	if !config.Bool("enabled") || every(config, "emit.checkpoints") == 0 {
		return nil
	}
	s, err := l.session(ctx, config)
	if err != nil {
		return err
	}
	defer s.close()
	var before []string
	known := false
	return repeat(ctx, []chore{{every(config, "refresh.groups"), func(ctx context.Context) error {
		now, err := s.readers(ctx, s.clusters.source)
		if err != nil {
			return err
		}
		if !known || !slices.Equal(before, now) { // as for topics
			changed()
		}
		before, known = now, true
		return nil
	}}, {every(config, "sync.group.offsets"), s.chore(link.Groups)}})
}

// checkpointTask writes the checkpoints of some groups.
type checkpointTask struct {
	login    Login
	task     connect.SourceTask
	*session           // nil until the first Poll
	emit     time.Time // when checkpoints are written next
}

func (t *checkpointTask) Start(_ context.Context, task connect.SourceTask) error {
	t.task = task
	return nil
}

func (t *checkpointTask) Stop() { t.close() }

func (t *checkpointTask) Poll(ctx context.Context) (_ []connect.Record, err error) {
	if pause(ctx, time.Until(t.emit)); ctx.Err() != nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	if t.session == nil {
		if t.session, err = t.login.session(ctx, t.task.Config); err != nil {
			return nil, err
		}
		t.offsets.log = t.task.Log
	}
	if err := t.checkSource(ctx); err != nil {
		return nil, err
	}
	if err := t.offsets.catchUp(ctx); err != nil {
		return nil, err
	}
	now := time.Now()
	t.emit = now.Add(every(t.config, "emit.checkpoints"))
	return t.checkpoint(ctx, now), nil
}

// checkpoint asks the source how far groups are.
func (t *checkpointTask) checkpoint(ctx context.Context, now time.Time) (out []connect.Record) {
	mine := t.config.List(assignedGroups)
	offsets := t.clusters.source.FetchManyOffsets(ctx, mine...)
	for _, group := range mine {
		if err := offsets[group].Err; err != nil {
			t.task.Log.Warn("cannot fetch group offsets", "group", group, "cluster", t.source, "error", err)
			continue
		}
		for _, c := range t.offsets.checkpoints(t.flow, group, offsets[group].Fetched) {
			key, value := c.record()
			out = append(out, connect.Record{
				Topic: t.policy.Checkpoints(t.source), Key: bytes(key), Value: bytes(value), Timestamp: now.UnixMilli(),
				SourcePartition: connect.Position{"group": group, keyTopic: c.Partition.Topic, keyPartition: c.Partition.Partition}, SourceOffset: connect.Position{keyOffset: 0},
			})
		}
	}
	return out
}
