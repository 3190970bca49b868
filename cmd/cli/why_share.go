package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/cluster/incident"
)

// shareFacts are what the cluster tells of a share group, over the time in which it was watched.
type shareFacts struct {
	shareView                // when that ended
	before    sharePositions // when it began
	watched   time.Duration
}

// learnShare watches a share group until it has got on wherever records wait. Nil if the name is that of none.
func learnShare(ctx context.Context, c *client, name string, most time.Duration) (*shareFacts, error) {
	listed, _ := bounded(ctx, c, func(ctx context.Context) (groupRows, error) { return listGroups(ctx, c, nil, []string{"share"}) })
	if !slices.ContainsFunc(listed, func(r groupRow) bool { return r.Group == name }) {
		return nil, nil
	}
	lookNow := func(ctx context.Context) (shareView, error) { return lookShare(ctx, c, name, false) }
	first, err := bounded(ctx, c, lookNow)
	if err != nil && first.Offsets == nil { // its settings need not be seen
		return nil, err
	}
	f, began := &shareFacts{shareView: first, before: first.Offsets}, time.Now()
	for looks := 1; !f.idle() && len(f.still()) > 0 && f.watched < most; looks++ {
		if looks == 2 {
			c.Config().Info(fmt.Sprintf("watching how share group %s gets on, for %s at most", name, most))
		}
		select {
		case <-ctx.Done():
			return f, ctx.Err()
		case <-time.After(min(lookEvery, most)):
		}
		later, err := bounded(ctx, c, lookNow)
		if later.Offsets == nil {
			return f, err
		}
		f.shareView, f.watched = later, time.Since(began)
	}
	return f, nil
}

func (p sharePosition) waits() int64 {
	if p.Lag == nil {
		return 0
	}
	return *p.Lag
}

// was is where the group was in a partition when the watch began; where it is now, if it was not there.
func (f *shareFacts) was(now sharePosition) sharePosition {
	i, ok := slices.BinarySearchFunc(f.before, now, func(a, b sharePosition) int { return comparePart(a.Topic, a.Partition, b.Topic, b.Partition) })
	if !ok {
		return sharePosition{Start: now.Start}
	}
	return f.before[i]
}

// read reports whether a member takes records of a partition.
func (f *shareFacts) read(p sharePosition) bool {
	return slices.ContainsFunc(f.Members, func(m memberRow) bool {
		return slices.ContainsFunc(m.Assigned, func(t topicPart) bool { return t.Topic == p.Topic && slices.Contains(t.Partitions, p.Partition) })
	})
}

// still are the partitions with a member whose first record has waited all the time.
func (f *shareFacts) still() (out sharePositions) {
	for _, p := range f.Offsets {
		if was := f.was(p); was.waits() > 0 && p.waits() > 0 && was.Start == p.Start && f.read(p) {
			out = append(out, p)
		}
	}
	return out
}

func (rows sharePositions) names() string {
	var parts []topicPartition
	for _, p := range rows {
		parts = append(parts, topicPartition{p.Topic, p.Partition})
	}
	return partitionNames(parts)
}

// reasons is why a share group is as it is.
func (f *shareFacts) reasons(now time.Time, of []incident.Incident) (out reasons) {
	var waits, waited, done int64
	var orphans, untold sharePositions
	for _, p := range f.Offsets {
		was := f.was(p)
		waits, waited, done = waits+p.waits(), waited+was.waits(), done+p.Start-was.Start
		if p.waits() > 0 && !f.read(p) {
			orphans = append(orphans, p)
		}
		if p.Lag == nil {
			untold = append(untold, p)
		}
	}
	if f.idle() {
		(&groupFacts{groupInfo: f.groupInfo}).empty(&out, groupLag{Lag: waits, Unknown: len(untold)}, of, now)
		out.refused(of, now, true)
		return out
	}
	out.refused(of, now, true)
	name, watched := typed(f.Group, "GROUP"), f.watched.Round(time.Second)
	if still := f.still(); len(still) > 0 && f.watched > 0 {
		at := fmt.Sprintf("%s:%d", still[0].Topic, still[0].Partition)
		out.note(statusWarn, "is not done with the first record of "+still.names()+": a member holds it, or gives it back again and again",
			fmt.Sprintf("troupe consume %s -p %d -o %d -n 1 shows that record; it is given up after share.delivery.count.limit deliveries", still[0].Topic, still[0].Partition, still[0].Start),
			fmt.Sprintf("the record at offset %d of %s was not acknowledged in %s", still[0].Start, at, watched), count(int(still[0].waits()), "record")+" there not done")
	}
	if len(orphans) > 0 {
		out.note(statusWarn, "has records waiting that none of its members takes: "+orphans.names(), "subscribe to the topic again; troupe share describe "+name+" shows who takes what")
	}
	if len(out) == 0 && waits >= max(fewRecords, done) {
		seen := ""
		if f.watched > 0 {
			seen = fmt.Sprintf("%d waited %s before, and it has got past %s since", waited, watched, count(int(done), "record"))
		}
		out.note(statusWarn, "is behind by "+count(int(waits), "record"), "start more members: any number of them take records of the same partition", seen)
	}
	if len(untold) > 0 {
		out.note(statusWarn, "may be behind: the brokers do not say how many records wait in all of its partitions", "troupe share describe "+name)
	}
	if len(out) == 0 {
		out.note(statusOK, fmt.Sprintf("nothing is wrong: %s, and %s not done", count(len(f.Members), "member"), count(int(waits), "record")), "")
	}
	return out
}
