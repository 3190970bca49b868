package whole

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/classic"
	"github.com/troupe-broker/troupe/group/internal/consumer"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// stepMembers lets the machine of the group's protocol decide. A group without members changes its protocol with the first that joins by
// another: what the log has of the old one is removed first. Source: GroupMetadataManager.getOrMaybeCreateConsumerGroup,
// classicGroupJoin.
func (g *Group) stepMembers(now step.Now, in step.Command, out *step.Out) {
	beat, modern := in.(*protocol.HeartbeatConsumer)
	_, classicJoin := in.(*protocol.JoinGroup)
	switch joins := classicJoin || modern && beat.MemberEpoch == 0; {
	case joins && g.refusesJoin(in, out):
	case g.share != nil && modern:
		refuseBeat(beat, g.notConsumers(beat), out)
	case g.share != nil:
		g.share.Step(now, in, out)
	case g.tasks != nil && joins && g.empty() && g.logged():
		g.replaceBy(in, out)
	case g.tasks != nil && modern:
		refuseBeat(beat, g.notConsumers(beat), out)
	case g.tasks != nil:
		g.tasks.Step(now, in, out)
	case modern && g.consumer == nil && g.upgrades(beat):
		g.upgrade(now, beat, out)
	case modern && g.consumer == nil && !joins:
		refuseBeat(beat, g.notConsumers(beat), out)
	case joins && g.empty() && g.logged() && modern == (g.consumer == nil):
		g.replaceBy(in, out)
	default:
		g.membersFor(now, modern && joins, out).Step(now, in, out)
		g.decided(out)
	}
}

// refusesJoin answers a join that is wrong in itself, so that no group changes its protocol for somebody who does not become a member. Source:
// GroupCoordinatorService.joinGroup, throwIfConsumerGroupHeartbeatRequestIsInvalid.
func (g *Group) refusesJoin(in step.Command, out *step.Out) bool {
	if m, ok := in.(*protocol.HeartbeatConsumer); ok && g.consumer == nil && g.Exists() {
		return consumer.Refuses(g.settings.Consumer(g.id), m, out)
	}
	if m, ok := in.(*protocol.JoinGroup); ok && g.classic == nil && g.Exists() && !g.settings.Classic().Allows(m.SessionTimeout) {
		out.Answer(m, m.Failed(protocol.InvalidSessionTimeout))
		return true
	}
	return false
}

// replaceBy removes what the log has of members, and lets the first of another protocol join then.
func (g *Group) replaceBy(in step.Command, out *step.Out) {
	out.Records = append(out.Records, g.members().Tombstone()...)
	g.removed(out)
	g.writing.then = in
}

// membersFor is the machine of the group's protocol, or a new one for who joins, or asks, first.
func (g *Group) membersFor(now step.Now, modern bool, out *step.Out) members {
	switch {
	case modern && g.consumer == nil && g.empty() && !g.logged():
		g.classic, g.consumer = nil, consumer.New(g.id, g.settings.Consumer(g.id))
	case g.members() == nil:
		g.classic = classic.New(g.id, g.settings.Classic())
	default:
		return g.members()
	}
	g.members().Loaded(now, out)
	return g.members()
}

// notConsumers says why a member cannot be one of a consumer group.
func (g *Group) notConsumers(m *protocol.HeartbeatConsumer) string {
	switch {
	case g.Exists():
		return "Group " + g.id + " is not a consumer group."
	case m.MemberEpoch < 0:
		return "Group " + g.id + " not found."
	}
	return "Consumer group " + g.id + " not found."
}

// refuseBeat answers a heartbeat: there is no such consumer group.
func refuseBeat(m *protocol.HeartbeatConsumer, reason string, out *step.Out) {
	answer := m.Failed(protocol.GroupIDNotFound).(*protocol.ConsumerHeartbeat)
	answer.Reason = reason
	out.Answer(m, answer)
}

// upgrades reports whether the heartbeat makes a classic group with members one of the consumer protocol. Source:
// GroupMetadataManager.validateOnlineUpgrade.
func (g *Group) upgrades(m *protocol.HeartbeatConsumer) bool {
	return m.MemberEpoch == 0 && g.classic != nil && !g.classic.Empty() && g.classic.ProtocolType() == "consumer" && g.settings.Upgrades() &&
		len(g.classic.Members()) < g.settings.Consumer(g.id).MaxSize
}

// upgrade turns a classic group into one of the consumer protocol, with its members, and then lets the sender in. Source:
// GroupMetadataManager.convertToConsumerGroup.
func (g *Group) upgrade(now step.Now, m *protocol.HeartbeatConsumer, out *step.Out) {
	if g.classic.Protocol() == "" { // before its first generation
		out.Answer(m, m.Failed(protocol.CoordinatorLoadInProgress))
		return
	}
	var members []consumer.ClassicMember
	for _, o := range g.classic.Members() {
		members = append(members, consumer.ClassicMember(o))
	}
	if consumer.CustomAssignor(g.classic.Protocol(), members) {
		refuseBeat(m, "Cannot upgrade classic group "+g.id+" to consumer group because an unsupported custom assignor is in use.", out)
		return
	}
	records, ok := consumer.FromClassic(g.id, now, g.classic.Generation(), g.classic.Protocol(), members)
	if !ok {
		refuseBeat(m, "Cannot upgrade classic group "+g.id+" to consumer group because the embedded consumer protocol is malformed.", out)
		return
	}
	if g.classic.Logged() {
		records = slices.Concat(g.classic.Tombstone(), records)
	}
	out.Records = records
	g.writing = &writing{migrates: true, again: g.classic.Again(), then: m}
}

// downgrade turns a group that only classic members are left in into a classic one. Source:
// GroupMetadataManager.convertToClassicGroup.
func (g *Group) downgrade(now step.Now, out *step.Out) {
	if g.consumer == nil || !g.consumer.Downgrade() || !g.settings.Downgrades() {
		return
	}
	generation, left := g.consumer.ClassicMembers()
	var members []classic.Member
	for _, o := range left {
		members = append(members, classic.Member(o))
	}
	config := g.settings.Classic()
	_, record, ok := classic.FromMembers(g.id, config, now, generation, members)
	if !ok || config.MaxSize > 0 && len(members) > config.MaxSize {
		return
	}
	out.Records = append(g.consumer.Tombstone(), record)
	g.writing = &writing{migrates: true}
}

// migrated begins to live by the other protocol. Who waits for the old one is told to join again, as the member it is.
func (g *Group) migrated(now step.Now, w *writing, out *step.Out) {
	if g.consumer != nil {
		g.classic = nil // in its first generation there is nothing in the log to be taken back, and Replay does not see it go
	}
	out.Replies = append(out.Replies, w.again...)
	g.Loaded(now, out)
}
