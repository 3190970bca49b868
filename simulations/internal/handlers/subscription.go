package handlers

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const (
	tickInterval = 500 * time.Millisecond
	mailboxDelay = 200 * time.Microsecond
	// patience bounds the waits for a transaction, a revocation and a drain.
	patience = 3 * time.Second
)

// subscription holds a Dispatcher, as the type of that name in transport/protoclient does.
type subscription struct {
	*program
	dispatcher        *client.Dispatcher
	monitor           *monitor
	edge, producer    actors.PID
	inbox             []any
	busyUntil         time.Duration // the inbox waits
	timer             sim.Event
	draining, leaving bool

	supervised []*handler          // one actor, or the routees
	spawned    map[string]*handler // by chain
	sent       uint64              // the sequence of the last delivery
	submitted  []*transaction      // by request ID
	results    actors.PID          // of those
}

func (p *program) subscribe() {
	s := &subscription{program: p, monitor: newMonitor(p.Workload), spawned: map[string]*handler{}}
	s.edge = p.cluster.System().Edge("subscription", func(m any) {
		s.inbox = append(s.inbox, m)
		s.after(p.draw.Exp(mailboxDelay), s.receive)
	})
	config := client.Dispatching{
		Consumption: client.Consumption{
			Routes: p.cluster.Routes(), Group: Group, Members: []actors.PID{s.edge}, RevokeWait: patience,
		},
		Topics: func() []string { return []string{InputTopic} },
		Queue:  p.Kind == Queue, Rules: p.Rules, Logger: p.process.Logger(p.countLog),
	}
	if config.Queue {
		config.Rules.DeliveriesMax = 0
	} else if p.DeadLetters() {
		config.DeadLetterTopic = DeadLetterTopic
	}
	var err error
	s.dispatcher, err = client.NewDispatcher(p.cluster.System(), config)
	p.must(err)
	s.timer = p.process.After(0, s.step)
	s.startHandlers()
	if p.Kind == Copier {
		s.startProducer()
		s.dispatcher.DeliverByOffset()
	}
	s.control(p.Faults, 6*time.Second, s.drain)
	s.control(p.Pauses, time.Second, s.pause)
	s.control(p.Seeks, time.Second, s.seek)
}

func (s *subscription) control(enabled bool, mean time.Duration, do func()) {
	if enabled {
		s.sometimes(mean, func() { s.after(0, do) })
	}
}

// after schedules an input for the dispatcher.
func (s *subscription) after(wait time.Duration, do func()) {
	s.process.After(wait, func() {
		do()
		s.step()
	})
}

func (s *subscription) receive() {
	if s.now() < s.busyUntil {
		s.after(s.busyUntil-s.now(), s.receive)
		return
	}
	message := s.inbox[0]
	s.inbox = s.inbox[1:]
	s.trace("%T %+v", message, message)
	s.monitor.receive(message)
	s.dispatcher.Receive(s.now(), message)
	switch m := message.(type) {
	case *protocol.ConsumerEnded:
		if !s.leaving {
			s.world.Fail("a consumer has ended: %v", client.ErrorOf(m.Fault))
		}
		s.exit()
	case *protocol.ProducerEnded: // a late request of an earlier process has fenced it
		s.exit()
	}
}

func (s *subscription) step() {
	for _, effect := range s.dispatcher.Poll(s.now()) {
		switch e := effect.(type) {
		case *client.Delivery:
			s.deliver(s.monitor.delivered(e))
		case client.HandlerFailure:
			s.trace("failure %+v", e)
			s.monitor.reported(e)
		case client.HandlerHung:
			s.hung(e.Delivery)
		case client.ClaimUnblocked:
			s.unblocked(e.Owner.(*transaction))
		}
	}
	wait := min(s.dispatcher.Due()-s.now(), time.Hour)
	if s.draining && !s.leaving {
		s.continueDrain()
		wait = min(wait, tickInterval)
	}
	s.world.Cancel(s.timer)
	s.timer = s.process.After(wait, s.step)
}

func (s *subscription) drain() {
	s.trace("drain")
	s.seen["applications drained"]++
	s.draining = true
	s.dispatcher.Drain(s.now())
}

func (s *subscription) continueDrain() {
	work, silence := s.dispatcher.Unfinished(s.now())
	if work.Active == 0 && (work.Silent+work.Queued == 0 || silence >= patience) {
		s.leaving = true
		s.cluster.System().Send(s.dispatcher.Consumer(), &protocol.StopConsuming{Head: protocol.Head{ReplyTo: s.edge}})
	}
}

func (s *subscription) pause() {
	partition := s.draw.Int32N(int32(s.Partitions))
	s.setPaused(partition, true)
	s.resumeLater(partition)
}

func (s *subscription) resumeLater(partition int32) {
	s.after(s.draw.Duration(0, time.Second), func() {
		if partition == 0 && s.stalls() && !s.cured {
			s.resumeLater(partition)
		} else {
			s.setPaused(partition, false)
		}
	})
}

func (s *subscription) setPaused(partition int32, paused bool) {
	s.trace("partition %d paused: %v", partition, paused)
	s.monitor.setPaused(partition, paused)
	s.dispatcher.SetPaused(paused, []client.Partition{{Topic: InputTopic, Partition: partition}})
}

// seek skips no unhandled record.
func (s *subscription) seek() {
	leases := s.dispatcher.Leases()
	if len(leases) == 0 {
		return
	}
	lease := oneOf(s.draw, leases...)
	partition := lease.Partition.Partition
	offset := s.draw.Between(0, s.committed[partition])
	s.trace("seek to %d/%d", partition, offset)
	s.seeks[partition] = append(s.seeks[partition], offset)
	s.monitor.seek(lease, offset)
	s.dispatcher.SeekTo(lease, client.Position{Offset: offset})
	if !s.healed && s.draw.Chance(0.3) { // again, before the records of this one are received
		s.busyUntil = s.now() + 20*time.Millisecond
		s.after(10*time.Millisecond, s.seek)
	}
}
