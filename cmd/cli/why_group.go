package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/cluster/incident"
)

// groupFacts are what the cluster tells of a group, over the time in which it was watched.
type groupFacts struct {
	groupInfo           // when that began
	later     groupInfo // when it ended
	looks     []look    // at least one; in order
	open      openRows  // transactions on the topics in which it stands still
}

// look is where a group stood at a time.
type look struct {
	at time.Duration // since the first look
	positions
}

// lookEvery is how often a group is looked at while it is watched.
const lookEvery = time.Second

// learnGroup watches a group: not for long if it has no members or is not behind.
func learnGroup(ctx context.Context, c *client, name string, most time.Duration) (*groupFacts, error) {
	g, err := bounded(ctx, c, func(ctx context.Context) (groupInfo, error) { return lookGroup(ctx, c, name) })
	if err != nil {
		return nil, err
	}
	f := &groupFacts{groupInfo: g, later: g}
	began := c.Config().Now()
	for {
		rows, err := bounded(ctx, c, func(ctx context.Context) ([]positions, error) { return groupPositions(ctx, c, []groupInfo{f.later}) })
		if len(rows) == 0 || err != nil && len(f.looks) > 0 {
			return f, err
		}
		f.looks = append(f.looks, look{c.Config().Now().Sub(began), rows[0]})
		if err != nil || g.idle() || !f.watchOn() || c.Config().Now().Sub(began) >= most {
			break
		}
		if len(f.looks) == 2 {
			c.Config().Info(fmt.Sprintf("watching how group %s reads, for %s at most", name, most))
		}
		select {
		case <-ctx.Done():
			return f, ctx.Err()
		case <-time.After(min(lookEvery, most)):
		}
	}
	ctx, cancel := c.within(ctx)
	defer cancel()
	if len(f.looks) > 1 {
		if later, err := lookGroup(ctx, c, name); err == nil {
			f.later = later
		}
	}
	markAges(ctx, c, c.Config().Now(), f.last())
	if topics := f.stillIn(); len(topics) > 0 {
		f.open, _ = openTransactions(ctx, c, topics, -1, c.Config().Now())
	}
	return f, nil
}

// bounded runs f within --timeout.
func bounded[T any](ctx context.Context, c *client, f func(context.Context) (T, error)) (T, error) {
	ctx, cancel := c.within(ctx)
	defer cancel()
	return f(ctx)
}

func (g *groupFacts) last() positions { return g.looks[len(g.looks)-1].positions }

// watchOn reports whether more looks tell more: a partition that is behind was not yet seen to be committed twice.
func (g *groupFacts) watchOn() bool {
	return slices.ContainsFunc(g.paces(), func(p pace) bool { return p.behind() && p.commits < 2 })
}

// stillIn are the partitions that are behind and in which nothing was committed.
func (g *groupFacts) stillIn() (out []chosen) {
	for _, p := range g.paces() {
		if p.still() {
			out = append(out, chosen{topic: p.Topic, partitions: []int32{p.Partition}})
		}
	}
	return out
}

// pace is how a group gets on in one partition.
type pace struct {
	position               // at last
	commits  int           // seen
	over     time.Duration // between the first of them and the last
	read     int64         // offsets committed in that time
	written  int64         // and offsets written
	watched  time.Duration
}

func (p *pace) behind() bool { return p.Lag != nil && *p.Lag > 0 }

// still reports that the group was watched, is behind, and committed nothing.
func (p *pace) still() bool { return p.behind() && p.watched > 0 && p.commits == 0 }

// paces are how the group gets on in each partition. What is between two commits is measured, for a group commits at intervals and not while it reads.
func (g *groupFacts) paces() []pace {
	out := make([]pace, len(g.last()))
	for i, p := range g.last() {
		out[i] = pace{position: p, watched: g.looks[len(g.looks)-1].at}
		var before, first *position
		var from time.Duration
		for j := range g.looks {
			now := g.looks[j].find(p.Topic, p.Partition)
			if now == nil || now.Committed == nil {
				continue
			}
			if before != nil && *now.Committed != *before.Committed {
				if out[i].commits++; first == nil {
					first, from = now, g.looks[j].at
				}
				out[i].over, out[i].read, out[i].written = g.looks[j].at-from, *now.Committed-*first.Committed, now.End-first.End
			}
			before = now
		}
	}
	return out
}

func (l *look) find(topic string, partition int32) *position {
	i, ok := slices.BinarySearchFunc(l.positions, topicPartition{topic, partition}, func(p position, at topicPartition) int {
		return comparePart(p.Topic, p.Partition, at.topic, at.partition)
	})
	if !ok {
		return nil
	}
	return &l.positions[i]
}

// reasons is why a group is as it is.
func (g *groupFacts) reasons(now time.Time, of []incident.Incident) (out reasons) {
	paces := g.paces()
	sum := lagOf(g.later, g.last())
	if g.later.idle() {
		g.empty(&out, sum, of, now)
		out.refused(of, now, true)
		return out
	}
	g.rebalancing(&out, of, now)
	out.refused(of, now, true)
	unread(&out, paces)
	g.standing(&out, paces, now)
	g.slow(&out, paces, sum)
	if len(out) == 0 {
		out.note(statusOK, fmt.Sprintf("nothing is wrong: %s read %s, and %s", count(len(g.later.Members), "member"), count(len(paces), "partition"), keepsUp(sum.Lag)), "")
	}
	return out
}

