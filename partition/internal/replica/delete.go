package replica

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// DeletionsMax bounds the DeleteRecords in flight in one partition; further ones are refused with THROTTLING_QUOTA_EXCEEDED.
const DeletionsMax = 1000

// deletion is a DeleteRecords that waits for the log start.
type deletion struct {
	command *protocol.DeleteRecords
	before  int64 // exclusive
}

// deleteRecords has the log start moved (KIP-107). Source: ReplicaManager.deleteRecords, Partition.deleteRecordsOnLeader.
func (m *Machine) deleteRecords(c *protocol.DeleteRecords, out *Out) {
	d := deletion{c, c.Before}
	hw := m.HighWatermark()
	if d.before == -1 {
		d.before = hw
	}
	fault := m.refuses(c.Partition)
	switch {
	case fault.Failed():
	case m.config.OnlyCompacts():
		fault = protocol.Fault{Code: protocol.PolicyViolation, Reason: "cleanup.policy is compact without delete"}
	case d.before < 0 || d.before > hw:
		fault = protocol.Fault{
			Code: protocol.OffsetOutOfRange, Reason: fmt.Sprintf("offset %d is not between 0 and the high watermark %d", c.Before, hw),
		}
	case d.before <= m.deletedBefore():
	case len(m.deletions) >= DeletionsMax:
		fault = protocol.Fault{Code: protocol.ThrottlingQuotaExceeded, Reason: "too many deletions in flight"}
	default:
		m.deletions = append(m.deletions, d)
		if d.before > m.savedStart() {
			out.Starts = append(out.Starts, d.before)
		}
		return
	}
	m.deleted(c, fault, out)
}

// Trimmed says that the log starts at start now, or that fault was in the way of what was asked for below upTo, exclusive. What is to be answered must not
// leave before the new start is shown.
func (m *Machine) Trimmed(upTo, start int64, fault protocol.Fault, out *Out) {
	m.start = start
	m.answerDeletions(out)
	if fault.Failed() {
		m.endDeletions(upTo, fault, out)
	}
}

// KeepsFrom says where the files of a tiered log begin, or 0, and whether the start of the whole log is known.
func (m *Machine) KeepsFrom(local int64, known bool) { m.local, m.unstarted = local, !known }

// StartUnsaved precedes Trimmed. It says how many offsets below the new start a crash could bring back.
func (m *Machine) StartUnsaved(offsets int64) { m.unsaved = offsets }

// savedStart is the start offset after a crash, at least.
func (m *Machine) savedStart() int64 { return m.start - m.unsaved }

// deletedBefore is below which records are gone here and on every replica that could be the next to lead.
func (m *Machine) deletedBefore() int64 { return min(m.savedStart(), m.leader.lowStart()) }

// answerDeletions answers whose records are gone for good.
func (m *Machine) answerDeletions(out *Out) {
	if len(m.deletions) > 0 {
		m.endDeletions(m.deletedBefore(), protocol.Fault{}, out)
	}
}

// endDeletions answers who asked for nothing but what is below upTo, exclusive.
func (m *Machine) endDeletions(upTo int64, fault protocol.Fault, out *Out) {
	m.deletions = slices.DeleteFunc(m.deletions, func(d deletion) bool {
		if d.before <= upTo {
			m.deleted(d.command, fault, out)
		}
		return d.before <= upTo
	})
	if len(m.deletions) == 0 {
		m.deletions = nil
	}
}

// deleted answers a DeleteRecords with where the log begins everywhere, or with why it does not.
func (m *Machine) deleted(c *protocol.DeleteRecords, fault protocol.Fault, out *Out) {
	low := int64(-1)
	if !fault.Failed() {
		low = m.deletedBefore()
		m.leader.deleted = max(m.leader.deleted, low)
	}
	out.reply(c.ReplyTo, &protocol.RecordsDeleted{Answer: protocol.Answer{ID: c.ID}, Fault: fault, LowWatermark: low})
}
