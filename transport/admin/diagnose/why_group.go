package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// groupFacts are what the cluster tells of a group, over the time in which it was watched.
type groupFacts struct {
	admin.GroupInfo                        // when that began
	later           admin.GroupInfo        // when it ended
	looks           []look                 // at least one; in order
	open            admin.OpenTransactions // transactions on the topics in which it stands still
	offsetsErr      error                  // why the last look has no positions
	seen            consumption            // at the last look
	subscription    subscription
	throttled       string // the client ID of a member that a quota has just throttled
}

// look is where a group stood at a time.
type look struct {
	at time.Duration // since the first look
	admin.Positions
}

// lookEvery is how often a group is looked at while it is watched.
const lookEvery = time.Second

// learnGroup watches a group: not for long if it has no members or is not behind.
func (q *inquiry) learnGroup(ctx context.Context) (*groupFacts, error) {
	c, name := q.client.Lane(groupLane), q.name
	if err := q.denial(ctx, protocol.ACLDescribe, protocol.ACLGroup); err != nil {
		return nil, err
	}
	g, err := bounded(ctx, c, func(ctx context.Context) (admin.GroupInfo, error) { return c.GroupInfo(ctx, name) })
	if err != nil {
		return nil, err
	}
	f := &groupFacts{GroupInfo: g, later: g, subscription: learnSubscription(ctx, c, g)}
	began := time.Now()
	for {
		rows, err := q.positions(ctx, g)
		if err != nil && len(rows) == 0 {
			if len(f.looks) > 0 {
				return f, err
			}
			f.offsetsErr = err
		}
		f.looks = append(f.looks, look{time.Since(began), rows})
		if len(f.looks) == 1 {
			f.looks[0].at = 0
		}
		if !g.Idle() {
			step, cancel := withShare(ctx, 0.5)
			f.seen = q.observeGroup(step, g, rows)
			cancel()
		}
		left := q.watch - time.Since(began)
		if err != nil || g.Idle() || !f.watchOn(q.brief) || left <= 0 {
			break
		}
		if len(f.looks) == 2 && !q.brief {
			c.Config().Info(fmt.Sprintf("watching how group %s reads, for %s at most", name, q.watch))
		}
		select {
		case <-ctx.Done():
			return f, ctx.Err()
		case <-time.After(min(lookEvery, left)):
		}
	}
	ctx, cancel := withShare(ctx, 0.8) // what is missing after that is unknown, and the rest still counts
	defer cancel()
	if len(f.looks) > 1 {
		if later, err := c.GroupInfo(ctx, name); err == nil {
			f.later = later
		}
	}
	c.MeasureAges(ctx, c.Config().Now(), f.last())
	if topics := f.stillIn(); len(topics) > 0 {
		f.open, _ = c.OpenTransactions(ctx, topics, -1, c.Config().Now())
	}
	if len(f.looks) > 1 { // it lags
		f.throttled = throttledMember(ctx, q.client, f.later)
	}
	return f, nil
}

// positions is one look. It leaves time for the rest of the diagnosis if a leader does not respond.
func (q *inquiry) positions(ctx context.Context, g admin.GroupInfo) (admin.Positions, error) {
	ctx, cancel := withShare(ctx, 0.6)
	defer cancel()
	return begin(ctx, func(ctx context.Context) (admin.Positions, error) {
		rows, err := q.client.Lane(groupLane).GroupPositions(ctx, []admin.GroupInfo{g})
		return rows[0], err
	}).wait()
}

// bounded runs f within --timeout.
func bounded[T any](ctx context.Context, c *admin.Client, f func(context.Context) (T, error)) (T, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	return f(ctx)
}

func (g *groupFacts) last() admin.Positions { return g.looks[len(g.looks)-1].Positions }

// watchOn reports whether more looks tell more: a partition that is behind was not yet seen to be committed twice.
// A brief watch needs only the rate of writes if the brokers have recorded the commits.
func (g *groupFacts) watchOn(brief bool) bool {
	return slices.ContainsFunc(g.paces(), func(p pace) bool {
		if uncommitted(p.Position) {
			state, _ := g.fetchState(p.Position)
			return state == fetchUnknown
		}
		explained := brief && len(g.looks) > 1 && (p.over > 0 || p.quiet >= quietFor)
		return p.behind() && p.commits < 2 && !explained
	})
}

