package tasks

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

func fault(code protocol.Code, format string, args ...any) protocol.Fault {
	return protocol.Fault{Code: code, Reason: fmt.Sprintf(format, args...)}
}

func refuse(out *step.Out, c *protocol.HeartbeatStreams, f protocol.Fault) {
	out.Answer(c, &protocol.StreamsHeartbeat{Answer: protocol.Answer{ID: c.ID}, Fault: f, MemberID: c.MemberID})
}

// topicsChanged is why the group shares its tasks anew when no member is the reason.
var topicsChanged = step.Why{Cause: incident.Topics, Reason: "the application's topics, their partitions, or the group configuration changed"}

// because is why the group shares its tasks anew, for a cause that lies with m.
func because(cause string, m *member, what string) step.Why {
	return step.Why{Cause: cause, Client: m.clientID, Host: m.clientHost, Reason: "member " + m.id + " " + what}
}

// beat is one heartbeat under way.
type beat struct {
	g   *Group
	now step.Now
	c   *protocol.HeartbeatStreams

	was  *member // the sender, or the static member whose place it takes; nil if there is neither
	next member  // the sender as it will be
}

// heartbeat does the one request of the protocol. Targets are computed by Tick; here a member only takes the next step to its part. Source:
// GroupMetadataManager.streamsGroupHeartbeat.
func (g *Group) heartbeat(now step.Now, c *protocol.HeartbeatStreams, out *step.Out) {
	if c.MemberEpoch == leaveEpoch || c.MemberEpoch == staticLeaveEpoch {
		g.leave(c, out)
		return
	}
	b := &beat{g: g, now: now, c: c}
	f := b.identify()
	topology := g.topology
	if !f.Failed() && c.Topology != nil {
		topology, f = b.chooseTopology()
	}
	switch {
	case f.Failed():
	case topology == nil:
		f = fault(protocol.UnknownMemberID, "Group %s has no topology: the member must rejoin.", g.id)
	default:
		f = b.accept(topology, out)
	}
	if f.Failed() {
		out.Reset()
		refuse(out, c, f)
	}
}

