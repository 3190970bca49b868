package client

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// credit is how much an actor may be given before it acknowledges.
type credit struct{ records, bytes int }

// lane is the flow of one partition from the log to the actor that has it:
//
//	clean <= acked <= ... out ... <= delivered <= ... buffer ... <= position
//
// Offsets below acked are done, out is delivered and not acknowledged, buffer is read and not delivered, position is read next.
type lane struct {
	committed int64 // by this group, as far as is known; -1: nothing
	clean     int64 // what committing would change nothing up to: committed, or where the lane began unless that was the end
	acked     int64
	delivered int64
	position  int64
	epochs    history // from the record before acked up to position
	out       []unacknowledged
	buffer    []protocol.Record
	undecoded *decoding // the rest of the last fetch, from position to fetchEnd; nil if there is none
	fetchEnd  int64
	exact     bool // offsets are committed in transactions, and only there is known where the group is
	unplaced  bool // it began at the end, which is not committed yet: nothing is delivered, or a transaction could keep that from ever being
}

// unacknowledged is a record that was delivered.
type unacknowledged struct {
	offset int64
	bytes  int
}

// begin starts at an offset, behind a record of epoch; NoLeaderEpoch if that is not known.
func (l *lane) begin(offset int64, epoch protocol.LeaderEpoch) {
	*l = lane{committed: l.committed, clean: offset, acked: offset, delivered: offset, position: offset, epochs: history{{epoch, offset}}, exact: l.exact}
}

// fetched takes what was read; next is where to read on. The buffer must be empty: one read at a time.
func (l *lane) fetched(records []protocol.Record, next int64) {
	invariant.Check(len(l.buffer) == 0, "a read of %d records while %d are not delivered", len(records), len(l.buffer))
	l.buffer, l.position = records, max(l.position, next)
	l.pass()
}

// refill decodes up to n more records of the last fetch into the empty buffer, which takes the given memory.
func (l *lane) refill(memory []protocol.Record, n int) error {
	records, rest, err := l.undecoded.take(memory, n)
	if l.undecoded.full {
		l.epochs, l.fetchEnd = l.epochs.upTo(rest), rest
	}
	if err != nil || rest >= l.fetchEnd {
		l.undecoded = nil
	}
	if err == nil {
		l.fetched(records, min(rest, l.fetchEnd))
	}
	return err
}

// pass moves over what nobody is shown: the end of the buffer, markers, aborted records.
func (l *lane) pass() {
	if len(l.buffer) > 0 {
		return
	}
	if l.delivered = l.position; len(l.out) == 0 {
		l.acked = l.delivered
	}
}

// deliver takes the next records out of the buffer, as many as c and most allow, and takes them off c. The first goes while c has any
// byte left, whatever its size. next is what to acknowledge for all of them.
func (l *lane) deliver(c *credit, most int) (records []protocol.Record, next int64) {
	n := 0
	for n < min(most, len(l.buffer)) && c.records > 0 && c.bytes > 0 {
		size := l.buffer[n].Size()
		l.out = append(l.out, unacknowledged{l.buffer[n].Offset, size})
		c.records--
		c.bytes -= size
		n++
	}
	if n == 0 {
		return nil, l.delivered
	}
	if n == len(l.buffer) { // the receiver gets the capacity too
		records, l.buffer = l.buffer, nil
	} else {
		records, l.buffer = l.buffer[:n:n], l.buffer[n:]
	}
	l.delivered = records[n-1].Offset + 1
	if len(l.buffer) == 0 {
		l.delivered = l.position
	}
	return records, l.delivered
}

// acknowledge takes everything before next as done and gives its credit back. What was not delivered cannot be acknowledged.
func (l *lane) acknowledge(next int64, c *credit) {
	next = min(next, l.delivered)
	if next <= l.acked {
		return
	}
	l.acked = next
	n := 0
	for n < len(l.out) && l.out[n].offset < next {
		c.records++
		c.bytes += l.out[n].bytes
		n++
	}
	if 16*n >= len(l.out) { // keeps the memory where moving the rest costs little
		l.out = slices.Delete(l.out, 0, n)
	} else {
		l.out = l.out[n:]
	}
	if len(l.out) == 0 {
		l.out = nil
		l.acked = l.delivered
	}
}

// drop forgets what is not acknowledged and gives its credit back: it will be read again.
func (l *lane) drop(c *credit) {
	for _, u := range l.out {
		c.records++
		c.bytes += u.bytes
	}
	l.out, l.buffer, l.undecoded = nil, nil, nil
	l.delivered, l.position, l.epochs = l.acked, l.acked, l.epochs.only(l.acked)
}

// skips reports whether something between two offsets is delivered and not acknowledged.
func (l *lane) skips(from, to int64) bool {
	return slices.ContainsFunc(l.out, func(u unacknowledged) bool { return u.offset >= from && u.offset < to })
}

// dirty reports that something is acknowledged and still to be committed by the consumer itself.
func (l *lane) dirty() bool { return l.acked != l.clean && !l.exact }

// kept says that the group is at offset. After the log has gone back that may be before where it was, or beyond acked: a commit was under way.
func (l *lane) kept(offset int64) { l.committed, l.clean, l.unplaced = offset, offset, false }