// stillIn are the partitions that are behind and in which nothing was committed.
func (g *groupFacts) stillIn() (out []admin.Selection) {
	for _, p := range g.paces() {
		if p.still() || uncommitted(p.Position) {
			out = append(out, admin.Selection{Topic: p.Topic, Partitions: []int32{p.Partition}})
		}
	}
	return out
}

// pace is how a group gets on in one partition.
type pace struct {
	admin.Position               // at last
	commits        int           // seen
	over           time.Duration // between the first of them and the last
	read           int64         // offsets committed in that time
	written        int64         // and offsets written
	watched        time.Duration

	// quiet is how long the brokers have seen no new commit, if recorded is set. recent says that they saw one then.
	quiet            time.Duration
	recorded, recent bool
}

func (p *pace) behind() bool { return p.Lag != nil && *p.Lag > 0 }

// still reports that the group was watched, is behind, and committed nothing.
func (p *pace) still() bool {
	if p.recorded {
		return p.behind() && p.commits == 0 && p.quiet >= quietFor
	}
	return p.behind() && p.watched > 0 && p.commits == 0
}

// advancing reports whether a new commit was observed.
func (p *pace) advancing() bool { return p.commits > 0 || p.recent }

// addRecords completes a pace with what the brokers have recorded before the watch began.
func (g *groupFacts) addRecords(p *pace) {
	commit, committed := g.seen.commits[admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
	connected := g.connectedFor(p.Member)
	switch {
	case committed:
		p.recorded, p.quiet, p.recent = true, commit.Still, commit.Still < quietFor
	case connected > 0 && g.seen.complete:
		p.recorded, p.quiet = true, connected
	}
	first := g.looks[0].find(p.Topic, p.Partition)
	if p.over == 0 && p.recent && commit.Step > 0 && p.watched > 0 && first != nil {
		p.over, p.read = commit.Took, commit.Step
		p.written = int64(float64(p.End-first.End) * commit.Took.Seconds() / p.watched.Seconds())
	}
	// A record has waited at least since it was fetched, whatever its timestamp says.
	f, fetches := g.fetchOf(p.Position)
	if fetches && p.behind() && f.Offset > *p.Committed && (p.Age == nil || *p.Age < f.Still.Seconds()) {
		p.Age = new(f.Still.Seconds())
	}
}

// paces are how the group gets on in each partition. What is between two commits is measured, for a group commits at intervals and not while it reads.
func (g *groupFacts) paces() []pace {
	out := make([]pace, len(g.last()))
	for i, p := range g.last() {
		out[i] = pace{Position: p, watched: g.looks[len(g.looks)-1].at}
		var before, first *admin.Position
		var from time.Duration
		for j := range g.looks {
			now := g.looks[j].find(p.Topic, p.Partition)
			if now == nil || now.Committed == nil {
				continue
			}
			if before == nil && j > 0 { // its first commit
				out[i].commits, first, from = 1, now, g.looks[j].at
			}
			if before != nil && *now.Committed != *before.Committed {
				if out[i].commits++; first == nil {
					first, from = now, g.looks[j].at
				}
				out[i].over, out[i].read, out[i].written = g.looks[j].at-from, *now.Committed-*first.Committed, now.End-first.End
			}
			before = now
		}
		g.addRecords(&out[i])
	}
	return out
}

func (l *look) find(topic string, partition int32) *admin.Position {
	i, ok := slices.BinarySearchFunc(l.Positions, admin.TopicPartition{Topic: topic, Partition: partition}, func(p admin.Position, at admin.TopicPartition) int {
		return admin.ComparePartitions(p.Topic, p.Partition, at.Topic, at.Partition)
	})
	if !ok {
		return nil
	}
	return &l.Positions[i]
}

// reasons is why a group is as it is.
func (g *groupFacts) reasons(now time.Time, of []incident.Incident) (out Reasons) {
	paces := g.paces()
	sum := admin.LagOf(g.later, g.last())
	if g.offsetsErr != nil {
		out.report(condition.CheckIncomplete, StatusWarn, "has an unknown lag: its offsets cannot be read",
			"troupe cluster health",
			problem.Explain(g.offsetsErr).Error())
	}
	g.beyondEnd(&out)
	if g.later.Idle() {
		g.empty(&out, sum, of, now)
		unread(&out, slices.DeleteFunc(paces, func(p pace) bool { // no partition has a member, which needs no mention
			return p.Error == "" && (p.Committed == nil || *p.Committed >= p.Start)
		}))
		out.refused(of, now, true)
		return out
	}
	g.subscription.unknownTopics(&out, g.later)
	g.rebalancing(&out, of, now)
	out.refused(of, now, true)
	g.subscription.unassigned(&out, g.later)
	unread(&out, paces)
	g.standing(&out, paces, now)
	g.slow(&out, paces, sum)
	g.neverCommitted(&out)
	if len(out) == 0 {
		g.conclude(&out, paces, sum)
	}
	return out
}

// beyondEnd notes the commits that are beyond the end of their logs.
func (g *groupFacts) beyondEnd(out *Reasons) {
	var parts []admin.TopicPartition
	var seen []string
	next := "stop its consumers and run:"
	for _, p := range g.last() {
		if !p.BeyondEnd() {
			continue
		}
		if parts = append(parts, admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}); len(parts) == 1 {
			seen = append(seen, fmt.Sprintf("it has committed offset %d of %s:%d, which ends at %d",
				*p.Committed, p.Topic, p.Partition, p.End))
			next += fmt.Sprintf(" troupe group seek %s --topic %s:%d --to %d",
				ShellWord(g.Group, "GROUP"), p.Topic, p.Partition, p.End)
		}
	}
	if len(parts) > 1 {
		next += "; 'troupe group lag' prints the command for each partition"
	}
	if len(parts) > 0 {
		out.report(condition.GroupMissedRecords, StatusFail,
			"will skip new records: its commit is beyond the log end of "+admin.PartitionNames(parts),
			next, seen...)
	}
}

