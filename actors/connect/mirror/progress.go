package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
)

// Progress is how far a flow is: what of its source is at its target.
type Progress struct {
	// SourceAway says why the source cannot be asked; nil if it can. Without it nobody knows what is missing.
	SourceAway error
	// GroupAway says of the first group whose offsets the source does not tell why not. Groups may lack such ones.
	GroupAway  error
	Partitions []PartitionProgress // by topic and partition, without heartbeats
	Groups     []GroupProgress     // by group, topic and partition; of groups that are followed
	// Items is everything on the source that is not simply copied, with the reason. It has no lag of records.
	Items link.Items

	topics map[string]link.TopicState // the selected ones
	scope  []string                   // their names; nil without a selection
}

// PartitionProgress is how far a partition was copied.
type PartitionProgress struct {
	connect.Partition        // at the source
	Remote            string // its topic at the target
	Next              int64  // the offset at the source from which on nothing was copied
	End               int64  // the offset behind the last record there, committed or not; -1: unknown
	Missing           int64  // records between; many are not counted, and are as many as there are offsets, as all are with keep.offsets. -1: unknown
	Lost              int64  // offsets that were gone at the source before they were copied
	Anew              int64  // how many times its topic was made anew, or lost its end: the last records from before may be missing
	Synced            time.Time
	Promoted          bool
}

// Incomplete reports whether the target lacks records, or may.
func (p PartitionProgress) Incomplete() bool { return p.Missing != 0 || p.Lost+p.Anew > 0 }

// GroupProgress is where a group is in a partition.
type GroupProgress struct {
	Group             string
	connect.Partition       // at the target
	Up                int64 // its offset at the source; -1: unknown
	Down              int64 // where it would go on at the target; -1: nobody knows yet
	At                int64 // where it does; -1: nowhere
}

const (
	// countMax is up to how many offsets missing records are counted one by one: of the offsets some are compacted, or markers of transactions.
	countMax = 10_000
	// askMax bounds how long a source that may be away is waited for.
	askMax = 5 * time.Second
)

// ProgressOf compares the clusters of a MirrorSourceConnector or MirrorCheckpointConnector. offsets are those of the
// source connector. topics are names or regular expressions, and nil selects all. It returns link.ErrNotFound if one
// of them matches no topic of the mirror.
func (l Login) ProgressOf(ctx context.Context, config connect.Config, offsets []connect.SourceOffset, topics []string,
) (*Progress, error) {
	s, err := l.session(ctx, config)
	if err != nil {
		return nil, plainly(err)
	}
	defer s.close()
	s.probe(ctx)
	out, err := s.progress(ctx, offsets, topics)
	return out, plainly(err)
}

const reportedParts = link.Everything &^ link.Users

func (s *session) progress(ctx context.Context, offsets []connect.SourceOffset, topics []string,
) (_ *Progress, err error) {
	out := &Progress{SourceAway: s.sourceAway}
	if out.topics, err = s.engine.States(ctx); err != nil {
		return nil, err
	}
	at := s.positions(offsets, out)
	if err = out.choose(topics); err != nil {
		return nil, err
	}
	if s.sourceAway == nil || s.syncsAt() == atTarget {
		err = s.offsets.catchUp(ctx)
	} else {
		err = s.offsets.remember(ctx)
	}
	if err == nil && s.keeps() {
		err = s.exactPositions(ctx, at, out)
	}
	if err != nil {
		return nil, err
	}
	var compared link.Items
	if s.partitionProgress(ctx, at, out); s.sourceAway == nil {
		if compared, err = s.engine.Compare(ctx, link.Scope{Parts: reportedParts, Topics: out.scope}); err != nil {
			return nil, err
		}
	}
	out.Items = s.reported(out.Items, compared)
	return out, s.groupProgress(ctx, out)
}

// choose keeps the topics that match one of the expressions, unless that is nil.
func (p *Progress) choose(expressions []string) error {
	if expressions == nil {
		return nil
	}
	chosen := map[string]link.TopicState{}
	for _, e := range expressions {
		matcher, err := anyOf([]string{e})
		if err != nil {
			return err
		}
		found := false
		for name, state := range p.topics {
			if matcher.MatchString(name) {
				chosen[name], found = state, true
			}
		}
		if !found {
			return fmt.Errorf("topic %s: %w among the mirror's topics", e, link.ErrNotFound)
		}
	}
	if p.topics, p.scope = chosen, slices.Sorted(maps.Keys(chosen)); len(chosen) == 0 {
		return fmt.Errorf("%w: the list of topics is empty", link.ErrNotFound)
	}
	return nil
}

// plainly is an error for people, who need not know what a worker does about it.
func plainly(err error) error {
	if marked, ok := err.(interface{ Unwrap() []error }); ok && errors.Is(err, connect.ErrRetriable) {
		return marked.Unwrap()[0]
	}
	return err
}

func compare(a, b connect.Partition) int {
	if c := strings.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return int(a.Partition - b.Partition)
}

