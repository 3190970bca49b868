package replica

import (
	"fmt"
	"math"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/producer"
)

// Follower is what a replica knows that copies the log of another.
type Follower struct {
	Leader protocol.NodeID // NoNode: nobody leads
	Epoch  protocol.LeaderEpoch
	InSync bool // as the controller decided it
	// Members is how many are in sync; MinISR how many have to be.
	Members, MinISR int

	end int64 // of its own log, exclusive
	hw  int64 // as the leader said last, never beyond end; what was known before, until it says more
	// agrees: up to end the log is that of the leader in this epoch. Before it is known nothing the replica has counts for the leader.
	agrees bool
}

// Follow takes a decision of the controller: that another replica leads from now on, or nobody. What only a leader can answer is refused. log is where
// the log stands; its HighWatermark counts for the first role alone.
func (m *Machine) Follow(f Follower, config *protocol.LogConfig, log Log, out *Out) {
	m.config = config
	if m.role == Following && m.follower.Epoch == f.Epoch && m.follower.Leader == f.Leader {
		m.follower.Members, m.follower.MinISR = f.Members, f.MinISR
		if m.follower.InSync != f.InSync {
			m.follower.InSync = f.InSync
			m.awaits.WakeAll(out.wake)
		}
		return
	}
	f.end, f.hw = log.End, log.HighWatermark
	if m.role != Offline {
		f.hw = min(m.HighWatermark(), f.end)
	}
	fault := protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: fmt.Sprintf("node %d is the leader", f.Leader)}
	if f.Leader == protocol.NoNode {
		fault.Reason = "the partition has no leader"
	}
	m.stopLeading(fault, out)
	m.awaits.WakeAll(out.wake)
	m.role, m.fault, m.follower = Following, fault, f
	m.takeover.pending = m.takeover.pending || f.Leader != protocol.NoNode
}

// stopLeading refuses whatever waits for the leader that this replica was.
func (m *Machine) stopLeading(fault protocol.Fault, out *Out) {
	if m.leader == nil {
		return
	}
	m.refuseHeld(fault, out)
	m.leader.Resign(fault.Code, out.acknowledge)
	m.endDeletions(math.MaxInt64, fault, out)
	m.sealing.former = new(m.leader.seal())
	m.acknowledgedEnd = max(m.acknowledgedEnd, m.leader.acknowledged)
	m.leader = nil
}

// AcknowledgedEnd is where the records end that this replica has acknowledged with acks=1 in its earlier terms since
// its log was opened, or 0.
func (m *Machine) AcknowledgedEnd() int64 { return m.acknowledgedEnd }

// DropAcknowledged notes a truncation to an offset, and returns how many offsets below AcknowledgedEnd it removes.
func (m *Machine) DropAcknowledged(to int64) (offsets int64) {
	offsets = max(0, m.acknowledgedEnd-to)
	m.acknowledgedEnd -= offsets
	return offsets
}

// Copy decides about batches that the leader sent. They are written as they are, offsets and epochs included: what it says of them is true, and only
// what the way here may have done to them is checked. The error says why they are not taken; then nothing is.
func (m *Machine) Copy(epoch protocol.LeaderEpoch, from int64, batches []byte, out *Out) error {
	if m.role != Following || epoch != m.follower.Epoch || from != m.follower.end {
		return fmt.Errorf("fetched records are for epoch %d from offset %d, but this replica is in epoch %d and ends at %d", epoch, from, m.follower.Epoch, m.follower.end)
	}
	out.Begin, out.End = m.follower.end, m.follower.end
	for rest := record.Batch(batches); len(rest) > 0; {
		b, err := m.firstOf(rest, out.End)
		if err != nil {
			out.forgetAppends()
			return err
		}
		out.Batches, out.Bytes, out.End = append(out.Batches, b), out.Bytes+len(b), b.NextOffset()
		rest = rest[len(b):]
	}
	for _, b := range out.Batches {
		if mutation.Is(mutation.ProducersNotCopied) {
			break
		}
		if ended, ok := m.producers.Replay(b); ok && ended.Aborted {
			out.Aborted = append(out.Aborted, ended)
		}
	}
	return nil
}

// firstOf is the first batch of what the leader sent, if it can come after what ends at next.
func (m *Machine) firstOf(rest record.Batch, next int64) (record.Batch, error) {
	size, err := record.Peek(rest) // with its magic, which no CRC covers
	if err != nil {
		return nil, fmt.Errorf("incomplete batch at offset %d: %w", next, err)
	}
	b := rest[:size]
	switch {
	case b.ComputeCRC() != b.CRC():
		return nil, fmt.Errorf("the CRC of the batch at offset %d does not match", b.BaseOffset())
	case b.BaseOffset() < next || b.LastOffsetDelta() < 0 || protocol.LeaderEpoch(b.LeaderEpoch()) > m.follower.Epoch:
		return nil, fmt.Errorf("batch has base offset %d and epoch %d, expected offset at least %d and epoch at most %d", b.BaseOffset(), b.LeaderEpoch(), next, m.follower.Epoch)
	}
	return b, nil
}

// Copied says that what Copy put into Batches is in the log.
func (m *Machine) Copied(out *Out) {
	if len(out.Batches) > 0 {
		m.producers.Commit()
		m.follower.end = out.End
	}
	out.forgetAppends()
}

// Heard takes what the leader said of its high watermark, and that the logs agree up to here.
func (m *Machine) Heard(epoch protocol.LeaderEpoch, hw int64) {
	if m.role == Following && epoch == m.follower.Epoch {
		m.follower.agrees, m.sealing.former = true, nil
		m.follower.hw = max(m.follower.hw, min(hw, m.follower.end))
	}
}

// Agrees reports whether the log is known to be that of the leader, as far as it goes.
func (m *Machine) Agrees() bool {
	return m.role == Following && (m.follower.agrees || mutation.Is(mutation.ProgressBeforeCut))
}

// Truncated says that the log was cut, or began anew at its end, because the leader's is another; producers are those of what is left. Below the high
// watermark that happens only after an unclean election, which the caller has made sure of or reported.
func (m *Machine) Truncated(start, end int64, producers *producer.State) {
	invariant.Check(m.role != Leading, "%v is cut to %d while it leads", m.partition.TopicPartition, end)
	if m.start = start; !mutation.Is(mutation.ProducersNotCut) {
		m.producers = producers
	}
	if mutation.Is(mutation.WatermarkBelowStart) {
		start = 0
	}
	m.follower.end, m.follower.hw = end, max(start, min(m.follower.hw, end))
}