func keepsUp(sum admin.GroupLag) string {
	lag := sum.Lag
	if lag == 0 && sum.Unknown > 0 {
		return "no record waits; " + display.Are(sum.Unknown, "partition") + " empty and without a committed offset"
	}
	if lag == 0 {
		return "there is no lag"
	}
	return display.Count(int(lag), "record") + " of lag will be in its next commit"
}

// empty says what it means that the group has no members.
func (g *groupFacts) empty(out *Reasons, sum admin.GroupLag, of []incident.Incident, now time.Time) {
	status, waits := StatusWarn, "it has no lag"
	if sum.Lag > 0 {
		status, waits = StatusFail, display.Count(int(sum.Lag), "record")+" of lag"
		if sum.Age != nil {
			waits += ", the oldest waiting for " + display.Age(sum.Age)
		}
	} else if g.offsetsErr != nil {
		waits = "the lag is unknown"
	} else if sum.Unknown > 0 {
		waits = "the lag is unknown for " + display.Count(sum.Unknown, "partition")
	} else if slices.ContainsFunc(g.last(), admin.Position.BeyondEnd) {
		waits = ""
	}
	out.report(condition.GroupUnassigned, status, "has no members: no consumer is running",
		"start its consumers, with group.id="+g.Group+"; if they run, their logs say why they do not join",
		append([]string{waits}, rebalances(of, now)...)...)
}

