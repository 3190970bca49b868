package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// The rules in this file cover groups for which lag says nothing: they have no assignment, or no committed offset.

// quietFor is how long a position must not have moved to count as stuck: two intervals of auto-commit.
const quietFor = time.Duration(stillFor) * time.Second

// subscription is what the members of a group subscribe to.
type subscription struct {
	missing []string
	topics  kadm.TopicDetails // all that the principal may describe; nil if unknown
}

// reads reports whether members of the group are assigned partitions at all, unlike those of Connect.
func reads(g admin.GroupInfo) bool {
	return slices.Contains([]string{"", "consumer", "share", "streams"}, g.Protocol)
}

// unknownTopics notes the subscribed topics that do not exist.
func (s subscription) unknownTopics(out *Reasons, g admin.GroupInfo) {
	if len(s.missing) == 0 {
		return
	}
	status, next := StatusFail, condition.GroupTopicMissing.Next
	if slices.ContainsFunc(g.Members, func(m admin.Member) bool { return len(m.Assigned) > 0 }) {
		status = StatusWarn
	}
	if near := display.Nearest(s.missing[0], s.topics.Names()); near != "" {
		next = fmt.Sprintf("did you mean %q? Otherwise create the topic", near)
	}
	out.report(condition.GroupTopicMissing, status, "subscribes to "+describeMissing(s.missing), next)
}

// unassigned notes a stable group that reads nothing, or not all partitions of its topics.
func (s subscription) unassigned(out *Reasons, g admin.GroupInfo) {
	if !reads(g) || g.State != "Stable" {
		return
	}
	assigned, regex := kadm.TopicsSet{}, ""
	for _, m := range g.Members {
		for _, t := range slices.Concat(m.Assigned, m.Target) {
			assigned.Add(t.Topic, t.Partitions...)
		}
		if m.Regex != "" {
			regex = m.Regex
		}
	}
	var orphans []admin.TopicPartition
	for _, topic := range subscribed(g) {
		for _, p := range s.topics[topic].Partitions {
			if !assigned.Lookup(topic, p.Partition) {
				orphans = append(orphans, admin.TopicPartition{Topic: topic, Partition: p.Partition})
			}
		}
	}
	const next = "check the members' subscriptions, their assignor, and their ACLs on the topics"
	switch {
	case len(assigned) == 0 && len(s.missing) > 0: // unknownTopics has said why
	case len(assigned) == 0 && regex != "":
		out.report(condition.GroupUnassigned, StatusWarn, "reads nothing: no member is assigned a partition", next,
			"it subscribes to the pattern "+regex)
	case len(assigned) == 0:
		out.report(condition.GroupUnassigned, StatusWarn, "reads nothing: no member is assigned a partition",
			next+"; an actor client also gives up its partitions while its handler hangs, and logs that")
	case len(orphans) > 0:
		out.report(condition.GroupUnassigned, StatusWarn,
			"subscribes to partitions that are assigned to no member: "+admin.PartitionNames(orphans), next)
	}
}

// spareMembers mentions the members without partitions, of which a healthy group can have some.
func spareMembers(g admin.GroupInfo) string {
	var spare []string
	for _, m := range g.Members {
		if len(m.Assigned) == 0 {
			spare = append(spare, memberRowNamed(m))
		}
	}
	if len(spare) == 0 {
		return ""
	}
	return fmt.Sprintf("%s assigned no partition, such as %s", display.Are(len(spare), "member"), spare[0])
}

// fetchState is what the Fetch requests of a member show of a partition that has records and no committed offset.
type fetchState int

const (
	fetchUnknown fetchState = iota // the brokers have no record
	fetchStopped
	fetchMoving // it is at the end and waits for more, or has advanced recently
)

// uncommitted reports whether a member is assigned a partition that has records, and the group has no offset there.
func uncommitted(p admin.Position) bool {
	return p.Member != "" && p.Committed == nil && p.Error == "" && p.End > max(p.Start, 0)
}

func (g *groupFacts) member(id string) admin.Member {
	i := slices.IndexFunc(g.later.Members, func(m admin.Member) bool { return m.Member == id })
	if i < 0 {
		return admin.Member{Member: id}
	}
	return g.later.Members[i]
}

func (g *groupFacts) fetchOf(p admin.Position) (fetchPosition, bool) {
	m := g.member(p.Member)
	f, ok := g.seen.fetches[memberPartition{m.Client, m.Host, admin.TopicPartition{Topic: p.Topic,
		Partition: p.Partition}}]
	return f, ok
}

