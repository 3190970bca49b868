package client

import (
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client/internal/dispatch"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Dispatching configures a Dispatcher.
type Dispatching struct {
	// Consumption has one member, which shows its messages to Dispatcher.Receive. Its Topics are ignored.
	Consumption Consumption
	Topics      func() []string // sorted; called before each heartbeat, in the consumer's turn
	Queue       bool            // the group is a share group
	Start       Position        // for partitions without a committed offset
	Rules       DispatchRules
	// DeadLetterTopic is needed if Rules.DeliveriesMax is set.
	DeadLetterTopic string
	Logger          *slog.Logger
}

// Dispatcher connects the rules of failure handling to a consumer. It is the part of a subscription that
// transport/protoclient and the simulator share; applications use the former. Like a Reader it is not an actor, and
// only one goroutine at a time may use it.
type Dispatcher struct {
	*dispatch.Machine
	config   Dispatching
	system   *actors.System
	consumer actors.PID
	letters  actors.PID                      // the producer of dead letters
	seeks    map[protocol.TopicPartition]int // that the consumer has not confirmed

	requests           map[uint64]any // letterWrite or dispatch.Commit
	request            uint64
	standby, suspended bool // as last sent
	unenforcedLimit    int  // the delivery limit of a share group without a dead-letter topic; otherwise 0
	warned             bool // that the share group has no dead-letter topic
	warnedOfOrder      bool // or no key order
	effects            []any
}

type letterWrite struct {
	dispatch.DeadLetter
	full bool
}

// standby makes a consumer subscribe to nothing, so that its group reassigns its partitions.
type standby bool

// NewDispatcher spawns the consumer.
func NewDispatcher(system *actors.System, config Dispatching) (d *Dispatcher, err error) {
	d = &Dispatcher{Machine: dispatch.New(config.Rules), config: config, system: system, requests: map[uint64]any{}}
	d.seeks = map[protocol.TopicPartition]int{}
	c := config.Consumption
	c.Credit, c.subscribed, c.startFrom = config.Rules.Credit, config.Topics, config.Start
	c.existing = map[protocol.TopicID]int32{}
	for _, name := range config.Topics() {
		topic, _ := c.Routes.Topic(name)
		c.existing[topic.ID] = topic.Partitions
	}
	c = c.withDefaults()
	spec := Consume(c)
	if config.Queue {
		spec = Share(Sharing{
			Routes: c.Routes, Group: c.Group, Topics: config.Topics, Member: c.Members[0], ClientID: c.ClientID,
			Credit: c.Credit, CreditBytes: c.CreditBytes,
		})
	}
	spec.Messages = math.MaxInt // credit bounds the acknowledgements, and a huge Credit would overflow the default
	d.consumer, err = system.Spawn(spec)
	if err == nil && config.DeadLetterTopic != "" {
		d.letters, err = system.Spawn(Produce(Production{Routes: c.Routes}))
	}
	return d, err
}

// Consumer takes protocol.StopConsuming.
func (d *Dispatcher) Consumer() actors.PID { return d.consumer }

// Stop ends the dispatcher's actors at once.
func (d *Dispatcher) Stop() {
	d.system.Stop(d.consumer)
	d.system.Stop(d.letters)
}

// Receive takes any message to the member.
func (d *Dispatcher) Receive(now time.Duration, message any) {
	switch m := message.(type) {
	case *protocol.PartitionAssigned:
		d.Assign(m.Lease, m.Offset)
	case *protocol.Delivered:
		if d.seeks[m.Partition] == 0 {
			d.Add(m)
		}
	case *protocol.RevokePartition:
		d.Revoke(m.Number)
	case *protocol.PartitionRevoked:
		d.Close(m.Number, m.Lost)
	case repositioned:
		d.Close(m.previous, false)
		d.Assign(m.Lease, 0)
	case sought:
		d.seeks[protocol.TopicPartition(m)]--
	case *Acquired:
		d.acquired(m)
	case *AcquisitionLost:
		d.Close(m.Number, true)
	case *protocol.RecordsProduced:
		d.letterWritten(now, m)
	case *protocol.Transacted:
		commit := d.requests[m.ID].(dispatch.Commit)
		delete(d.requests, m.ID)
		if !d.Committed(commit, m.Code) {
			d.config.Logger.Warn("cannot commit acknowledged records in a transaction; committing them without one",
				"topic", commit.Input.Topic, "partition", commit.Input.Partition.Partition, "error", ErrorOf(m.Fault))
		}
	}
}

func (d *Dispatcher) acquired(m *Acquired) {
	d.unenforcedLimit = 0
	if !m.DeadLetters {
		d.unenforcedLimit = m.DeliveryLimit
	}
	if !m.KeyOrder && d.config.Rules.Mode == dispatch.PerKey && !d.warnedOfOrder {
		d.warnedOfOrder = true
		d.config.Logger.Warn("records of a key can overtake each other: set share.key.order.enable on the share group")
	}
	grant := dispatch.Grant{Deliveries: m.Deliveries, DeliveryLimit: m.DeliveryLimit, DeadLetters: m.DeadLetters}
	d.Acquire(protocol.Lease{Number: m.Number, Topic: m.Topic, Partition: m.Partition}, m.Records, grant)
}

func (d *Dispatcher) warnOfDeliveryLimit(f dispatch.Failure) {
	if d.unenforcedLimit > 0 && f.Deliveries >= d.unenforcedLimit && !d.warned {
		d.warned = true
		d.config.Logger.Warn("the share group has no dead-letter topic, so a record is retried beyond "+
			"share.delivery.count.limit; set errors.deadletterqueue.topic.name", "limit", d.unenforcedLimit)
	}
}

// Poll carries out the effects for the cluster. It returns those for the holder, which are valid until the next call:
// *Delivery, HandlerFailure, HandlerHung and ClaimUnblocked.
func (d *Dispatcher) Poll(now time.Duration) []any {
	clear(d.effects)
	d.effects = d.Machine.Poll(now, d.effects[:0])
	d.throttle()
	rest := d.effects[:0]
	for _, effect := range d.effects {
		switch e := effect.(type) {
		case dispatch.Progress, dispatch.Spent:
			d.system.Send(d.consumer, effect)
		case dispatch.Settlement:
			d.system.Send(d.consumer, &Settle{Number: e.Number, First: e.First, Last: e.Last, Type: e.Type})
		case dispatch.Abandoned:
			d.config.Logger.Warn(abandonedWarning, "topic", e.Topic, "partition", e.Partition.Partition)
		case dispatch.Commit:
			d.send(e.Producer, &protocol.Transact{Done: []*protocol.Delivered{e.Input}}, e)
		case dispatch.DeadLetter:
			d.writeLetter(letterWrite{e, true})
		case dispatch.Failure:
			d.warnOfDeliveryLimit(e)
			rest = append(rest, effect)
		default:
			rest = append(rest, effect)
		}
	}
	return rest
}

// throttle leaves records to other members while this one would not deliver them.
func (d *Dispatcher) throttle() {
	switch {
	case d.config.Queue && d.suspended == d.Accepting():
		d.suspended = !d.suspended
		d.system.Send(d.consumer, &SuspendFetching{Suspended: d.suspended})
	case !d.config.Queue && d.config.Consumption.Group != "" && d.standby != d.Standby():
		d.standby = !d.standby
		d.system.Send(d.consumer, standby(d.standby))
	}
}

// SeekTo moves one of Leases. Nothing that was read before is delivered afterwards.
func (d *Dispatcher) SeekTo(lease protocol.Lease, to Position) {
	d.Discard(lease.Number)
	d.seeks[lease.Partition]++
	d.system.Send(d.consumer, seek{lease.Partition, to})
}

func (d *Dispatcher) send(to actors.PID, command actors.Command, about any) {
	d.request++
	d.requests[d.request] = about
	command.SetHead(d.config.Consumption.Members[0], d.request)
	d.system.Send(to, command)
}

func (d *Dispatcher) writeLetter(w letterWrite) {
	d.send(d.letters, &protocol.ProduceRecords{
		Topic: d.config.DeadLetterTopic, Partition: protocol.AnyPartition,
		Records: []protocol.Record{DeadLetterOf(w.Failure, d.config.Consumption.Group, w.full)},
	}, w)
}

func (d *Dispatcher) letterWritten(now time.Duration, m *protocol.RecordsProduced) {
	w := d.requests[m.ID].(letterWrite)
	delete(d.requests, m.ID)
	err := ErrorOf(m.Fault)
	if m.Code == protocol.MessageTooLarge && w.full {
		d.config.Logger.Warn("a record is too large for the dead-letter topic; writing only its position",
			"topic", w.Topic, "partition", w.Partition, "offset", w.Record.Offset)
		d.writeLetter(letterWrite{w.DeadLetter, false})
		return
	}
	if err != nil {
		err = fmt.Errorf("writing to the dead-letter topic %s: %w", d.config.DeadLetterTopic, err)
	}
	d.DeadLettered(now, w.DeadLetter, err)
}

// ErrorOf returns nil for a fault that is none, and otherwise an error that wraps its code.
func ErrorOf(f protocol.Fault) error {
	switch {
	case !f.Failed():
		return nil
	case f.Reason == "":
		return f.Code
	}
	return fmt.Errorf("%s: %w", f.Reason, f.Code)
}
