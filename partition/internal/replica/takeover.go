package replica

import (
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/producer"
)

// A new producer's first batches can still be in flight to the previous leader, which may hang, while the Java client
// sends the next ones here. If the log took those, the first could never follow. Such a producer looks like one whose
// state has expired, so for a while after a takeover both must retry.

// takeoverWait covers a client's default request.timeout.ms, 30 s, and the time that it takes to notice a new leader.
const takeoverWait = 40 * time.Second

// takeover is what a leader knows about its predecessor.
type takeover struct {
	pending bool          // another node has led since this one did
	until   time.Duration // monotonic
}

// noteTakeover starts the wait in the first turn of a leader.
func (m *Machine) noteTakeover(now time.Duration) {
	if m.takeover.pending && m.role == Leading {
		m.takeover = takeover{until: now + takeoverWait}
	}
}

// checkSequence gives the verdict on a batch that needs no verification by a transaction coordinator.
func (m *Machine) checkSequence(now Now, h producer.Identified, behind bool) producer.Verdict {
	refuse := func(code protocol.Code, reason string) producer.Verdict {
		return producer.Verdict{Fault: protocol.Fault{Code: code, Reason: reason}}
	}
	if behind && h.BaseSequence == 0 && !m.producers.Knows(h.ProducerID) { // it has wrapped
		return refuse(protocol.OutOfOrderSequence, "an earlier batch must be retried first")
	}
	m.noteTakeover(now.Mono)
	v := m.producers.CheckIdentified(h, behind)
	if v.Append() && now.Mono < m.takeover.until && m.producers.MayLackFirstBatches(h.Header) {
		m.producers.Expect(h.Header, now.Wall.UnixMilli())
		return refuse(protocol.NotEnoughReplicas, // which all clients retry
			"nothing was written: the producer's first batches may still be in flight to the previous leader")
	}
	return v
}
