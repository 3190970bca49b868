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

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// activity is what applications change on a cluster. Two equal ones, some time apart, show that they have stopped.
type activity struct {
	time   time.Time
	ends   map[Partition]clusterapi.Bounds
	groups map[string]*clusterapi.Group // those that move
	busy   Items                        // open transactions, members, errors
	others Items                        // the members of all other groups, such as Connect workers
}

// observeActivity observes topics, the groups that read them, and the named groups. An application has one address,
// so a group moves with its positions in all topics.
func observeActivity(ctx context.Context, c *clusterapi.Cluster, topics []*clusterapi.Topic, named []string,
	wanted func(string) bool,
) (a activity, err error) {
	a.time, a.ends = time.Now(), c.Bounds(ctx, topics)
	for p, b := range a.ends {
		if i := item(KindRecords, p.Topic); b.Err != nil {
			a.busy = append(a.busy, i.orFailed(fmt.Errorf("partition %d: %w", p.Partition, b.Err)))
		} else if b.Stable < b.End {
			a.busy = append(a.busy, i.with(Pending, "partition %d: a transaction is open on the %s since offset %d",
				p.Partition, c.Name, b.Stable))
		}
	}
	a.groups, err = c.Groups(ctx, nil, wanted)
	if err != nil {
		return a, err
	}
	var idle []string
	for name, g := range a.groups {
		reads := slices.ContainsFunc(collect.SortedKeys(g.Topics), func(topic string) bool {
			_, ok := a.ends[Partition{Topic: topic, Partition: 0}]
			return ok
		})
		moves := reads || slices.Contains(named, name)
		switch {
		case g.Err != nil:
			a.busy = append(a.busy, groupItem(g).orFailed(g.Err))
		case !moves && (!g.MayBeActive() || !wanted(name) || !c.Assigned(ctx, g, a.ends)):
			delete(a.groups, name)
			if g.MayBeActive() && wanted(name) {
				a.others = append(a.others, membersItem(g, c.Name))
			}
		case g.MayBeActive():
			a.busy = append(a.busy, membersItem(g, c.Name))
		case g.Share():
			a.busy = append(a.busy, redeliveries(ctx, c, g)...)
		default:
			idle = append(idle, name)
		}
	}
	a.busy = append(a.busy, pendingCommits(ctx, c, idle)...)
	a.busy = append(a.busy, a.pendingFirstCommits(ctx, c, idle)...)
	return a, nil
}

func membersItem(g *clusterapi.Group, side string) Item {
	if g.Membership == clusterapi.MembersUnknown {
		return item(KindMembers, g.Name).with(Pending, "the group may have members on the %s: %v", side, g.MembersErr)
	}
	return item(KindMembers, g.Name).with(Pending, "the group has members on the %s; "+
		"Kafka Streams and static members stay until their sessions expire", side)
}

// pendingCommits reports groups with offsets in an open transaction.
func pendingCommits(ctx context.Context, c *clusterapi.Cluster, groups []string) (out Items) {
	for chunk := range slices.Chunk(groups, clusterapi.ResourcesPerRequest) {
		for name, r := range c.Admin.FetchManyOffsets(kadm.RequireStable(ctx), chunk...) {
			if errors.Is(errors.Join(r.Err, r.Fetched.Error()), kerr.UnstableOffsetCommit) {
				out = append(out, pendingCommitItem(name, c.Name))
			} else if r.Err != nil && !errors.Is(r.Err, kerr.GroupIDNotFound) {
				out = append(out, item(KindGroup, name).orFailed(c.Wrap("fetching its stable offsets", r.Err)))
			}
		}
	}
	return out
}

func pendingCommitItem(group, side string) Item {
	return item(KindGroup, group).with(Pending, "it has offsets in an open transaction on the %s", side)
}

// pendingFirstCommits reports what pendingCommits cannot see: a response for all of a group's offsets omits the
// partitions that have none yet.
func (a activity) pendingFirstCommits(ctx context.Context, c *clusterapi.Cluster, groups []string) (out Items) {
	results := collect.Parallel(groups, func(name string) error {
		return c.CheckStable(ctx, name, a.uncommitted(a.groups[name]))
	})
	for i, err := range results {
		if errors.Is(err, kerr.UnstableOffsetCommit) {
			out = append(out, pendingCommitItem(groups[i], c.Name))
		} else if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			out = append(out, item(KindGroup, groups[i]).orFailed(c.Wrap("fetching its stable offsets", err)))
		}
	}
	return out
}

// uncommitted returns the observed partitions in which a group has no offset, of the topics that it reads.
func (a activity) uncommitted(g *clusterapi.Group) kadm.TopicsSet {
	missing := kadm.TopicsSet{}
	for topic, positions := range g.Topics {
		for p := (Partition{Topic: topic}); ; p.Partition++ {
			if _, observed := a.ends[p]; !observed {
				break
			}
			if _, committed := positions[p.Partition]; !committed {
				missing.Add(topic, p.Partition)
			}
		}
	}
	return missing
}

// redeliveries reports records that were acknowledged out of order. The Kafka API can set only a start offset.
func redeliveries(ctx context.Context, c *clusterapi.Cluster, g *clusterapi.Group) (out Items) {
	committed := len(g.Done) > 0 && c.ReadsCommitted(ctx, g.Name)
	for p, done := range g.Done {
		next := "let the group finish its backlog"
		if len(done.Ranges) == 0 {
			next += ". Kafka reports an exact position only with CLUSTER_ACTION"
		}
		if n, err := done.Records(ctx, committed); err != nil {
			out = append(out, groupItem(g).orFailed(err))
		} else if n > 0 {
			out = append(out, groupItem(g).with(Failed,
				"topic %s, partition %d: %d acknowledged records after offset %d "+
					"would be delivered again; %s", p.Topic, p.Partition, n, done.Start, next))
		}
	}
	return out
}

// since returns what is busy now, and what has changed since an earlier observation.
func (a activity) since(before activity, side string) Items {
	out := a.busy
	for p, b := range a.ends {
		if was, ok := before.ends[p]; b.Err == nil && (!ok || was.Err != nil || was.End != b.End) {
			out = append(out, item(KindRecords, p.Topic).with(Pending, "producers still write to it on the %s", side))
		}
	}
	for name, g := range a.groups {
		if was := before.groups[name]; was == nil || !maps.EqualFunc(g.Topics, was.Topics, maps.Equal) {
			out = append(out, groupItem(g).with(Pending, "it still commits offsets on the %s", side))
		}
	}
	return out
}