// connectedFor is the age of the oldest connection of a member's client; zero if none is known.
func (g *groupFacts) connectedFor(member string) time.Duration {
	m := g.member(member)
	return g.seen.connected[[2]string{m.Client, m.Host}]
}

func (g *groupFacts) fetchState(p admin.Position) (_ fetchState, evidence string) {
	at := fmt.Sprintf("%s:%d, which ends at %d", p.Topic, p.Partition, p.End)
	f, fetches := g.fetchOf(p)
	if !fetches {
		if g.seen.complete && g.connectedFor(p.Member) >= quietFor {
			return fetchStopped, "no open connection of its client has fetched from " + at
		}
		return fetchUnknown, "no fetch was observed from " + at
	}
	evidence = fmt.Sprintf("its client has fetched up to offset %d of %s", f.Offset, at)
	waitsAtEnd := f.Offset >= p.End && f.idle < quietFor
	switch {
	case waitsAtEnd || f.Still < quietFor:
		return fetchMoving, evidence
	case f.idle >= quietFor:
		return fetchStopped, evidence + ", and has sent no fetch for " + f.idle.Round(time.Second).String()
	}
	return fetchStopped, evidence + ", and has not advanced for " + f.Still.Round(time.Second).String()
}

// neverCommitted notes how far the members get in partitions without a committed offset. A client can fetch ahead of
// its application, so fetches prove only that the brokers deliver.
func (g *groupFacts) neverCommitted(out *Reasons) {
	parts, evidence := map[fetchState][]admin.TopicPartition{}, map[fetchState][]string{}
	for _, p := range g.last() {
		if !uncommitted(p) {
			continue
		}
		state, seen := g.fetchState(p)
		f, fetches := g.fetchOf(p)
		blocks := func(r admin.OpenTransaction) bool {
			return fetches && r.Topic == p.Topic && r.Partition == p.Partition && r.Start == f.Offset
		}
		if i := slices.IndexFunc(g.open, blocks); i >= 0 && state == fetchStopped {
			out.heldUp(g.open[i])
			continue
		}
		parts[state] = append(parts[state], admin.TopicPartition{Topic: p.Topic, Partition: p.Partition})
		if evidence[state] == nil {
			evidence[state] = []string{seen, groupInfoMember(&g.later, p.Member)}
		}
	}
	const next = "the member's log and a thread dump show what it waits for"
	if stopped := parts[fetchStopped]; len(stopped) > 0 {
		out.report(condition.GroupStuck, StatusFail, "is stuck before its first commit in "+
			admin.PartitionNames(stopped)+
			": its member is alive and fetches nothing there", next, evidence[fetchStopped]...)
	}
	if unknown := parts[fetchUnknown]; len(unknown) > 0 {
		limit := ""
		if !g.seen.reported {
			limit = "fetch positions need troupe brokers, and DESCRIBE on the cluster"
		}
		out.report(condition.GroupStuck, StatusWarn, "shows no progress: it has never committed in "+
			admin.PartitionNames(unknown), "if it has just started, run this again; otherwise "+next,
			append(evidence[fetchUnknown], limit)...)
	}
	if moving := parts[fetchMoving]; len(moving) > 0 {
		out.note(StatusOK, "fetches, but has never committed in "+admin.PartitionNames(moving)+
			": whether its application processes the records was not observed",
			"that is normal if it keeps its offsets elsewhere; if it should commit, "+next, evidence[fetchMoving]...)
	}
}

// conclude is the reason of a group in which no rule has found anything. It claims only what was observed.
func (g *groupFacts) conclude(out *Reasons, paces []pace, sum admin.GroupLag) {
	members := display.Count(len(g.later.Members), "member")
	if !reads(g.later) {
		out.note(StatusOK, fmt.Sprintf("is stable with %s; the progress of the protocol %s is not visible to brokers",
			members, g.later.Protocol), "")
		return
	}
	if slices.ContainsFunc(paces, func(p pace) bool { return p.behind() && !p.advancing() }) {
		out.note(StatusOK, fmt.Sprintf("has %s of lag, too recent to be late; no commit was observed there yet",
			display.Count(int(sum.Lag), "record")), "run this again in "+quietFor.String(), spareMembers(g.later))
		return
	}
	out.note(StatusOK, fmt.Sprintf("nothing is wrong: %s read %s, and %s", members,
		display.Count(len(paces), "partition"), keepsUp(sum)), "", spareMembers(g.later))
}
