package clusterapi

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

const shareType = "share"

// Position is a committed offset, or the start offset of a share-partition.
type Position struct {
	Offset   int64  `json:"offset"`
	Metadata string `json:"metadata,omitempty"`
}

// Positions are those of one group in one topic, by partition.
type Positions map[int32]Position

// Group is a group of any type on one cluster.
type Group struct {
	Name       string
	Kind       string // classic, consumer, streams or share; "" if the cluster does not list it
	Membership Membership
	Topics     map[string]Positions
	Done       map[Partition]Finished // of a share group
	Err        error

	// Invariant: it is set exactly while the membership is MembersUnknown.
	MembersErr error
}

func (g *Group) Share() bool { return g.Kind == shareType }

func (g *Group) set(p Partition, at Position) {
	if g.Topics[p.Topic] == nil {
		g.Topics[p.Topic] = Positions{}
	}
	g.Topics[p.Topic][p.Partition] = at
}

// Groups returns the cluster's groups and those in more, with the positions of each that wanted accepts. A list omits
// the groups of an offline coordinator; requesting them by name turns that into an error.
func (c *Cluster) Groups(ctx context.Context, more []string, wanted func(string) bool) (map[string]*Group, error) {
	out := map[string]*Group{}
	for _, name := range more {
		out[name] = &Group{Name: name}
	}
	for _, shard := range c.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			return nil, c.Wrap("listing groups", shard.Err)
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, c.Wrap("listing groups", err)
		}
		for _, g := range resp.Groups {
			out[g.Group] = listedGroup(g)
		}
	}
	c.describeMembers(ctx, out)
	var names []string
	var shares []*Group
	for name, g := range out {
		g.Topics = map[string]Positions{}
		if wanted(name) && g.Share() {
			shares = append(shares, g)
		} else if wanted(name) {
			names = append(names, name)
		}
	}
	for i, err := range collect.Parallel(shares, func(g *Group) error { return c.sharePositions(ctx, g) }) {
		shares[i].Err = c.Wrap("describing its offsets", err)
	}
	if len(names) > 0 {
		if ok, err := c.supports(ctx, kmsg.OffsetFetch, 2); !ok {
			return nil, cmp.Or(err, c.Wrap("listing the offsets of groups (OffsetFetch v2)", kerr.UnsupportedVersion))
		}
	}
	for chunk := range slices.Chunk(names, ResourcesPerRequest) {
		fetched := c.Admin.FetchManyOffsets(ctx, chunk...)
		for _, name := range chunk {
			g, err := out[name], fetched[name].Err
			fetched[name].Fetched.Each(func(o kadm.OffsetResponse) {
				err = cmp.Or(err, o.Err)
				if o.Err == nil && o.At >= 0 {
					g.set(Partition{o.Topic, o.Partition}, Position{o.At, o.Metadata})
				}
			})
			if !errors.Is(err, kerr.GroupIDNotFound) {
				g.Err = c.Wrap("fetching its offsets", err)
			}
		}
	}
	return out, nil
}

// CheckStable returns kerr.UnstableOffsetCommit if an open transaction has offsets of a group in these partitions.
func (c *Cluster) CheckStable(ctx context.Context, group string, partitions kadm.TopicsSet) error {
	if len(partitions) == 0 {
		return nil
	}
	req := &kmsg.OffsetFetchRequest{Group: group, RequireStable: true}
	for _, t := range partitions.Sorted() {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// SetPositions replaces a group's positions in a topic. The group must have no members.
func (c *Cluster) SetPositions(ctx context.Context, name string, share bool, t *Topic, has, want Positions) error {
	removed := kadm.TopicsSet{}
	for p := range has {
		if _, ok := want[p]; !ok {
			removed.Add(t.Name, p)
		}
	}
	return c.Wrap("setting its offsets in "+t.Name, Retry(ctx, func() error {
		if share {
			return c.setSharePositions(ctx, name, t.Name, want, len(removed) > 0)
		}
		if len(removed) > 0 {
			results, err := c.Admin.DeleteOffsets(ctx, name, removed)
			results.EachError(func(_ string, _ int32, one error) { err = one })
			if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				return err
			}
		}
		return c.Commit(ctx, name, t, want)
	}))
}

// Commit omits leader epochs, which differ between the clusters.
func (c *Cluster) Commit(ctx context.Context, name string, t *Topic, want Positions) error {
	if len(want) == 0 {
		return nil
	}
	req, row := kmsg.NewPtrOffsetCommitRequest(), kmsg.OffsetCommitRequestTopic{Topic: t.Name, TopicID: t.ID}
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

// ConfiguredGroups returns the groups that may have settings, including those that do not exist yet.
func (c *Cluster) ConfiguredGroups(ctx context.Context) (out []string, _ error) {
	if ok, err := c.supports(ctx, kmsg.ListConfigResources, 1); err != nil {
		return nil, err
	} else if !ok { // Kafka 4.0, which added Metadata v13, has group settings but cannot list them
		if ok, err = c.supports(ctx, kmsg.Metadata, 13); !ok {
			return nil, err
		}
		groups, err := c.Groups(ctx, nil, func(string) bool { return false })
		return collect.SortedKeys(groups), err
	}
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
		for _, r := range resp.ConfigResources {
			out = append(out, r.Name)
		}
	}
	return out, c.Wrap("listing group settings (DESCRIBE_CONFIGS on the cluster)", err)
}
