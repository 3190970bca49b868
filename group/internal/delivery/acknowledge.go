package delivery

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Acknowledge applies a member's acknowledgements, all or none, and reports whether the state must be stored. The code
// is InvalidRequest if they are malformed or reach beyond the records in flight, and InvalidRecordState if the member
// does not hold the records, nothing is in flight, or renewal is disabled. Records below the start are ignored.
//
// Source: SharePartition.acknowledge, KafkaApis.validateAcknowledgementBatches.
func (p *Partition) Acknowledge(c *Config, now time.Duration, member string, batches []protocol.Acknowledgement) (changed bool, code protocol.Code) {
	if !wellFormed(batches) {
		return false, protocol.InvalidRequest
	}
	var edits []edit
	for _, b := range batches {
		if b.Last < p.start {
			continue
		}
		if b.Last >= p.end && p.start < p.end {
			return false, protocol.InvalidRequest
		}
		if b.Last >= p.end || !p.has(member, max(b.First, p.start), b.Last) {
			return false, protocol.InvalidRecordState
		}
		for first := b.First; first <= b.Last; {
			kind, last := said(&b, first)
			if last >= p.start {
				if kind == protocol.AckRenew && c.NoRenewal {
					return false, protocol.InvalidRecordState
				}
				edits = append(edits, edit{first, last, p.outcome(c, kind, now)})
				changed = changed || kind != protocol.AckRenew
			}
			first = last + 1
		}
	}
	p.edit(edits)
	return changed, protocol.None
}

// wellFormed reports whether batches ascend without overlap, and have one known type or one for each offset.
func wellFormed(batches []protocol.Acknowledgement) bool {
	unknown := func(t protocol.AckType) bool { return t < protocol.AckGap || t > protocol.AckRenew }
	before := int64(-1)
	for _, b := range batches {
		typed := len(b.Types) == 1 || int64(len(b.Types)) == b.Last-b.First+1
		if b.First <= before || b.Last < b.First || !typed || slices.ContainsFunc(b.Types, unknown) {
			return false
		}
		before = b.Last
	}
	return true
}

// outcome is what becomes of records by what a member says.
func (p *Partition) outcome(c *Config, kind protocol.AckType, now time.Duration) func(*run) {
	switch kind {
	case protocol.AckReject:
		return c.giveUp(protocol.CauseRejected)
	case protocol.AckRelease:
		return p.release(c, now)
	case protocol.AckRenew:
		return func(r *run) { r.until = now + c.Lock }
	default:
		return finish
	}
}

// has reports whether a member holds all offsets from first to last.
func (p *Partition) has(member string, first, last int64) bool {
	i, _ := slices.BinarySearchFunc(p.runs, first, func(r run, at int64) int { return cmp.Compare(r.last, at) })
	for ; i < len(p.runs) && p.runs[i].first <= last; i++ {
		if r := &p.runs[i]; r.fate != acquired || r.member != member {
			return false
		}
	}
	return true
}

// said is the type of an offset in an acknowledgement, and up to where it is the same.
func said(b *protocol.Acknowledgement, first int64) (kind protocol.AckType, last int64) {
	if len(b.Types) == 1 {
		return b.Types[0], b.Last
	}
	at := first - b.First
	for last = first; last < b.Last && b.Types[last+1-b.First] == b.Types[at]; last++ {
	}
	return b.Types[at], last
}
