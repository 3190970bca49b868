package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// createOnSource creates a topic with those of the target's settings that the source has.
func (r *rollback) createOnSource(ctx context.Context, p *pair, validateOnly bool) error {
	if err := r.target.describe(ctx, map[string]*topic{p.name: p.target}); err != nil || p.target.err != nil {
		return cmp.Or(err, p.target.err)
	}
	d := &draft{name: p.name, partitions: len(p.target.leaders)}
	d.replicas = int16(min(p.target.replicas, len(r.view.source.brokers)))
	err := r.source.create(ctx, []*draft{d}, true)
	if err == nil && d.err == nil {
		fresh := &pair{name: p.name, source: &topic{settings: d.result}, target: p.target}
		d.settings, err = r.settingsForRecords(ctx, fresh)
		if err == nil {
			err = r.source.create(ctx, []*draft{d}, validateOnly)
		}
		if err == nil && validateOnly {
			err = r.checkLimits(ctx, fresh, "target")
		}
	}
	if err = cmp.Or(err, r.source.wrap("creating topic "+p.name, d.err)); err != nil || validateOnly {
		return err
	}
	created, err := r.source.await(ctx, map[string]int{p.name: d.partitions})
	p.source = created[p.name]
	return err
}

// settingsForRecords omits from sourceSettings what could refuse the returning records, which can be older than that.
// Compaction waits only if it must, because retention applies until then.
func (r *rollback) settingsForRecords(ctx context.Context, p *pair) (map[string]*string, error) {
	changes := r.sourceSettings(p).changes
	for _, key := range recordLimits {
		has, _ := strconv.ParseInt(p.source.settings.value(key), 10, 64) // brokers validate both
		if want, _ := strconv.ParseInt(text(changes[key]), 10, 64); want < has {
			delete(changes, key)
		}
	}
	if r.exact || p.source.compacts() || !p.target.compacts() {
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
	for at, b := range r.target.bounds(ctx, []*topic{p.target}) {
		if b.err != nil {
			return b.err
		}
		c := log{r.target, p.target, at.Partition}.readCommitted(max(b.start, p.transfer.end(at.Partition)), b.stable)
		if err := c.each(ctx, func(one record.Record) error {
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
	for name, err := range r.source.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false) {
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
		if err := r.source.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, all, false)[p.name]; err != nil {
			return err
		}
	}
	if want := len(p.target.leaders); len(p.source.leaders) < want {
		return r.source.grow(ctx, p.source, want)
	}
	return nil
}

// expired reports records from before the cutover that only the target still has. They do not return, which is a loss
// if the target's retention was changed to keep them.
func (r *rollback) expired(n *lane, common int64) Items {
	end := min(n.source.start, common)
	if n.to.topic == nil || end <= n.target.start {
		return nil
	}
	state, changes := LeftOut, r.sourceSettings(n.pair).changes
	if n.pair.phase() != RollingBack &&
		slices.ContainsFunc(sortedKeys(changes), decidesRetention) {
		state = Failed
	}
	return Items{n.item(state, "the source has deleted offsets %d to %d, which the target keeps but cannot return",
		n.target.start, end-1)}
}