func keepsUp(lag int64) string {
	if lag == 0 {
		return "no record waits"
	}
	return count(int(lag), "record") + " behind is what it commits next"
}

// empty says what it means that the group has no members.
func (g *groupFacts) empty(out *reasons, sum groupLag, of []incident.Incident, now time.Time) {
	status, waits := statusWarn, "no record waits for it"
	if sum.Lag > 0 {
		status, waits = statusFail, count(int(sum.Lag), "record")+" wait for it"
		if sum.Age != nil {
			waits += ", the oldest for " + showAge(sum.Age)
		}
	} else if sum.Unknown > 0 {
		waits = "how many records wait for it is not known for " + count(sum.Unknown, "partition")
	}
	out.note(status, "has no members: nobody reads for it", "start its consumers, with group.id="+g.Group+"; if they run, their logs say why they do not join", append([]string{waits}, rebalances(of, now)...)...)
}

// rebalancing says that members are between two assignments, or do not keep theirs.
func (g *groupFacts) rebalancing(out *reasons, of []incident.Incident, now time.Time) {
	var come, gone []string
	for _, m := range g.later.Members {
		if !g.groupInfo.has(m.Member) {
			come = append(come, m.named())
		}
	}
	for _, m := range g.Members {
		if !g.later.has(m.Member) {
			gone = append(gone, m.named())
		}
	}
	seen := []string{}
	for _, m := range gone {
		seen = append(seen, "left while we watched: "+m)
	}
	for _, m := range come {
		seen = append(seen, "came while we watched: "+m)
	}
	next := "members that come back again and again take longer than max.poll.interval.ms for what they poll, or lose their connection for longer than session.timeout.ms"
	times, since, advice := unrest(of, now)
	if advice != "" {
		next = advice
	}
	seen = append(seen, rebalances(of, now)...)
	switch {
	case times >= restless:
		r := out.note(statusFail, fmt.Sprintf("shares its partitions anew again and again: %d times in %s", times, now.Sub(since).Round(time.Second)), next, seen...)
		r.Since = &since
	case g.later.State != "Stable":
		out.note(statusWarn, "shares its partitions anew ("+g.later.State+"); meanwhile members of classic groups read nothing", next, seen...)
	case len(gone)+len(come) > 0:
		out.note(statusWarn, "does not keep its members", next, seen...)
	}
}

func (g *groupInfo) has(member string) bool {
	return slices.ContainsFunc(g.Members, func(m memberRow) bool { return m.Member == member })
}

// named is a member as its operator knows it.
func (m memberRow) named() string {
	return fmt.Sprintf("%s (client %s on %s)", cmp.Or(m.Instance, m.Member), orDash(m.Client), m.Host)
}

func (g *groupInfo) member(id string) string {
	for _, m := range g.Members {
		if m.Member == id {
			return m.named()
		}
	}
	return id
}

// unread notes what the group cannot read, or will not find.
func unread(out *reasons, paces []pace) {
	var broken, lost, orphans []topicPartition
	why, waits := "", int64(0)
	for _, p := range paces {
		at := topicPartition{p.Topic, p.Partition}
		switch {
		case p.Error != "":
			broken, why = append(broken, at), p.Error
		case p.Committed != nil && *p.Committed < p.Start:
			lost = append(lost, at)
			waits += p.Start - *p.Committed
		case p.behind() && p.Member == "":
			orphans = append(orphans, at)
		}
	}
	if len(broken) > 0 {
		out.note(statusFail, "cannot read "+partitionNames(broken)+": "+why, "troupe why "+broken[0].topic)
	}
	if len(lost) > 0 {
		out.note(statusFail, fmt.Sprintf("was too slow for the retention of %s: %s went before it read them", partitionNames(lost), count(int(waits), "record")),
			"auto.offset.reset of its consumers says where they go on; longer retention: troupe topic alter "+lost[0].topic+" --set retention.ms=...")
	}
	if len(orphans) > 0 {
		out.note(statusWarn, "has records waiting that none of its members reads: "+partitionNames(orphans), "subscribe to the topic again, or forget it: troupe group delete GROUP --topic "+orphans[0].topic)
	}
}

// stillFor is how old a record must be, in seconds, that the group has not got past: one that came a moment ago is not late.
const stillFor = 10.0

