package protocol

import "github.com/troupe-broker/troupe/actors"

// Listener is an address under which a broker is reached, by listener name.
type Listener struct {
	Name, Protocol, Host string
	Port                 int32
}

// Registration is what a broker says about itself when it starts.
type Registration struct {
	Node        NodeID
	Incarnation [16]byte // chosen by the process at its start
	Member      uint64   // who it is to raft; it goes with the directory of the metadata log
	Rack        string
	Listeners   []Listener
	Peer        string // host:port where other nodes reach it; empty: nowhere
	// Clean says that its logs hold everything they held: the broker was shut down in order before, or its machine has run since.
	Clean bool
	// Agreed are its own values of the settings that must be the same on all nodes, in order of key.
	Agreed []ConfigEntry
	Build  string // the release it runs, for people
	Level  int16  // the newest level of a cluster that it supports (image.Level); 0 if it is from before there were levels
	// ShutDownBy is the incarnation whose clean shutdown left the logs as they are; zero if there is no proof of one.
	ShutDownBy [16]byte
	// Former are the member ids that it had with the same partition data, before its metadata log was replaced.
	Former []uint64
	// Seen is from before this start.
	Seen MetadataSeen
	// Empty says that its log directories have never held a partition.
	Empty bool
	// SecretTopics are those that its settings name.
	SecretTopics []string
	// Stores are the object stores for tiered storage that its settings name.
	Stores StoreLocations
	// Profile is its config.Profile.
	Profile []ConfigEntry
}

// ReserveNodeID asks the controller for a free node.id. The response is a BrokerRegistered with Node.
type ReserveNodeID struct {
	Head
	Request string // the same in every retry
}

// Refused implements actors.Refusable.
func (m *ReserveNodeID) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *ReserveNodeID) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &BrokerRegistered{Answer: Answer{m.ID}, Fault: f, Controller: NoNode}
}

// RegisterBroker asks the controller to take a broker into the cluster. It may be asked again and again: an incarnation is registered once.
type RegisterBroker struct {
	Head
	Cluster string // that the broker belongs to
	Broker  Registration
	// Applied is the position of the broker's metadata.
	Applied MetadataPosition
}

// Refused implements actors.Refusable.
func (m *RegisterBroker) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *RegisterBroker) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &BrokerRegistered{Answer: Answer{m.ID}, Fault: f, Controller: NoNode}
}

// BrokerRegistered answers RegisterBroker. With NotController it says which node is the controller, and where, as far as that is known.
type BrokerRegistered struct {
	Answer
	Fault
	Controller NodeID
	Peer       string // its Registration.Peer
	// RolledBack says that the controller lacks Registration.Seen.
	RolledBack bool
	// Forked says that it lacks RegisterBroker.Applied too.
	Forked bool
	// Node is the ID that ReserveNodeID has reserved.
	Node NodeID
}

// BrokerHeartbeat tells the controller that a broker is there. It is not answered: what follows from it is agreed and comes as metadata.
type BrokerHeartbeat struct {
	Node        NodeID
	Incarnation [16]byte
	Applied     int64 // MetadataOffset of the newest image that is in force on the broker, with everything it hosts
	Ready       bool  // it can serve clients
	Leaving     bool  // it is about to stop: others shall lead
}

// MemberMessage is a message of raft from another member.
type MemberMessage struct{ Message []byte }

// UnregisterBroker asks the controller to forget a broker that does not come back (KIP-631).
type UnregisterBroker struct {
	Head
	Node NodeID
	By   Requester
}

// Refused implements actors.Refusable.
func (m *UnregisterBroker) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *UnregisterBroker) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &BrokerUnregistered{Answer: Answer{m.ID}, Fault: f}
}

// BrokerUnregistered answers UnregisterBroker.
type BrokerUnregistered struct {
	Answer
	Fault
}

// UpdateFeatures asks the controller for other levels of features (KIP-584): for all of them, or for none.
type UpdateFeatures struct {
	Head
	Features     []FeatureUpdate
	ValidateOnly bool
	By           Requester
}

// FeatureUpdate is the level that a feature shall have; 0 is none.
type FeatureUpdate struct {
	Name  string
	Level int16
	Way   UpdateWay
}

// UpdateWay says whether a level may be lowered. Source: FeatureUpdate.UpgradeType.
type UpdateWay int8

// The ways.
const (
	Upgrade         UpdateWay = 1
	SafeDowngrade   UpdateWay = 2 // if nothing is lost by it
	UnsafeDowngrade UpdateWay = 3
)

// Refused implements actors.Refusable.
func (m *UpdateFeatures) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *UpdateFeatures) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &FeaturesUpdated{Answer: Answer{m.ID}, Fault: f}
}

// FeaturesUpdated answers UpdateFeatures.
type FeaturesUpdated struct {
	Answer
	Fault
}

// PromiseFounding asks a node that belongs to no cluster to let the node that asks found one for both. It may promise that to one node only.
type PromiseFounding struct {
	Head
	Node NodeID
}

// Refused implements actors.Refusable.
func (m *PromiseFounding) Refused(actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &FoundingPromised{Answer: Answer{m.ID}}
}

// FoundingPromised answers PromiseFounding.
type FoundingPromised struct {
	Answer
	Promised bool
}

// ControllerAnswer is the answer to a ControllerCommand.
type ControllerAnswer interface {
	actors.Reply
	SetCorrelationID(id uint64)
	// Misdirected reports whether it comes from a node that is not the controller: nothing was done.
	Misdirected() bool
}

// Misdirected implements ControllerAnswer.
func (m *BrokerRegistered) Misdirected() bool { return m.Code == NotController }

// Misdirected implements ControllerAnswer.
func (m *BrokerUnregistered) Misdirected() bool { return m.Code == NotController }

// Misdirected implements ControllerAnswer.
func (m *FeaturesUpdated) Misdirected() bool { return m.Code == NotController }

// Misdirected implements ControllerAnswer.
func (m *ScramCredentialsAltered) Misdirected() bool {
	return len(m.Users) > 0 && m.Users[0].Code == NotController
}

// Misdirected implements ControllerAnswer.
func (m *TopicsCreated) Misdirected() bool { return topicsMisdirected(m.Topics) }

// Misdirected implements ControllerAnswer.
func (m *TopicsDeleted) Misdirected() bool { return topicsMisdirected(m.Topics) }

// Misdirected implements ControllerAnswer.
func (m *PartitionsCreated) Misdirected() bool { return topicsMisdirected(m.Topics) }

// Misdirected implements ControllerAnswer.
func (m *ConfigsAltered) Misdirected() bool {
	return len(m.Resources) > 0 && m.Resources[0].Code == NotController
}

// Misdirected implements ControllerAnswer.
func (m *LeadersElected) Misdirected() bool {
	return len(m.Partitions) > 0 && m.Partitions[0].Code == NotController
}

// Misdirected implements ControllerAnswer.
func (m *ProducerIDsAllocated) Misdirected() bool { return m.Code == NotController }

// Misdirected implements ControllerAnswer: every node answers what it knows.
func (m *QuorumDescribed) Misdirected() bool { return false }

// topicsMisdirected looks at one row: a node that does not decide says so in all of them.
func topicsMisdirected(rows []TopicResult) bool {
	return len(rows) > 0 && rows[0].Code == NotController
}