// identify finds who sends, and whether it may. Source: getOrMaybeCreateDynamicStreamsGroupMember, -StaticStreamsGroupMember.
func (b *beat) identify() protocol.Fault {
	g, c := b.g, b.c
	joins, known := c.MemberEpoch == joinEpoch, g.members[c.MemberID]
	var holder *member
	if c.InstanceID != "" {
		holder = g.static[c.InstanceID]
	}
	b.was, b.next = known, member{id: c.MemberID, says: says{rebalanceTimeout: -1}}
	switch {
	case c.MemberID == "" || longestName(c) > protocol.StringMax:
		return fault(protocol.InvalidRequest, "a member id is required, and names and ids must not exceed %d bytes", protocol.StringMax)
	case !joins && !g.exists:
		return fault(protocol.GroupIDNotFound, "Streams group %s not found.", g.id)
	case !joins && c.InstanceID != "" && holder == nil:
		return fault(protocol.UnknownMemberID, "Instance id %s is unknown.", c.InstanceID)
	case !joins && c.InstanceID != "" && holder != known:
		return fencedBy(holder, c)
	case holder != nil && holder != known && holder.epoch != staticLeaveEpoch:
		return fault(protocol.UnreleasedInstanceID, "Static member %s with instance id %s cannot join: member %s has that instance id.", c.MemberID, c.InstanceID, holder.id)
	case holder != nil && holder != known:
		b.was, b.next = holder, *holder
		b.next.id, b.next.epoch, b.next.previousEpoch, b.next.sessionEnds = c.MemberID, 0, 0, 0
	case known == nil && !joins:
		return fault(protocol.UnknownMemberID, "Member %s is not a member of group %s.", c.MemberID, g.id)
	case known == nil && g.cfg.MaxSize > 0 && len(g.members) >= g.cfg.MaxSize:
		return fault(protocol.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", g.cfg.MaxSize)
	case known != nil:
		b.next = *known
		return b.checkEpoch(known)
	}
	return protocol.Fault{}
}

// longestName is that of all that records have of a heartbeat, in bytes.
func longestName(c *protocol.HeartbeatStreams) int {
	f := &fields{}
	m := member{tags: c.Tags, says: says{instanceID: c.InstanceID, rack: c.Rack, process: c.Process, clientID: c.ClientID, clientHost: c.ClientHost}}
	if c.Endpoint != nil {
		m.endpoint = *c.Endpoint
	}
	if f.member(&m); c.Topology != nil {
		f.topology(c.Topology)
	}
	return max(len(c.MemberID), f.longest)
}

func fencedBy(holder *member, c *protocol.HeartbeatStreams) protocol.Fault {
	return fault(protocol.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", c.MemberID, c.InstanceID, holder.id)
}

// checkEpoch fences members of another epoch than the log's. One that comes with the epoch before may not have seen the answer that took it further: it may
// go on if it has nothing that it should not. Source: throwIfStreamsGroupMemberEpochIsInvalid.
func (b *beat) checkEpoch(m *member) protocol.Fault {
	epoch := b.c.MemberEpoch
	if epoch == joinEpoch || epoch == m.epoch {
		return protocol.Fault{}
	}
	if epoch == m.previousEpoch && epoch < m.epoch && b.c.Owned != nil {
		if in, all := m.assigned.counts(b.c.Owned); in == all {
			return protocol.Fault{}
		}
	}
	return fault(protocol.FencedMemberEpoch, "The member sent epoch %d, but the coordinator has %d. It must abandon its tasks and rejoin.", epoch, m.epoch)
}

// chooseTopology is that of the group after a join. Who is behind gets no say; a new one counts when nobody runs the old one. Source: maybeUpdateTopology, which never
// takes another one.
func (b *beat) chooseTopology() (*protocol.Topology, protocol.Fault) {
	g, offered := b.g, b.c.Topology
	if reason := invalid(offered); reason != "" {
		return nil, fault(protocol.StreamsInvalidTopology, "%s", reason)
	}
	if n := named(offered); n > namedMax {
		return nil, fault(protocol.StreamsInvalidTopology, "The topology has %d topic references across its subtopologies; the maximum is %d.", n, namedMax)
	}
	alone := len(g.members) == 0 || len(g.members) == 1 && b.was != nil
	switch {
	case g.topology != nil && sameTopology(g.topology, offered):
		return g.topology, protocol.Fault{}
	case g.topology == nil || alone:
		return offered, protocol.Fault{}
	case g.topology.Epoch > offered.Epoch:
		return g.topology, protocol.Fault{}
	}
	return nil, fault(protocol.InvalidRequest, "Group %s runs a different topology. Stop all its members before starting the new one.", g.id)
}

// namedMax bounds a topology: planning one of n takes up to n*n steps, and other groups wait meanwhile. Kafka has no such bound.
const namedMax = 5000

// named counts the subtopologies and the topics that each of them names.
func named(t *protocol.Topology) (n int) {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		n += 1 + len(s.Sources) + len(s.Sinks) + len(s.Repartitions) + len(s.Changelogs)
	}
	return n
}

// invalid says what is wrong with a topology in itself; empty if nothing is.
func invalid(t *protocol.Topology) string {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, log := range s.Changelogs {
			if log.Partitions != 0 {
				return fmt.Sprintf("Changelog topic %s must have an undefined partition count, but it is set to %d.", log.Name, log.Partitions)
			}
		}
		for _, c := range s.Copartitioned {
			out := func(max int) func(int16) bool { return func(at int16) bool { return at < 0 || int(at) >= max } }
			if slices.ContainsFunc(c.Sources, out(len(s.Sources))) || slices.ContainsFunc(c.Repartitions, out(len(s.Repartitions))) {
				return fmt.Sprintf("Subtopology %s joins topics that it does not read.", s.ID)
			}
		}
	}
	return ""
}

// describe puts what the request says into next.
func (b *beat) describe() {
	c, m := b.c, &b.next
	set := func(to *string, s string) {
		if s != "" {
			*to = s
		}
	}
	set(&m.instanceID, c.InstanceID)
	set(&m.rack, c.Rack)
	set(&m.process, c.Process)
	m.clientID, m.clientHost = c.ClientID, c.ClientHost
	if c.RebalanceTimeout >= 0 {
		m.rebalanceTimeout = int32(min(c.RebalanceTimeout.Milliseconds(), math.MaxInt32))
	}
	if c.Topology != nil {
		m.topologyEpoch = c.Topology.Epoch
	}
	if c.Endpoint != nil {
		m.endpoint = *c.Endpoint
	}
	if c.TagsSet {
		m.tags = slices.SortedFunc(slices.Values(c.Tags), func(a, b protocol.ConfigEntry) int { return strings.Compare(a.Key, b.Key) })
	}
}

