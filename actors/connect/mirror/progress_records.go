package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// positions returns an entry for each partition of the source, with the connector's offset in the default mode.
func (s *session) positions(offsets []connect.SourceOffset, out *Progress) map[connect.Partition]position {
	at := map[connect.Partition]position{}
	for name, state := range out.topics {
		for i := range int32(state.Partitions) {
			none := readPosition(nil)
			if state.Recreated {
				none.anew = 1
			}
			at[connect.Partition{Topic: name, Partition: i}] = none
		}
	}
	for _, o := range offsets {
		topic, _ := o.Partition[keyTopic].(string)
		if alias, _ := o.Partition[keyCluster].(string); alias != s.source || s.keeps() || !s.takes(topic) {
			continue
		}
		p := connect.Partition{Topic: topic, Partition: int32(number(o.Partition[keyPartition], -1))}
		state, known := out.topics[topic]
		if !known && s.sourceAway != nil { // an earlier release left no claim
			out.topics[topic] = link.TopicState{Follows: true}
		}
		if _, exists := at[p]; exists && (state.Follows || state.Promoted) || s.sourceAway != nil {
			at[p] = s.inCopy(readPosition(o.Offset), topic, state.CopyID)
		}
	}
	return at
}

// exactPositions reads the ends of copies that keep offsets. What is in an open transaction counts as not copied.
func (s *session) exactPositions(ctx context.Context, at map[connect.Partition]position, out *Progress) error {
	partitions, items, err := s.link.Progress(ctx, out.scope, true)
	if err != nil {
		return err
	}
	lags := map[string]bool{}
	for _, p := range partitions {
		one := position{offset: p.Copied - 1, epoch: -1, copy: out.topics[p.Topic].CopyID}
		if p.Stable < p.End && p.Phase == link.Following {
			one.offset = min(p.Copied, p.Stable) - 1
			items = append(items, partitionItem(connect.Partition(p.Partition), link.Pending,
				fmt.Sprint("a transaction is open on the source since offset ", p.Stable)))
		}
		if errors.Is(p.Err, link.ErrDiverged) && p.Copied <= p.End { // position.resume counts a shorter source
			one.anew = 1
		}
		at[connect.Partition(p.Partition)], lags[p.Topic] = one, lags[p.Topic] || p.Lag() > 0
	}
	store := s.link.Store()
	for _, task := range store.Names(keyTask) {
		var failed link.Items
		store.Get(keyTask+task, &failed)
		items = append(items, slices.DeleteFunc(failed, func(i link.Item) bool { return !lags[i.Name] })...)
	}
	out.Items = items
	return s.addGaps(ctx, at)
}

func partitionItem(p connect.Partition, state link.State, reason string) link.Item {
	reason = fmt.Sprintf("partition %d: %s", p.Partition, reason)
	return link.Item{Kind: link.KindRecords, Name: p.Topic, State: state, Reason: reason}
}

// partitionProgress compares the positions in the selected topics with the source's logs.
func (s *session) partitionProgress(ctx context.Context, at map[connect.Partition]position, out *Progress) {
	maps.DeleteFunc(at, func(p connect.Partition, _ position) bool {
		_, selected := out.topics[p.Topic]
		return !selected || s.endless(p.Topic)
	})
	var now map[connect.Partition]log
	var offline error
	if s.sourceAway == nil {
		now, offline = availableLogs(ctx, s.clusters.source, at)
	}
	var synced time.Time
	s.link.Store().Get(keySynced, &synced)
	for _, p := range slices.SortedFunc(maps.Keys(at), compare) {
		next, state := at[p], out.topics[p.Topic]
		one := PartitionProgress{
			Partition: p, Remote: s.copyOf(p).Topic, End: -1, Missing: -1, Synced: s.offsets.synced[p],
			Promoted: state.Promoted,
		}
		if have, ok := now[p]; ok {
			next, _ = next.resume(have)
			one.End, one.Missing = have.end, max(0, have.end-next.offset-1)
		} else if s.sourceAway == nil {
			why := cmp.Or(offline, error(kerr.LeaderNotAvailable))
			out.Items = append(out.Items, partitionItem(p, link.Failed, "listing offsets on the source: "+why.Error()))
		}
		one.Next, one.Lost, one.Anew = next.offset+1, next.lost, next.anew
		if s.keeps() && state.Follows {
			one.Synced = synced
		}
		if at[p].stopped != "" && one.Missing != 0 {
			out.Items = append(out.Items, partitionItem(p, link.Failed, at[p].stopped))
		}
		if next.copy != "" && state.CopyID != "" && next.copy != state.CopyID {
			out.Items = append(out.Items, link.Item{Kind: link.KindRecords, Name: p.Topic, State: link.LeftOut,
				Reason: "its copy was deleted on the target, and the new one lacks the earlier records"})
		}
		out.Partitions = append(out.Partitions, one)
	}
	if s.sourceAway == nil && !s.keeps() { // where markers are copied, they count
		s.count(ctx, s.clusters.source, out.Partitions)
	}
}
