package controller

import (
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/cluster/quota"
)

// Now is what a decision takes from the world.
type Now struct {
	Wall time.Time
	// Rand is 64 bits of chance at each call; topic ids are made of it.
	Rand func() uint64
	// Static are the settings of the controller's broker, sorted (config.Sort): defaults of topics come from them.
	Static []protocol.ConfigEntry
	// Self is the node that decides.
	Self protocol.NodeID
	// Mutations are what clients changed lately, which Decide adds to; nil: no quota holds anybody.
	Mutations *quota.Mutations
	Mono      time.Duration // for these
	// Alive reports whether the process of another registered broker was heard of just now. Nil: none was.
	Alive func(protocol.NodeID) bool
	// Logs returns what the replicas of a leaderless partition have reported, and has the others requested.
	// Nil: logs are not compared.
	Logs func(protocol.TopicPartition, *image.Partition) Survey
	// Full and Busy are the brokers that new replicas and new leaders avoid, according to gossip.
	Full, Busy []protocol.NodeID
	// Reports returns the gossiped load of the brokers, and Spending remembers the space of recent moves. Without them,
	// only the receiving broker limits a move.
	Reports  func() map[protocol.NodeID]placement.Report
	Spending *Spending
	// ProducerIDFloor is the lowest producer ID that this controller may allocate.
	ProducerIDFloor protocol.ProducerID
	// Restore is what a cluster begins with if this controller founds it; nil: it begins empty.
	Restore *protocol.Restore
	// RestoredRecords reads this node's copy of the catalog of tiered storage, and does not block. It may be nil.
	RestoredRecords func(topic protocol.TopicID, partitions int32) protocol.RestoredRecords
}

func (n *Now) alive(node protocol.NodeID) bool {
	return node == n.Self || n.Alive != nil && n.Alive(node)
}

// Decided is what follows from a command.
type Decided struct {
	// Records to fold, in order; none if nothing changes.
	Records []image.Record
	// Size is about that of Records in an entry, in bytes.
	Size int
	// Answer is the reply, to be sent to ReplyTo of the command's Head when the records are in force; nil if the command is none of
	// this package's.
	Head   protocol.Head
	Answer any
	// Events are what the log tells of Records when they are in force.
	Events []Event
}

// changeMax bounds the records of one command, in bytes. They are in one entry, which must fit into a message between nodes: half of that. Kafka: 10,000
// records (QuorumController.MAX_RECORDS_PER_USER_OP).
const changeMax = 64 << 20

// Decide decides one command against an image. It changes neither; what it returns shares memory with the command.
func Decide(img *image.Image, now Now, command any) Decided {
	out := decide(img, now, command)
	out.Size = sizeOf(out.Records, changeMax)
	refusal := fault(protocol.PolicyViolation, "The change is too large: split it into several requests.")
	if out.Size <= changeMax {
		refusal = checkRoom(img, command, out.Records)
	}
	if !refusal.Failed() {
		refusal = checkLevel(img, out.Records...)
	}
	if c, ok := command.(protocol.ControllerCommand); ok && refusal.Failed() {
		_, answer := c.FailedWith(refusal)
		return Decided{Head: out.Head, Answer: answer}
	}
	return out
}