// rebalancing says that members are between two assignments, or do not keep theirs.
func (g *groupFacts) rebalancing(out *Reasons, of []incident.Incident, now time.Time) {
	var come, gone []string
	for _, m := range g.later.Members {
		if !groupInfoHas(&g.GroupInfo, m.Member) {
			come = append(come, memberRowNamed(m))
		}
	}
	for _, m := range g.Members {
		if !groupInfoHas(&g.later, m.Member) {
			gone = append(gone, memberRowNamed(m))
		}
	}
	seen := []string{}
	for _, m := range gone {
		seen = append(seen, "left during the check: "+m)
	}
	for _, m := range come {
		seen = append(seen, "joined during the check: "+m)
	}
	next := "members that keep rejoining exceed max.poll.interval.ms, or lose their connection for longer than session.timeout.ms"
	times, since, advice := unrest(of, now)
	if advice != "" {
		next = advice
	}
	seen = append(seen, rebalances(of, now)...)
	switch {
	case times >= restless:
		r := out.report(condition.GroupRebalancing, StatusFail, fmt.Sprintf("keeps rebalancing: %d times in %s",
			times, now.Sub(since).Round(time.Second)), next, seen...)
		r.Since = &since
	case g.later.State == "NotReady":
		out.report(condition.GroupRebalancing, StatusWarn,
			"is not ready: a topic of the application is missing, or has the wrong partition count",
			"the application's log names the topic; do not delete the offsets of an application with state", seen...)
	case g.later.State != "Stable":
		out.report(condition.GroupRebalancing, StatusWarn,
			"is rebalancing ("+g.later.State+"); meanwhile members of classic groups read nothing", next, seen...)
	case len(gone)+len(come) > 0:
		out.report(condition.GroupRebalancing, StatusWarn, "has changing members", next, seen...)
	}
}

func groupInfoHas(g *admin.GroupInfo, member string) bool {
	return slices.ContainsFunc(g.Members, func(m admin.Member) bool { return m.Member == member })
}

// memberRowNamed is a member as its operator knows it.
func memberRowNamed(m admin.Member) string {
	return fmt.Sprintf("%s (client %s on %s)", cmp.Or(m.Instance, m.Member), display.OrDash(m.Client), m.Host)
}

func groupInfoMember(g *admin.GroupInfo, id string) string {
	for _, m := range g.Members {
		if m.Member == id {
			return memberRowNamed(m)
		}
	}
	return id
}

// unread notes what the group cannot read, or will not find.
func unread(out *Reasons, paces []pace) {
	var broken, lost, orphans []admin.TopicPartition
	why, waits := "", int64(0)
	for _, p := range paces {
		at := admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}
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
		out.report(condition.PartitionLeaderless, StatusFail, "cannot read "+admin.PartitionNames(broken)+": "+why,
			"troupe why "+broken[0].Topic)
	}
	if len(lost) > 0 {
		out.report(condition.GroupMissedRecords, StatusFail,
			fmt.Sprintf("was too slow for the retention of %s (data loss: %s deleted before it read them)",
				admin.PartitionNames(lost), display.Count(int(waits), "record")),
			"auto.offset.reset decides where its consumers resume; for longer retention: troupe topic alter "+lost[0].Topic+" --set retention.ms=...")
	}
	if len(orphans) > 0 {
		out.report(condition.GroupUnassigned, StatusWarn, "has lag on partitions that are assigned to no member: "+
			admin.PartitionNames(orphans),
			"subscribe to the topic again, or delete its offsets: troupe group delete GROUP --topic "+orphans[0].Topic)
	}
}

// stillFor is how old a record must be, in seconds, that the group has not got past: one that came a moment ago is not late.
const stillFor = 10.0

