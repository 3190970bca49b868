package client

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// shareAcquisition is the state of the records of one Acquired. They have one lock, so the broker holds either all the
// unsettled ones or none.
type shareAcquisition struct {
	number    uint64
	session   *shareSession
	tp        protocol.TopicPartition
	records   []sharedRecord // in offset order
	unsettled int
	unsent    []protocol.Acknowledgement
	renewAt   time.Duration // never while a renewal is in flight, or if the group allows none
	expiresAt time.Duration // the broker's lock ends no later
}

type sharedRecord struct {
	offset  int64
	bytes   int
	settled bool
}

const shareNever = time.Duration(math.MaxInt64)

// fill takes the records of an acquired range and returns their size. It acknowledges compacted offsets as gaps.
func (a *shareAcquisition) fill(of protocol.ShareAcquired, records []protocol.Record) (bytes int) {
	next := of.First
	for i := range records {
		r := sharedRecord{offset: records[i].Offset, bytes: records[i].Size()}
		a.acknowledge(next, r.offset-1, protocol.AckGap)
		a.records = append(a.records, r)
		bytes += r.bytes
		next = r.offset + 1
	}
	a.acknowledge(next, of.Last, protocol.AckGap)
	a.unsettled = len(records)
	return bytes
}

// locked notes a response that has locked the records, or renewed the lock.
func (a *shareAcquisition) locked(now time.Duration, m *protocol.ShareFetched) {
	a.renewAt, a.expiresAt = now+m.Lock/3, now+m.Lock
	if m.Settings.NoRenewal {
		a.renewAt = shareNever
	}
}

// between returns the records with offsets from first to last.
func (a *shareAcquisition) between(first, last int64) []sharedRecord {
	from, _ := slices.BinarySearchFunc(a.records, first, func(r sharedRecord, offset int64) int {
		return cmp.Compare(r.offset, offset)
	})
	to := from
	for to < len(a.records) && a.records[to].offset <= last {
		to++
	}
	return a.records[from:to]
}

func (a *shareAcquisition) holdsAny(first, last int64) bool {
	return slices.ContainsFunc(a.between(first, last), func(r sharedRecord) bool { return !r.settled })
}

// settle acknowledges the unsettled records from first to last, and returns their number and size.
func (a *shareAcquisition) settle(first, last int64, kind protocol.AckType) (count, bytes int) {
	records := a.between(first, last)
	for i, r := range records {
		if !r.settled {
			records[i].settled = true
			a.acknowledge(r.offset, r.offset, kind)
			count++
			bytes += r.bytes
		}
	}
	a.unsettled -= count
	return count, bytes
}

// acknowledge adds a range, which may be empty, to the unsent acknowledgements.
func (a *shareAcquisition) acknowledge(first, last int64, kind protocol.AckType) {
	n := len(a.unsent)
	switch {
	case first > last:
	case n > 0 && a.unsent[n-1].Last+1 == first && a.unsent[n-1].Types[0] == kind:
		a.unsent[n-1].Last = last
	default:
		a.unsent = append(a.unsent, protocol.Acknowledgement{First: first, Last: last, Types: []protocol.AckType{kind}})
	}
}

// takeAcks removes and returns the unsent acknowledgements in offset order, with a renewal if that is due.
func (a *shareAcquisition) takeAcks(now time.Duration) []protocol.Acknowledgement {
	if a.renewAt <= now {
		a.renewAt = shareNever
		for _, r := range a.records {
			if !r.settled {
				a.acknowledge(r.offset, r.offset, protocol.AckRenew)
			}
		}
	}
	acks := a.unsent
	a.unsent = nil
	slices.SortFunc(acks, func(x, y protocol.Acknowledgement) int { return cmp.Compare(x.First, y.First) })
	return acks
}

// putBack undoes takeAcks for a request that the broker did not handle.
func (a *shareAcquisition) putBack(acks []protocol.Acknowledgement) {
	for _, ack := range acks {
		if ack.Types[0] == protocol.AckRenew {
			a.renewAt = 0
		} else {
			a.unsent = append(a.unsent, ack)
		}
	}
}

// countAcks returns how many offsets are acknowledged with one of the types.
func countAcks(acks []protocol.Acknowledgement, kinds ...protocol.AckType) (n int64) {
	for _, ack := range acks {
		if slices.Contains(kinds, ack.Types[0]) {
			n += ack.Last - ack.First + 1
		}
	}
	return n
}

// decodeAcquired returns the records of each acquired range of a row.
func decodeAcquired(row *protocol.ShareFetchedRow) ([][]protocol.Record, error) {
	out := make([][]protocol.Record, len(row.Acquired))
	for i, from := 0, int64(0); i < len(out) && from != math.MaxInt64; {
		records, rest, err := decode(row.Batches, max(from, row.Acquired[i].First), nil)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			for i < len(out) && row.Acquired[i].Last < r.Offset {
				i++
			}
			if i < len(out) && row.Acquired[i].First <= r.Offset {
				out[i] = append(out[i], r)
			}
		}
		from = rest
	}
	return out, nil
}
