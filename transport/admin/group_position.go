package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// Position is where a group stands in one partition: what it committed, or what a member reads although nothing is committed.
type Position struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Committed *int64   `json:"committed" doc:"offset of the next record to read; null if nothing is committed"`
	Start     int64    `json:"log_start_offset" doc:"-1 if unknown"`
	End       int64    `json:"high_watermark" doc:"-1 if unknown"`
	Lag       *int64   `json:"lag" doc:"offsets up to the high watermark; 0 if all are markers, null if unknown"`
	Age       *float64 `json:"lag_seconds" doc:"how long ago the next record was written; 0 without lag, null if unknown"`
	Member    string   `json:"member,omitempty" doc:"the member that is assigned the partition"`
	Client    string   `json:"client,omitempty"`
	Metadata  string   `json:"metadata,omitempty" doc:"what the group committed with the offset"`
	Error     string   `json:"error,omitempty"`

	epoch int32
}

type Positions []Position

// BeyondEnd reports whether the committed offset is beyond the end of the log, as after an unclean election. Commits
// are read before end offsets, so a group that merely keeps up is never beyond the end.
func (p Position) BeyondEnd() bool { return p.Committed != nil && p.End >= 0 && *p.Committed > p.End }

// GroupPositions finds what each group has committed and where those logs end. The result has an element for every group, also
// with an error, which is about some of them.
func (c *Client) GroupPositions(ctx context.Context, groups []GroupInfo) ([]Positions, error) {
	return groupPositions(ctx, c, groups, true)
}

// groupPositions leaves the log start offsets unknown unless withStart, which halves the work for brokers.
func groupPositions(ctx context.Context, c *Client, groups []GroupInfo, withStart bool) ([]Positions, error) {
	out := make([]Positions, len(groups))
	for i := range out {
		out[i] = Positions{}
	}
	if len(groups) == 0 {
		return out, nil
	}
	names := make([]string, len(groups))
	for i, g := range groups {
		names[i] = g.Group
	}
	fetched := c.Admin.FetchManyOffsets(ctx, names...)
	topics := kadm.TopicsSet{}
	var bad error
	for i, g := range groups {
		got := fetched[g.Group]
		if got.Err != nil {
			bad = errors.Join(bad, fmt.Errorf("group %q: %w", g.Group, got.Err))
			continue
		}
		out[i] = standing(g, got.Fetched)
		for _, p := range out[i] {
			topics.Add(p.Topic, p.Partition)
		}
	}
	omit := func(omitted map[string]bool) {
		maps.DeleteFunc(topics, func(topic string, _ map[int32]struct{}) bool { return omitted[topic] })
		for i := range out {
			out[i] = slices.DeleteFunc(out[i], func(p Position) bool { return omitted[p.Topic] })
		}
	}
	omit(c.forbiddenTopics(ctx, protocol.ACLDescribe, topics.Topics())) // known only from assignments
	if len(topics) == 0 {
		return out, bad
	}
	offsets, err := c.newOffsetLister(ctx, topics.Topics())
	var start kadm.ListedOffsets
	if withStart {
		start = offsets.list(ctx, logStartTimestamp, false)
	}
	end := offsets.list(ctx, logEndTimestamp, false)
	if len(offsets.failed) > 0 {
		omit(c.deletedTopics(ctx, topics.Topics()...))
	}
	for _, rows := range out {
		for i := range rows {
			rows[i].measure(start, end)
		}
	}
	discountMarkers(ctx, c, out)
	used := func(at TopicPartition) bool { return topics.Lookup(at.Topic, at.Partition) }
	return out, errors.Join(bad, err, offsets.err(used))
}

