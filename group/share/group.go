package share

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Config is what settings say about one group.
type Config struct {
	SessionTimeout    time.Duration // share.session.timeout.ms
	HeartbeatInterval time.Duration // share.heartbeat.interval.ms
	MaxSize           int           // group.share.max.size, members
}

// Group is the machine of one share group.
type Group struct {
	id  string
	cfg Config

	// Hard state: changed by Replay only.
	exists  bool // the log holds something of this group
	epoch   int32
	hash    int64 // of the topics subscribed to, as they were at epoch
	members map[string]*member
	states  map[protocol.TopicPartition]*protocol.ShareState

	// Soft state.
	img     *image.Image // the newest seen; nil before the first step
	looked  int64        // TopologyOffset of the topics that hash is compared with
	asked   subscribers  // of the members; nil: not known since they changed
	saving  map[protocol.TopicPartition]bool
	head    []byte        // see step.Record; nil until one needs it
	retryAt time.Duration // not before: the log did not take a step of ours

	// openedWith has, for an OpenShare that is being stored, the other partitions that it has in saving.
	openedWith map[protocol.TopicPartition][]protocol.TopicPartition
}

// member is one member. Hard state, but for its session.
type member struct {
	id, rack, clientID, clientHost string
	topics                         []string // in order
	sessionEnds                    time.Duration
	epoch                          int32 // that it was told last; 0 if that is not known
}

var _ step.Machine = (*Group)(nil)

// retryWait is how long the machine waits before it tries again what the log did not take.
const retryWait = time.Second

// New is a group that nobody has joined.
func New(groupID string, cfg Config) *Group {
	return &Group{
		id: groupID, cfg: cfg, members: map[string]*member{}, states: map[protocol.TopicPartition]*protocol.ShareState{},
		saving: map[protocol.TopicPartition]bool{}, looked: -1,
		openedWith: map[protocol.TopicPartition][]protocol.TopicPartition{},
	}
}

// Reconfigure takes new settings; they hold from the next heartbeat of each member on.
func (g *Group) Reconfigure(cfg Config) { g.cfg = cfg }

// Step decides one command.
func (g *Group) Step(now step.Now, in step.Command, out *step.Out) {
	g.img = now.Image
	switch c := in.(type) {
	case *protocol.HeartbeatShare:
		g.heartbeat(now, c, out)
	case *protocol.DescribeGroup:
		out.Answer(c, g.describe(c))
	case *protocol.DescribeShares:
		g.describeStates(c, out)
	case *protocol.AlterShares:
		g.alter(now, c, out)
	case *protocol.JoinGroup:
		out.Answer(in, in.Failed(protocol.InconsistentGroupProtocol))
	case *protocol.SyncGroup, *protocol.HeartbeatGroup, *protocol.LeaveGroup:
		out.Answer(in, in.Failed(protocol.UnknownMemberID))
	default:
		out.Answer(in, in.Failed(protocol.GroupIDNotFound))
	}
}

// Deadline is when the next session ends.
func (g *Group) Deadline() time.Duration {
	at := step.Never
	for _, m := range g.members { // in no order: only the least counts
		at = min(at, m.sessionEnds)
	}
	return max(at, g.retryAt)
}

// Tick removes the members that were not heard of.
func (g *Group) Tick(now step.Now, out *step.Out) {
	g.img = now.Image
	var gone []string
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		if g.members[id].sessionEnds <= now.Mono {
			gone = append(gone, id)
		}
	}
	if len(gone) > 0 {
		g.remove(now, gone, incident.Silent, "sent no heartbeat within its session timeout", out)
	}
}

// remove takes members out.
func (g *Group) remove(now step.Now, gone []string, cause, why string, out *step.Out) {
	for _, id := range gone {
		out.Records = append(out.Records, g.record(kindMember, id, nil))
	}
	after := maps.Clone(g.members)
	maps.DeleteFunc(after, func(id string, _ *member) bool { return slices.Contains(gone, id) })
	g.bump(now, after, because(cause, g.members[gone[0]], why), out)
}

// bump writes the next epoch of the group; after are its members then.
func (g *Group) bump(now step.Now, after map[string]*member, why step.Why, out *step.Out) {
	g.looked = now.Image.TopologyOffset
	out.Records = append(out.Records, g.groupRecord(g.epoch+1, hashTopics(after, now.Image)))
	out.Rebalanced = &step.Rebalanced{Protocol: "share", Epoch: g.epoch + 1, Members: len(after), Why: why}
}

// because says that a member is the reason.
func because(cause string, m *member, why string) step.Why {
	return step.Why{Cause: cause, Client: m.clientID, Host: m.clientHost, Reason: "member " + m.id + " " + why}
}