// standing notes the partitions in which the group does not get on, and what it waits for there.
func (g *groupFacts) standing(out *reasons, paces []pace, now time.Time) {
	moves, members := map[string]bool{}, map[string][]pace{}
	for _, p := range paces {
		if p.Member == "" || !p.behind() {
			continue
		}
		if !p.still() {
			moves[p.Member] = true
		} else if p.Age != nil && *p.Age >= stillFor {
			members[p.Member] = append(members[p.Member], p)
		}
	}
	for _, m := range g.later.Members {
		var stuck []pace
		for _, p := range members[m.Member] {
			if i := slices.IndexFunc(g.open, func(r openRow) bool { return p.waitsFor(r) }); i >= 0 {
				out.heldUp(g.open[i])
			} else {
				stuck = append(stuck, p)
			}
		}
		if len(stuck) > 0 {
			g.stuck(out, m, stuck, moves[m.Member], now)
		}
	}
}

// waitsFor reports whether a reader of committed records stands before a transaction: at most the marker of the one before is between them.
func (p *pace) waitsFor(r openRow) bool {
	return r.Topic == p.Topic && r.Partition == p.Partition && *p.Committed <= r.Start && r.Start-*p.Committed <= 1
}

// stuck notes partitions in which a member does not get on although nothing keeps it. moves says that it does in others.
func (g *groupFacts) stuck(out *reasons, m memberRow, parts []pace, moves bool, now time.Time) {
	first := parts[0]
	for _, p := range parts {
		if *p.Age > *first.Age {
			first = p
		}
	}
	names := make([]topicPartition, len(parts))
	for i, p := range parts {
		names[i] = topicPartition{p.Topic, p.Partition}
	}
	at := fmt.Sprintf("%s:%d", first.Topic, first.Partition)
	seen := fmt.Sprintf("the record at offset %d of %s waits for %s, and %s behind it; nothing was committed there in %s", *first.Committed, at, showAge(first.Age), count(int(*first.Lag-1), "record"), first.watched.Round(time.Second))
	peek := fmt.Sprintf("troupe peek %s -t %s shows that record", typed(g.Group, "GROUP"), at)
	var r *reason
	if moves {
		r = out.note(statusFail, "stands still in "+partitionNames(names)+", while the same member gets on in others: it fails at that record again and again", peek+"; 'troupe group seek' goes past it", seen, m.named())
	} else {
		r = out.note(statusFail, "stands still in "+partitionNames(names)+": its member is alive and commits nothing", peek+"; the member's log says what it waits for, or whether it commits at all", seen, m.named())
	}
	since := now.Add(-time.Duration(*first.Age * float64(time.Second))).UTC().Truncate(time.Second)
	r.Since = &since
}

// slow says how fast the group gets on where it is behind, and whether one member is why it is.
func (g *groupFacts) slow(out *reasons, paces []pace, sum groupLag) {
	var read, written float64 // offsets a second
	by, lag, measured, oldest := map[string]int64{}, int64(0), false, 0.0
	for _, p := range paces {
		if !p.behind() || p.still() || p.Member == "" {
			continue
		}
		lag += *p.Lag
		by[p.Member] += *p.Lag
		if p.Age != nil {
			oldest = max(oldest, *p.Age)
		}
		if p.over > 0 {
			measured = true
			read += float64(p.read) / p.over.Seconds()
			written += float64(p.written) / p.over.Seconds()
		}
	}
	if lag == 0 || oldest < stillFor && read >= written*keepingUp && (sum.Age != nil || lag < fewRecords) { // what is between two commits
		return
	}
	says := fmt.Sprintf("is behind by %s", count(int(lag), "record"))
	if sum.Age != nil {
		says += ", the oldest waiting for " + showAge(sum.Age)
	}
	seen, status, next := []string{}, statusWarn, g.faster()
	id, most := largest(by)
	ones := len(g.later.Members) > 1 && float64(most) > 0.8*float64(lag)
	if ones {
		next = "look at that member: its machine, or the partitions it has"
	}
	if measured {
		seen = append(seen, fmt.Sprintf("it reads %.0f records a second, and %.0f are written", read, written))
		switch {
		case read > written/keepingUp:
			says += "; it catches up"
			next = "wait: at this pace it is done in " + (time.Duration(float64(lag)/(read-written)) * time.Second).String()
		case read < written*keepingUp:
			says, status = says+", and falls further behind", statusFail
		default:
			says += ", and stays so"
		}
	}
	if ones {
		seen = append(seen, fmt.Sprintf("%.0f%% of that is one member's: %s", 100*float64(most)/float64(lag), g.later.member(id)))
	}
	out.note(status, says, next, seen...)
}

// fewRecords are too few to be called a lag where nobody may see how old they are.
const fewRecords = 1000

// keepingUp is by which part of what is written a group may read less and still be said to keep up: what is measured is not exact.
const keepingUp = 0.95

// largest is who has most.
func largest(by map[string]int64) (who string, most int64) {
	for id, n := range by {
		if n > most || n == most && id < who {
			who, most = id, n
		}
	}
	return who, most
}

// faster is what lets a group read more.
func (g *groupFacts) faster() string {
	readers := 0
	for _, m := range g.later.Members {
		if len(m.Assigned) > 0 {
			readers++
		}
	}
	if parts := len(g.last()); readers < parts {
		return fmt.Sprintf("start more consumers: %d read %s", readers, count(parts, "partition"))
	}
	return "each partition has a consumer of its own: make them faster, or give the topic more partitions"
}
