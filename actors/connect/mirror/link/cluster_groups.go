package link

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const shareType = "share"

// position is a committed offset, or the start offset of a share-partition.
type position struct {
	Offset   int64  `json:"offset"`
	Metadata string `json:"metadata,omitempty"`
}

// positions are those of one group in one topic, by partition.
type positions map[int32]position

// group is a group of any type on one cluster.
type group struct {
	name       string
	kind       string // classic, consumer, streams or share; "" if the cluster does not list it
	membership membership
	topics     map[string]positions
	done       map[Partition]finished // of a share group
	err        error

	// Invariant: it is set exactly while the membership is membersUnknown.
	membersErr error
}

func (g *group) share() bool { return g.kind == shareType }

func (g *group) set(p Partition, at position) {
	if g.topics[p.Topic] == nil {
		g.topics[p.Topic] = positions{}
	}
	g.topics[p.Topic][p.Partition] = at
}

// groups returns the cluster's groups and those in more, with the positions of each that wanted accepts. A list omits
// the groups of an offline coordinator; requesting them by name turns that into an error.
func (c *cluster) groups(ctx context.Context, more []string, wanted func(string) bool) (map[string]*group, error) {
	out := map[string]*group{}
	for _, name := range more {
		out[name] = &group{name: name}
	}
	for _, shard := range c.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			return nil, c.wrap("listing groups", shard.Err)
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, c.wrap("listing groups", err)
		}
		for _, g := range resp.Groups {
			out[g.Group] = listedGroup(g)
		}
	}
	c.describeMembers(ctx, out)
	var names []string
	var shares []*group
	for name, g := range out {
		g.topics = map[string]positions{}
		if wanted(name) && g.share() {
			shares = append(shares, g)
		} else if wanted(name) {
			names = append(names, name)
		}
	}
	for i, err := range parallel(shares, func(g *group) error { return c.sharePositions(ctx, g) }) {
		shares[i].err = c.wrap("describing its offsets", err)
	}
	if len(names) > 0 {
		if ok, err := c.supports(ctx, kmsg.OffsetFetch, 2); !ok {
			return nil, cmp.Or(err, c.wrap("listing the offsets of groups (OffsetFetch v2)", kerr.UnsupportedVersion))
		}
	}
	for chunk := range slices.Chunk(names, resourcesPerRequest) {
		fetched := c.admin.FetchManyOffsets(ctx, chunk...)
		for _, name := range chunk {
			g, err := out[name], fetched[name].Err
			fetched[name].Fetched.Each(func(o kadm.OffsetResponse) {
				err = cmp.Or(err, o.Err)
				if o.Err == nil && o.At >= 0 {
					g.set(Partition{o.Topic, o.Partition}, position{o.At, o.Metadata})
				}
			})
			if !errors.Is(err, kerr.GroupIDNotFound) {
				g.err = c.wrap("fetching its offsets", err)
			}
		}
	}
	return out, nil
}

// setPositions replaces a group's positions in a topic. The group must have no members.
func (c *cluster) setPositions(ctx context.Context, name string, share bool, t *topic, has, want positions) error {
	removed := kadm.TopicsSet{}
	for p := range has {
		if _, ok := want[p]; !ok {
			removed.Add(t.name, p)
		}
	}
	return c.wrap("setting its offsets in "+t.name, retry(ctx, func() error {
		if share {
			return c.setSharePositions(ctx, name, t.name, want, len(removed) > 0)
		}
		if len(removed) > 0 {
			results, err := c.admin.DeleteOffsets(ctx, name, removed)
			results.EachError(func(_ string, _ int32, one error) { err = one })
			if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				return err
			}
		}
		return c.commit(ctx, name, t, want)
	}))
}

// commit omits leader epochs, which differ between the clusters.
func (c *cluster) commit(ctx context.Context, name string, t *topic, want positions) error {
	if len(want) == 0 {
		return nil
	}
	req, row := kmsg.NewPtrOffsetCommitRequest(), kmsg.OffsetCommitRequestTopic{Topic: t.name, TopicID: t.id}
	for partition, at := range want {
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = partition, at.Offset, &at.Metadata
		row.Partitions = append(row.Partitions, p)
	}
	req.Group, req.Topics = name, append(req.Topics, row)
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}