// MetadataChanged looks whether topics changed that members subscribe to.
func (g *Group) MetadataChanged(now step.Now, out *step.Out) {
	g.img = now.Image
	if len(g.members) == 0 || g.looked == now.Image.TopologyOffset {
		return
	}
	if g.looked = now.Image.TopologyOffset; hashTopics(g.members, now.Image) != g.hash {
		g.bump(now, g.members, step.Why{Cause: incident.Topics, Reason: "the subscribed topics or their partitions changed"}, out)
	}
}

// Loaded begins the sessions of the members found in the log.
func (g *Group) Loaded(now step.Now, out *step.Out) {
	for _, m := range g.members { // in no order: each for itself
		m.sessionEnds = now.Mono + g.cfg.SessionTimeout
	}
	g.MetadataChanged(now, out)
}

// Appended begins the sessions of new members.
func (g *Group) Appended(now step.Now, _ *step.Out) {
	for _, m := range g.members { // in no order: each for itself
		if m.sessionEnds == 0 {
			m.sessionEnds, m.epoch = now.Mono+g.cfg.SessionTimeout, g.epoch
		}
	}
}

// NotAppended tries again after a while.
func (g *Group) NotAppended(now step.Now, _ protocol.Code, _ *step.Out) {
	g.looked, g.retryAt = -1, now.Mono+retryWait
}

// Exists reports that the log holds something of the group.
func (g *Group) Exists() bool { return g.exists }

// Empty reports that the group has no member.
func (g *Group) Empty() bool { return len(g.members) == 0 }

// Subscribed reports whether a member is subscribed to the topic.
func (g *Group) Subscribed(topic string) bool {
	for _, m := range g.members { // in no order: one is enough
		if _, ok := slices.BinarySearch(m.topics, topic); ok {
			return true
		}
	}
	return false
}

// Weight is how many bytes the members say.
func (g *Group) Weight() (bytes int) {
	for _, m := range g.members { // in no order: a sum
		bytes += m.weight()
	}
	return bytes
}

// Adds is by how many bytes a heartbeat makes that more. That of a group that is not there yet is asked of an empty Group.
func (g *Group) Adds(c *protocol.HeartbeatShare) int {
	switch m := g.members[c.MemberID]; {
	case c.MemberEpoch < joinEpoch, m == nil && c.MemberEpoch != joinEpoch: // it leaves, or is told that it is no member
		return 0
	case m == nil:
		return described(c, nil).weight()
	default:
		return described(c, m).weight() - m.weight()
	}
}

func (m *member) weight() int {
	return step.MemberWeight(m.id, m.clientID, m.clientHost, m.rack) + step.TopicsWeight(m.topics)
}

// State is Kafka's name of the state. Source: ShareGroup.ShareGroupState.
func (g *Group) State() string {
	switch {
	case !g.exists:
		return "Dead"
	case len(g.members) == 0:
		return "Empty"
	}
	return "Stable"
}

// Listed is the group as ListGroups shows it.
func (g *Group) Listed() protocol.ListedGroup {
	return protocol.ListedGroup{GroupID: g.id, ProtocolType: "share", State: g.State(), Type: "share"}
}

func (g *Group) describe(c *protocol.DescribeGroup) *protocol.GroupDescribed {
	out := &protocol.GroupDescribed{Answer: protocol.Answer{ID: c.ID}, GroupID: g.id, State: g.State(), Epoch: g.epoch, AssignmentEpoch: g.epoch, Protocol: AssignorName}
	ids := slices.SortedFunc(maps.Keys(g.members), strings.Compare)
	for _, id := range ids {
		m := g.members[id]
		out.Members = append(out.Members, protocol.DescribedMember{
			Member: protocol.Member{GroupID: g.id, MemberID: id, ClientID: m.clientID, ClientHost: m.clientHost},
			Rack:   m.rack, MemberEpoch: m.epoch, Topics: m.topics, Assigned: g.subscribers().assign(m, g.img),
		})
	}
	return out
}

func (g *Group) subscribers() subscribers {
	if g.asked == nil {
		g.asked = subscribersOf(g.members)
	}
	return g.asked
}

// CheckCommit says that there are no offsets to commit. Source: ShareGroup.validateOffsetCommit.
func (g *Group) CheckCommit(*protocol.CommitOffsets) protocol.Code { return protocol.GroupIDNotFound }

// CheckFetch allows the request, which finds no offsets. Kafka also responds without an error.
func (g *Group) CheckFetch(*protocol.FetchOffsets) protocol.Code { return protocol.None }

// CheckDeleteOffsets says that there are no offsets to delete.
func (g *Group) CheckDeleteOffsets() protocol.Code { return protocol.GroupIDNotFound }

// CheckDelete says whether the group may be deleted.
func (g *Group) CheckDelete() protocol.Code {
	if !g.Empty() {
		return protocol.NonEmptyGroup
	}
	return protocol.None
}

// Expiry says that nothing of the group expires by itself.
func (g *Group) Expiry() (since time.Time, subscribed func(topic string) bool, ok bool) {
	return time.Time{}, g.Subscribed, false
}