// count reads what is missing of partitions that are nearly done. Those that do not answer in time keep the number of their offsets. From the first transaction on
// that is open nothing can be read, and each offset counts.
func (f *flow) count(parent context.Context, source cluster, partitions []PartitionProgress) {
	ctx, cancel := context.WithTimeout(parent, askMax)
	defer cancel()
	names := kadm.TopicsSet{}
	for _, p := range partitions {
		if p.Missing > 0 && p.Missing <= countMax {
			names.Add(p.Topic, p.Partition.Partition)
		}
	}
	if len(names) == 0 {
		return
	}
	committed, _ := source.ListCommittedOffsets(ctx, names.Topics()...) // what it lacks is not counted
	stable := map[connect.Partition]int64{}
	from, left, counted := map[string]map[int32]kgo.Offset{}, map[connect.Partition]*PartitionProgress{}, map[connect.Partition]int64{}
	for i := range partitions {
		p := &partitions[i]
		if o, ok := committed.Lookup(p.Topic, p.Partition.Partition); ok && o.Err == nil && o.Offset > p.Next && names.Lookup(p.Topic, p.Partition.Partition) {
			stable[p.Partition] = min(o.Offset, p.End)
			if left[p.Partition] = p; from[p.Topic] == nil {
				from[p.Topic] = map[int32]kgo.Offset{}
			}
			from[p.Topic][p.Partition.Partition] = kgo.NewOffset().At(p.Next)
		}
	}
	if len(left) == 0 {
		return
	}
	cl, err := f.open(atSource, "consumer", kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return
	}
	defer cl.Close()
	for len(left) > 0 && ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		fetches.EachError(func(topic string, p int32, _ error) {
			delete(left, connect.Partition{Topic: topic, Partition: p})
		})
		fetches.EachRecord(func(r *kgo.Record) {
			at := connect.Partition{Topic: r.Topic, Partition: r.Partition}
			p := left[at]
			if p == nil {
				return
			}
			if r.Offset < stable[at] && !r.Attrs.IsControl() {
				counted[at]++
			}
			if r.Offset+1 >= stable[at] {
				p.Missing = counted[at] + p.End - stable[at]
				delete(left, at)
			}
		})
	}
	countBatches(parent, source.raw, left, stable)
}

// countBatches counts in the partitions whose last offsets have no record, which a consumer does not reveal.
func countBatches(ctx context.Context, cl *kgo.Client, left map[connect.Partition]*PartitionProgress,
	stable map[connect.Partition]int64,
) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	for at, p := range left {
		offsets := record.OffsetRange{First: p.Next, Last: stable[at] - 1}
		n, err := link.CountRecords(ctx, cl, link.Partition(at), offsets)
		if err == nil {
			p.Missing = n + p.End - stable[at]
		}
	}
}

// groupProgress says how far groups are in the selected topics.
func (s *session) groupProgress(ctx context.Context, out *Progress) error {
	k, up := s.offsets.followed, kadm.FetchOffsetsResponses{}
	if s.sourceAway == nil {
		groups, all, err := s.readersAndOffsets(ctx, s.clusters.source)
		out.GroupAway = plainly(cmp.Or(err, s.groupAway(all)))
		for _, g := range groups {
			up[g] = all[g]
			k.checkpoints(s.flow, g, up[g].Fetched)
		}
	}
	err := s.standing(ctx, s.clusters.target, k, up, out)
	names := map[string]string{}
	for name := range out.topics {
		names[s.policy.Remote(s.source, name)] = name
	}
	out.Groups = slices.DeleteFunc(out.Groups, func(g GroupProgress) bool {
		_, exists := up[g.Group].Fetched.Lookup(names[g.Topic], g.Partition.Partition)
		return names[g.Topic] == "" || !exists && s.sourceAway == nil && out.GroupAway == nil
	})
	for i := 0; i < len(out.Groups) && !s.keeps(); i++ {
		g := &out.Groups[i]
		if down, ok := s.translated.Wanted(g.Group, link.Partition(g.Partition)); ok {
			g.Down = down
		}
	}
	return err
}

// groupAway returns the error of the first group whose offsets the source does not report.
func (f *flow) groupAway(all kadm.FetchOffsetsResponses) error {
	for _, g := range slices.Sorted(maps.Keys(all)) {
		if err := all[g].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return f.away(atSource, "fetching offsets of group "+g, err)
		}
	}
	return nil
}

func (f *flow) standing(ctx context.Context, target cluster, k followed, up kadm.FetchOffsetsResponses, out *Progress) error {
	groups := slices.Sorted(maps.Keys(k.last))
	for g := range up {
		if !slices.Contains(groups, g) {
			groups = append(groups, g)
		}
	}
	if len(groups) == 0 {
		return nil
	}
	slices.Sort(groups)
	has := target.FetchManyOffsets(ctx, groups...)
	for _, g := range groups {
		if err := has[g].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return f.away(atTarget, "fetching offsets of group "+g, err)
		}
		at := map[connect.Partition]GroupProgress{}
		for p, c := range k.last[g] {
			at[p] = GroupProgress{g, p, c.Up, c.Down, -1}
		}
		for _, o := range up[g].Fetched.Sorted() {
			p := connect.Partition{Topic: f.policy.Remote(f.source, o.Topic), Partition: o.Partition}
			if one, known := at[p]; known {
				one.Up = o.At
				at[p] = one
			} else if o.At >= 0 && f.topics.takes(o.Topic) {
				at[p] = GroupProgress{g, p, o.At, -1, -1}
			}
		}
		for _, p := range slices.SortedFunc(maps.Keys(at), compare) {
			one := at[p]
			if o, ok := has[g].Fetched.Lookup(p.Topic, p.Partition); ok {
				one.At = o.At
			}
			out.Groups = append(out.Groups, one)
		}
	}
	return nil
}