func decide(img *image.Image, now Now, command any) Decided {
	d := &decider{img: img, now: now}
	switch c := command.(type) {
	case *protocol.CreateTopics:
		return d.reply(c.Head, c.By, d.createTopics(c))
	case *protocol.DeleteTopics:
		return d.reply(c.Head, c.By, d.deleteTopics(c))
	case *protocol.CreatePartitions:
		return d.reply(c.Head, c.By, d.createPartitions(c))
	case *protocol.AlterConfigs:
		return d.reply(c.Head, c.By, d.alterConfigs(c))
	case *protocol.AlterScramCredentials:
		return d.reply(c.Head, c.By, d.alterScramCredentials(c))
	case *protocol.AlterToken:
		return d.reply(c.Head, c.By, d.alterToken(c))
	case *protocol.CreateACLs:
		return d.reply(c.Head, c.By, d.createACLs(c))
	case *protocol.DeleteACLs:
		return d.reply(c.Head, c.By, d.deleteACLs(c))
	case *protocol.AlterQuotas:
		return d.reply(c.Head, c.By, d.alterQuotas(c))
	case *protocol.ElectLeaders:
		return d.reply(c.Head, c.By, d.electLeaders(c))
	case *protocol.ReassignPartitions:
		return d.reply(c.Head, c.By, d.reassignPartitions(c))
	case *protocol.AlterPartitions:
		answer := d.alterPartitions(c)
		return Decided{Records: d.records, Head: c.Head, Answer: answer} // too many to tell of
	case *protocol.RegisterBroker:
		return d.reply(c.Head, protocol.Requester{}, d.registerBroker(c))
	case *protocol.ReserveNodeID:
		return d.reply(c.Head, protocol.Requester{}, d.reserveNodeID(c))
	case *protocol.UnregisterBroker:
		return d.reply(c.Head, c.By, d.unregisterBroker(c))
	case *protocol.UpdateFeatures:
		return d.reply(c.Head, c.By, d.updateFeatures(c))
	case *protocol.AllocateProducerIDs:
		return d.reply(c.Head, protocol.Requester{}, d.allocateProducerIDs(c))
	case *protocol.ReserveProducerIDs:
		return d.reply(c.Head, c.By, d.reserveProducerIDs(c))
	case *protocol.TruncateMirror:
		_, answer := c.FailedWith(d.truncateMirror(c))
		return d.reply(c.Head, c.By, answer)
	case *protocol.BeginRestore:
		_, answer := c.FailedWith(d.beginRestore(c))
		return d.reply(c.Head, c.By, answer)
	case *protocol.AdvanceRestore:
		_, answer := c.FailedWith(d.advanceRestore(c))
		return Decided{Records: d.records, Head: c.Head, Answer: answer} // the restorer logs it
	case *protocol.NoteRemoteStore:
		_, answer := c.FailedWith(d.noteRemoteStore(c))
		return Decided{Records: d.records, Head: c.Head, Answer: answer} // periodic, so neither logged nor audited
	}
	return Decided{}
}

// decider is one decision under way.
type decider struct {
	img     *image.Image
	now     Now
	records []image.Record
	broker  *config.Broker // nil until asked for
	wait    time.Duration  // that the quota of who asks wants

	requested *placement.Budget // of a client's reassignments; nil until one adds a replica
	tables    map[string]string // see tableOwners
}

func (d *decider) reply(head protocol.Head, by protocol.Requester, answer any) Decided {
	return Decided{Records: d.records, Head: head, Answer: answer, Events: Events(d.img, by, d.records)}
}

func (d *decider) add(records ...image.Record) { d.records = append(d.records, records...) }

// Values are the settings in force on a node: its own (static) under those of the cluster and of the node that img has, as far as they fit.
func Values(img *image.Image, node protocol.NodeID, static []protocol.ConfigEntry) config.Values {
	v := config.Values{Static: Static(img, static), Default: img.DefaultBrokerConfig(), Dynamic: img.BrokerConfig(node)}
	if members := profilesInForce(img); members != nil {
		v.Dynamic = v.SafestDynamic(members)
	}
	return v.Fitting()
}

func (d *decider) values() config.Values { return Values(d.img, d.now.Self, d.now.Static) }

// defaults are those settings, read.
func (d *decider) defaults() *config.Broker {
	if d.broker == nil {
		b, err := config.NewBroker(d.values())
		invariant.Check(err == nil, "the settings of broker %d that fit cannot be read: %v", d.now.Self, err)
		d.broker = b
	}
	return d.broker
}

func fault(code protocol.Code, reason string) protocol.Fault {
	return protocol.Fault{Code: code, Reason: reason}
}

// producerIDBlock is how many producer ids are given out at once. Source: ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE.
const producerIDBlock = 1000

func (d *decider) allocateProducerIDs(c *protocol.AllocateProducerIDs) *protocol.ProducerIDsAllocated {
	first := max(d.img.NextProducerID, d.now.ProducerIDFloor)
	out := &protocol.ProducerIDsAllocated{Answer: protocol.Answer{ID: c.ID}}
	if first+producerIDBlock < first {
		out.Fault = fault(protocol.UnknownServerError, "Exhausted all producerIds as the next block's end producerId has exceeded the int64 type limit")
		return out
	}
	if mutation.Is(mutation.ProducerIDsAgain) {
		out.First, out.Count = first, producerIDBlock
		return out
	}
	d.add(&image.ProducerIDsReserved{Node: c.Node, First: first, Next: first + producerIDBlock})
	out.First, out.Count = first, producerIDBlock
	return out
}