// standing notes the partitions in which the group does not get on, and what it waits for there.
func (g *groupFacts) standing(out *Reasons, paces []pace, now time.Time) {
	moves, members := map[string]bool{}, map[string][]pace{}
	var doubtful []admin.TopicPartition
	for _, p := range paces {
		if p.Member == "" || !p.behind() {
			continue
		}
		tooShort := g.seen.reported && !p.recorded && p.watched < quietFor
		switch {
		case !p.still():
			moves[p.Member] = moves[p.Member] || p.advancing()
		case p.Age != nil && *p.Age < stillFor:
		case p.Age == nil || tooShort:
			doubtful = append(doubtful, admin.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		default:
			members[p.Member] = append(members[p.Member], p)
		}
	}
	for _, m := range g.later.Members {
		var stuck []pace
		for _, p := range members[m.Member] {
			if i := slices.IndexFunc(g.open, func(r admin.OpenTransaction) bool { return p.waitsFor(r) }); i >= 0 {
				out.heldUp(g.open[i])
			} else {
				stuck = append(stuck, p)
			}
		}
		if len(stuck) > 0 {
			g.stuck(out, m, stuck, moves[m.Member], now)
		}
	}
	if len(doubtful) > 0 {
		out.report(condition.GroupStuck, StatusWarn, "has lag, and no commit was observed in "+
			admin.PartitionNames(doubtful), "--look 30s watches it for longer")
	}
}

// waitsFor reports whether a reader of committed records stands before a transaction: at most the marker of the one before is between them.
func (p *pace) waitsFor(r admin.OpenTransaction) bool {
	return r.Topic == p.Topic && r.Partition == p.Partition && *p.Committed <= r.Start && r.Start-*p.Committed <= 1
}

// stuck notes partitions in which a member does not get on although nothing keeps it. moves says that it does in others.
func (g *groupFacts) stuck(out *Reasons, m admin.Member, parts []pace, moves bool, now time.Time) {
	first := parts[0]
	for _, p := range parts {
		if *p.Age > *first.Age {
			first = p
		}
	}
	names := make([]admin.TopicPartition, len(parts))
	for i, p := range parts {
		names[i] = admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}
	}
	at := fmt.Sprintf("%s:%d", first.Topic, first.Partition)
	seen := fmt.Sprintf("the record at offset %d of %s has waited for %s, with %s after it; no commit there in %s",
		*first.Committed, at, display.Age(first.Age), display.Count(int(*first.Lag-1), "record"), max(first.watched,
			first.quiet).Round(time.Second))
	peek := fmt.Sprintf("troupe peek %s -t %s shows that record", ShellWord(g.Group, "GROUP"), at)
	var r *Reason
	if moves {
		r = out.report(condition.GroupStuck, StatusFail, "is stuck in "+admin.PartitionNames(names)+
			", while the same member makes progress in others: it keeps failing at that record",
			peek+"; 'troupe group seek' skips it", seen, memberRowNamed(m))
	} else {
		r = out.report(condition.GroupStuck, StatusFail, "is stuck in "+admin.PartitionNames(names)+
			": its member is alive and commits nothing",
			peek+"; the member's log says what it waits for, or whether it commits at all", seen, memberRowNamed(m))
	}
	since := now.Add(-time.Duration(*first.Age * float64(time.Second))).UTC().Truncate(time.Second)
	r.Since = &since
}

// slow says how fast the group gets on where it is behind, and whether one member is why it is.
func (g *groupFacts) slow(out *Reasons, paces []pace, sum admin.GroupLag) {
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
	says := fmt.Sprintf("is behind by %s", display.Count(int(lag), "record"))
	if sum.Age != nil {
		says += ", the oldest waiting for " + display.Age(sum.Age)
	}
	seen, status, next := []string{}, StatusWarn, g.faster()
	id, most := largest(by)
	ones := len(g.later.Members) > 1 && float64(most) > 0.8*float64(lag)
	if ones {
		next = "look at that member: its machine, or the partitions it has"
	}
	if measured {
		seen = append(seen, fmt.Sprintf("it reads %.0f records a second, and %.0f are written", read, written))
		switch {
		case read > written/keepingUp:
			says += "; it is catching up"
			next = "wait: at this rate it catches up in " + (time.Duration(float64(lag)/(read-written)) * time.Second).String()
		case read < written*keepingUp:
			says, status = says+", and falls further behind", StatusFail
		default:
			says += ", and the lag is steady"
		}
	}
	if ones {
		seen = append(seen, fmt.Sprintf("%.0f%% of the lag is on one member: %s", 100*float64(most)/float64(lag), groupInfoMember(&g.later, id)))
	}
	out.report(condition.GroupBehind, status, says, next, seen...)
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
	if g.throttled != "" {
		return "a quota throttles a member: troupe why " + ShellWord(g.throttled, "CLIENT")
	}
	readers := 0
	for _, m := range g.later.Members {
		if len(m.Assigned) > 0 {
			readers++
		}
	}
	if parts := len(g.last()); readers < parts {
		return fmt.Sprintf("start more consumers: %d read %s", readers, display.Count(parts, "partition"))
	}
	return "each partition has a consumer of its own: make them faster, or give the topic more partitions"
}