// accept answers who is or becomes a member with the next step to its target.
func (b *beat) accept(topology *protocol.Topology, out *step.Out) protocol.Fault {
	g, c, next := b.g, b.c, &b.next
	b.describe()
	next.hear(c)
	isNew, members := g.members[c.MemberID] == nil, len(g.members)
	why := step.Why{}
	switch {
	case b.was == nil:
		members++
		why = because(incident.Joined, next, "joined")
		if len(g.members) == 0 {
			g.delayEnds = b.now.Mono + g.cfg.InitialDelay
		}
	case topology != g.topology || !next.sharesAlike(b.was):
		why = because(incident.Subscribed, next, "changed its topology or metadata")
	case g.epoch == g.targetEpoch && next.warm(g.cfg.AcceptableLag):
		why = because(incident.Other, next, "has caught up on a warm-up task")
	}
	if b.was != nil && isNew {
		g.tombstones(b.was, out)
	}
	if isNew || !next.sameMetadata(b.was) {
		out.Records = append(out.Records, g.memberRecord(next))
	}
	before := *next
	if topology != g.topology { // its tasks were those of the old one; as it joins, it has none in hand
		next.state, next.assigned, next.revoking, next.target = stable, holding{}, holding{}, holding{}
	}
	if b.was != nil && (isNew || topology != g.topology) {
		out.Records = append(out.Records, g.targetMemberRecord(next.id, next.target))
	}
	if topology != g.topology {
		out.Records = append(out.Records, g.topologyRecord(topology))
	}
	epoch := g.look(topology, members, why, out)
	if f := b.reconcile(); f.Failed() {
		return f
	}
	if isNew || !next.sameAssignment(&before) {
		out.Records = append(out.Records, g.currentRecord(next))
	}
	if m := g.members[c.MemberID]; m != nil {
		m.sessionEnds = b.now.Mono + g.cfg.SessionTimeout
		m.hear(c)
	} else {
		g.joiner = c
	}
	if c.Shutdown {
		g.shutdown = c.MemberID
	}
	told := c.MemberEpoch == joinEpoch || !next.assigned.same(before.assigned) || !next.isAll(c.Owned)
	out.Answer(c, b.answer(topology, epoch, len(out.Records) > 0, told))
	return protocol.Fault{}
}

// isAll reports that the member says that it has all it may have, or says nothing. Else it may have missed an answer.
func (m *member) isAll(owned *protocol.Tasks) bool {
	if owned == nil {
		return true
	}
	in, all := m.assigned.counts(owned)
	return in == all && all == m.assigned.len()
}

// hear remembers how far the stores of a member are.
func (m *member) hear(c *protocol.HeartbeatStreams) {
	if c.Offsets != nil {
		m.offsets = c.Offsets
	}
	if c.EndOffsets != nil {
		m.endOffsets = c.EndOffsets
	}
}

func (b *beat) answer(topology *protocol.Topology, epoch int32, changed, told bool) *protocol.StreamsHeartbeat {
	g, m := b.g, &b.next
	quiet := b.now.Mono - g.lastChange
	if changed {
		quiet = 0
	}
	waits := changed || epoch > g.targetEpoch || !m.settled(g.targetEpoch)
	a := &protocol.StreamsHeartbeat{
		Answer: protocol.Answer{ID: b.c.ID}, MemberID: m.id, MemberEpoch: m.epoch, Interval: step.Interval(len(g.members), waits, quiet, g.cfg.HeartbeatInterval),
		OffsetInterval: g.cfg.OffsetInterval, AcceptableLag: g.cfg.AcceptableLag, EndpointEpoch: g.endpointEpoch, Describe: b.asks(topology),
	}
	if told {
		a.Tasks = m.assigned.tasks()
	}
	if b.c.EndpointEpoch != g.endpointEpoch {
		a.Endpoints = g.endpoints(topology)
	}
	a.Statuses, a.Missing = g.statuses(m, topology, epoch)
	return a
}

// statuses says what keeps the group from its work, and which topics somebody has to make.
func (g *Group) statuses(m *member, topology *protocol.Topology, epoch int32) (out []protocol.StreamsStatus, missing []protocol.NewTopic) {
	add := func(code protocol.StreamsStatusCode, format string, args ...any) {
		out = append(out, *trouble(code, format, args...))
	}
	if m.topologyEpoch < topology.Epoch {
		add(protocol.StaleTopology, "The member's topology has epoch %d, the group's has %d.", m.topologyEpoch, topology.Epoch)
	}
	p := g.planFor(topology)
	if p.trouble != nil {
		out = append(out, *p.trouble)
	} else if epoch > g.targetEpoch {
		add(protocol.AssignmentDelayed, "Task assignment is pending until the configured delay has passed.")
	}
	if g.shutdown != "" {
		add(protocol.ShutdownApplication, "Member %s failed and requested a shutdown of the application.", g.shutdown)
	}
	return out, p.missing
}
