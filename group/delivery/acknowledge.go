package delivery

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Acknowledge does what a member says about records that it has, all of it or nothing. It reports whether there is something to be stored.
// InvalidRequest if what is said makes no sense or is about records that nobody was given yet, InvalidRecordState if the member does not have them
// (any more). Records below start are passed over: they are done.
//
// Source: SharePartition.acknowledge, ShareFetchRequest.validate.
func (p *Partition) Acknowledge(c *Config, now time.Duration, member string, batches []protocol.Acknowledgement) (changed bool, code protocol.Code) {
	var edits []edit
	before := int64(-1)
	for _, b := range batches {
		if b.First <= before || b.Last < b.First || len(b.Types) != 1 && int64(len(b.Types)) != b.Last-b.First+1 {
			return false, protocol.InvalidRequest
		}
		if before = b.Last; b.Last < p.start {
			continue
		}
		if b.Last >= p.end {
			return false, protocol.InvalidRequest
		}
		if !p.has(member, max(b.First, p.start), b.Last) {
			return false, protocol.InvalidRecordState
		}
		for first := b.First; first <= b.Last; {
			kind, last := said(&b, first)
			do, ok := c.said(kind, now)
			if !ok {
				return false, protocol.InvalidRequest
			}
			if changed = changed || kind != protocol.AckRenew; last >= p.start {
				edits = append(edits, edit{first, last, do})
			}
			first = last + 1
		}
	}
	p.edit(edits)
	return changed && len(edits) > 0, protocol.None
}

// said is what becomes of records by what a member says.
func (c *Config) said(kind protocol.AckType, now time.Duration) (do func(*run), ok bool) {
	switch kind {
	case protocol.AckGap, protocol.AckAccept:
		return finish, true
	case protocol.AckReject:
		return c.giveUp(protocol.CauseRejected), true
	case protocol.AckRelease:
		return c.release(now), true
	case protocol.AckRenew:
		return func(r *run) { r.until = now + c.Lock }, true
	}
	return nil, false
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