// standing are the positions of g without what the logs hold, sorted: what it committed and what its members are assigned.
func standing(g GroupInfo, committed kadm.OffsetResponses) Positions {
	byPart := map[TopicPartition]*Position{}
	at := func(topic string, partition int32) *Position {
		tp := TopicPartition{topic, partition}
		if byPart[tp] == nil {
			byPart[tp] = &Position{Topic: topic, Partition: partition, epoch: -1}
		}
		return byPart[tp]
	}
	committed.Each(func(o kadm.OffsetResponse) {
		p := at(o.Topic, o.Partition)
		p.Error, p.Metadata = display.ErrorText(o.Err), o.Metadata
		if o.Err == nil && o.At >= 0 {
			p.Committed, p.epoch = &o.At, o.LeaderEpoch
		}
	})
	for _, m := range g.Members {
		for _, t := range m.Assigned {
			for _, partition := range t.Partitions {
				p := at(t.Topic, partition)
				p.Member, p.Client = m.Member, m.Client
			}
		}
	}
	out := Positions{}
	for _, p := range byPart {
		out = append(out, *p)
	}
	slices.SortFunc(out, func(x, y Position) int { return ComparePartitions(x.Topic, x.Partition, y.Topic, y.Partition) })
	return out
}

// measure adds where the log of the position begins and ends.
func (p *Position) measure(start, end kadm.ListedOffsets) {
	p.Start, p.End = offsetIn(start, p.Topic, p.Partition), offsetIn(end, p.Topic, p.Partition)
	if p.End < 0 && p.Error == "" {
		p.Error = missingIn(end, p.Topic, p.Partition)
	}
	if p.Committed != nil && p.End >= 0 {
		lag := max(0, p.End-*p.Committed)
		p.Lag = &lag
	}
}

// missingIn is why l has no offset of a partition.
func missingIn(l kadm.ListedOffsets, topic string, partition int32) string {
	if o, ok := l.Lookup(topic, partition); ok && o.Err != nil {
		return o.Err.Error()
	}
	if o, ok := l.Lookup(topic, -1); ok && o.Err != nil { // the client library's word for: there is no such topic
		return o.Err.Error()
	}
	if len(l[topic]) > 0 {
		return "there is no such partition"
	}
	return "the response lacks this partition"
}

// agesAtOnce bounds how many partitions are read beside each other to learn the age of a record.
const agesAtOnce = 16

// MeasureAges reads the record at each position that has lag, to learn how long it has been waiting. What cannot be read stays
// unknown: the lag in records is told all the same.
func (c *Client) MeasureAges(ctx context.Context, now time.Time, all ...Positions) {
	topics := kadm.TopicsSet{}
	for _, rows := range all {
		for _, p := range rows {
			topics.Add(p.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	about, err := c.Admin.ListTopicsWithInternal(ctx, topics.Topics()...)
	if err != nil {
		return
	}
	var wait sync.WaitGroup
	unreadable := c.forbiddenTopics(ctx, protocol.ACLRead, topics.Topics())
	slots := make(chan struct{}, agesAtOnce)
	for _, rows := range all {
		for i := range rows {
			p := &rows[i]
			if p.Lag == nil || *p.Lag > 0 && unreadable[p.Topic] {
				continue
			}
			slots <- struct{}{}
			wait.Go(func() {
				defer func() { <-slots }()
				p.Age = ageOf(ctx, c, about[p.Topic], *p, now)
			})
		}
	}
	wait.Wait()
}

// ageOf is how long before now the record at p was written, in seconds; nil if unknown.
func ageOf(ctx context.Context, c *Client, about kadm.TopicDetail, p Position, now time.Time) *float64 {
	age := 0.0
	if *p.Lag == 0 {
		return &age
	}
	next := partitionFetch{about, p.Partition, max(*p.Committed, p.Start), false, probeBytes}
	records, err := c.readRecords(ctx, next, 1, c.fetchAtOnce) // a slow object store must not delay the lag
	if err != nil || len(records) == 0 {
		return nil
	}
	age = max(0, now.Sub(records[0].Timestamp).Seconds())
	return &age
}

func ComparePartitions(topic string, partition int32, otherTopic string, otherPartition int32) int {
	return cmp.Or(cmp.Compare(topic, otherTopic), cmp.Compare(partition, otherPartition))
}
