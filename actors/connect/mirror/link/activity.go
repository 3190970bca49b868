package link

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// activity is what applications change on a cluster. Two equal ones, some time apart, show that they have stopped.
type activity struct {
	time   time.Time
	ends   map[Partition]bounds
	groups map[string]*group // those that move
	busy   Items             // open transactions, members, errors
	others Items             // the members of all other groups, such as Connect workers
}

// activity observes topics, the groups that read them, and the named groups. An application has one address, so a group
// moves with its positions in all topics.
func (c *cluster) activity(ctx context.Context, topics []*topic, named []string, wanted func(string) bool,
) (a activity, err error) {
	a.time, a.ends = time.Now(), c.bounds(ctx, topics)
	for p, b := range a.ends {
		if i := item(KindRecords, p.Topic); b.err != nil {
			a.busy = append(a.busy, i.orFailed(fmt.Errorf("partition %d: %w", p.Partition, b.err)))
		} else if b.stable < b.end {
			a.busy = append(a.busy, i.with(Pending, "partition %d: a transaction is open on the %s since offset %d",
				p.Partition, c.name, b.stable))
		}
	}
	a.groups, err = c.groups(ctx, nil, wanted)
	if err != nil {
		return a, err
	}
	var idle []string
	for name, g := range a.groups {
		moves := slices.Contains(named, name) || slices.ContainsFunc(sortedKeys(g.topics), func(topic string) bool {
			_, ok := a.ends[Partition{topic, 0}]
			return ok
		})
		switch {
		case g.err != nil:
			a.busy = append(a.busy, g.item().orFailed(g.err))
		case !moves && (!g.mayBeActive() || !wanted(name) || !c.assigned(ctx, g, a.ends)):
			delete(a.groups, name)
			if g.mayBeActive() && wanted(name) {
				a.others = append(a.others, g.members(c.name))
			}
		case g.mayBeActive():
			a.busy = append(a.busy, g.members(c.name))
		case g.share():
			a.busy = append(a.busy, c.redeliveries(ctx, g)...)
		default:
			idle = append(idle, name)
		}
	}
	a.busy = append(a.busy, c.pendingCommits(ctx, idle)...)
	return a, nil
}

func (g *group) members(side string) Item {
	if g.membership == membersUnknown {
		return item(KindMembers, g.name).with(Pending, "the group may have members on the %s: %v", side, g.membersErr)
	}
	return item(KindMembers, g.name).with(Pending, "the group has members on the %s; "+
		"Kafka Streams and static members stay until their sessions expire", side)
}

// pendingCommits reports groups with offsets in an open transaction.
func (c *cluster) pendingCommits(ctx context.Context, groups []string) (out Items) {
	for chunk := range slices.Chunk(groups, resourcesPerRequest) {
		for name, r := range c.admin.FetchManyOffsets(kadm.RequireStable(ctx), chunk...) {
			if errors.Is(errors.Join(r.Err, r.Fetched.Error()), kerr.UnstableOffsetCommit) {
				out = append(out, item(KindGroup, name).with(Pending,
					"it has offsets in an open transaction on the %s", c.name))
			} else if r.Err != nil && !errors.Is(r.Err, kerr.GroupIDNotFound) {
				out = append(out, item(KindGroup, name).orFailed(c.wrap("fetching its stable offsets", r.Err)))
			}
		}
	}
	return out
}

// redeliveries reports records that were acknowledged out of order. The Kafka API can set only a start offset.
func (c *cluster) redeliveries(ctx context.Context, g *group) (out Items) {
	committed := len(g.done) > 0 && c.readsCommitted(ctx, g.name)
	for p, done := range g.done {
		next := "let the group finish its backlog"
		if len(done.ranges) == 0 {
			next += ". Kafka reports an exact position only with CLUSTER_ACTION"
		}
		if n, err := done.records(ctx, committed); err != nil {
			out = append(out, g.item().orFailed(err))
		} else if n > 0 {
			out = append(out, g.item().with(Failed, "topic %s, partition %d: %d acknowledged records after offset %d "+
				"would be delivered again; %s", p.Topic, p.Partition, n, done.start, next))
		}
	}
	return out
}

// since returns what is busy now, and what has changed since an earlier observation.
func (a activity) since(before activity, side string) Items {
	out := a.busy
	for p, b := range a.ends {
		if was, ok := before.ends[p]; b.err == nil && (!ok || was.err != nil || was.end != b.end) {
			out = append(out, item(KindRecords, p.Topic).with(Pending, "producers still write to it on the %s", side))
		}
	}
	for name, g := range a.groups {
		if was := before.groups[name]; was == nil || !maps.EqualFunc(g.topics, was.topics, maps.Equal) {
			out = append(out, g.item().with(Pending, "it still commits offsets on the %s", side))
		}
	}
	return out
}
