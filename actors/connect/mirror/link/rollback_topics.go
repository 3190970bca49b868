package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/replay"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/topicconfig"
	"github.com/troupe-broker/troupe/actors/record"
)

// createOnSource creates a topic with those of the target's settings that the source has.
func (r *rollback) createOnSource(ctx context.Context, p *pair, validateOnly bool) error {
	topics := map[string]*clusterapi.Topic{p.name: p.target}
	if err := r.target.Describe(ctx, topics); err != nil || p.target.Err != nil {
		return cmp.Or(err, p.target.Err)
	}
	d := &clusterapi.Draft{Name: p.name, Partitions: len(p.target.Leaders)}
	d.Replicas = int16(min(p.target.Replicas, len(r.view.source.Brokers)))
	err := r.source.Create(ctx, []*clusterapi.Draft{d}, true)
	if err == nil && d.Err == nil {
		fresh := &pair{name: p.name, source: &clusterapi.Topic{Settings: d.Result}, target: p.target}
		d.Settings, err = r.settingsForRecords(ctx, fresh)
		if err == nil {
			err = r.source.Create(ctx, []*clusterapi.Draft{d}, validateOnly)
		}
		if err == nil && validateOnly {
			err = r.checkLimits(ctx, fresh, "target")
		}
	}
	if err = cmp.Or(err, r.source.Wrap("creating topic "+p.name, d.Err)); err != nil || validateOnly {
		return err
	}
	created, err := r.source.Await(ctx, map[string]int{p.name: d.Partitions})
	p.source = created[p.name]
	return err
}

// settingsForRecords omits from sourceSettings what could refuse the returning records, which can be older than that.
// Compaction waits only if it must, because retention applies until then.
func (r *rollback) settingsForRecords(ctx context.Context, p *pair) (map[string]*string, error) {
	changes := r.sourceSettings(p).changes
	for _, key := range topicconfig.RecordLimits {
		has, _ := strconv.ParseInt(p.source.Settings.Value(key), 10, 64) // brokers validate both
		if want, _ := strconv.ParseInt(clusterapi.Text(changes[key]), 10, 64); want < has {
			delete(changes, key)
		}
	}
	if r.exact || p.source.Compacts() || !p.target.Compacts() {
		return changes, nil
	}
	err := r.requireKeys(ctx, p)
	if errors.Is(err, errNoKey) {
		delete(changes, "cleanup.policy")
		err = nil
	}
	return changes, err
}

var errNoKey = errors.New("a record has no key")

// requireKeys reads the records since the cutover.
func (r *rollback) requireKeys(ctx context.Context, p *pair) error {
	for at, b := range r.target.Bounds(ctx, []*clusterapi.Topic{p.target}) {
		if b.Err != nil {
			return b.Err
		}
		log := clusterapi.Log{Cluster: r.target, Topic: p.target, Partition: at.Partition}
		c := log.ReadCommitted(max(b.Start, p.transfer.end(at.Partition)), b.Stable)
		if err := c.Each(ctx, func(one record.Record) error {
			if one.Key == nil {
				return errNoKey
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// returnLimits applies the settings that had to wait for the records.
func (r *rollback) returnLimits(ctx context.Context) (out Items, _ error) {
	r.require(ctx, stageFrozen, "changing settings on the source")
	changes := map[string]map[string]*string{}
	for _, p := range r.pairs {
		if p.source == nil {
			return nil, fmt.Errorf("topic %s was just deleted on the source; repeat the rollback", p.name)
		} else if some := r.sourceSettings(p).changes; len(some) > 0 && !p.transfer.Returned {
			changes[p.name] = some
		}
	}
	for name, err := range r.source.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false) {
		out = append(out, item(KindTopic, name).orFailed(err))
	}
	return out, nil
}

// prepareSource gives the source the target's topic and partitions, and the settings that the records need.
func (r *rollback) prepareSource(ctx context.Context, p *pair) error {
	if p.source == nil {
		// Before CreateTopics v5, the source reports which settings it has only once the topic exists.
		if err := r.createOnSource(ctx, p, false); err != nil {
			return err
		}
	}
	if changes, err := r.settingsForRecords(ctx, p); err != nil {
		return err
	} else if len(changes) > 0 {
		all := map[string]map[string]*string{p.name: changes}
		if err := r.source.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, all, false)[p.name]; err != nil {
			return err
		}
	}
	if want := len(p.target.Leaders); len(p.source.Leaders) < want {
		return r.source.Grow(ctx, p.source, want)
	}
	return nil
}

// expired reports records from before the cutover that only the target still has. They do not return, which is a loss
// if the target's retention was changed to keep them.
func (r *rollback) expired(n *lane, common int64) Items {
	end := min(n.Source.Start, common)
	if n.TargetLog.Topic == nil || end <= n.Target.Start {
		return nil
	}
	state, changes := LeftOut, r.sourceSettings(n.pair).changes
	if n.pair.phase() != RollingBack &&
		slices.ContainsFunc(collect.SortedKeys(changes), decidesRetention) {
		state = Failed
	}
	return Items{n.item(state, "the source has deleted offsets %d to %d, which the target keeps but cannot return",
		n.Target.Start, end-1)}
}

// checkLimits reads the records that have yet to return, so that the rollback does not stop halfway with the topic
// read-only. fix names the cluster on which the operator can raise a limit.
func (r *rollback) checkLimits(ctx context.Context, p *pair, fix string) error {
	if r.exact || p.transfer.Returned { // a mirror topic takes any batch
		return nil
	}
	l := topicconfig.LimitsOf(p.source.Settings, r.sourceSettings(p).changes)
	for at, b := range r.target.Bounds(ctx, []*clusterapi.Topic{p.target}) {
		if b.Err != nil {
			return b.Err
		}
		from := max(b.Start, p.transfer.end(at.Partition), r.withinLimits[at])
		var state replay.Progress
		if r.store.Get(partitionKey(keyRollback, at), &state) && state.SourceID == idText(p.source.ID) {
			from = max(from, state.From)
		}
		c := clusterapi.Log{Cluster: r.target, Topic: p.target, Partition: at.Partition}.ReadCommitted(from, b.Stable)
		for {
			batch, err := c.Next(ctx)
			if err != nil {
				return err
			} else if batch == nil {
				break
			}
			if err := l.Check(batch, &c.Decoder, max(from, c.Start), time.Now()); err != nil {
				return fmt.Errorf("topic %s, partition %d: %w; raise the topic's limit on the %s and repeat the "+
					"rollback", p.name, at.Partition, err, fix)
			}
		}
		r.withinLimits[at] = b.Stable
	}
	return nil
}
