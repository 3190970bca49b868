package delivery

import (
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/record"
)

// order is what a share-partition knows of keys.
type order struct {
	keyed   int64               // the keys of the records before it are known. Invariant: keyed <= end
	keys    []Key               // of those that are not done, in order
	learned bool                // and nobody came for records since
	seen    map[uint64]struct{} // of lineUp, for reuse
}

// Key is that of one record.
type Key struct {
	Offset int64
	Hash   uint64
}

// unread is the records whose keys are wanted: those that an earlier leader looked at, or else new ones. These wait until half the room is free, so that a large
// batch is not unpacked again for every record that is done.
func (p *Partition) unread(c *Config) Look {
	for i := range p.runs {
		if r := &p.runs[i]; r.last >= p.keyed && r.fate != done {
			return Look{From: max(r.first, p.keyed), Keys: c.LocksMax}
		}
	}
	if room := p.room(c); 2*room >= c.LocksMax {
		return Look{From: p.end, Keys: room}
	}
	return Look{From: p.end}
}

// Learn takes in the keys of a part of the log, and its records as far as there is room for them.
func (p *Partition) Learn(c *Config, part *Part) {
	from := p.unread(c).From
	if part.From > from || part.Next <= from { // it was read before something else moved on: to be read again
		return
	}
	room, next := p.room(c), part.Next
	for _, b := range part.Batches {
		if p.extend(b.First, done); b.Nothing {
			p.extend(b.Last+1, done)
			continue
		}
		was := p.end
		p.extend(min(b.Last+1, was+room), available)
		if room -= p.end - was; p.end <= b.Last {
			next = p.end
			break
		}
	}
	p.extend(next, done)
	for _, k := range part.Keys {
		if k.Offset >= from && k.Offset < next {
			if mutation.Is(mutation.OrderOfOneRead) {
				k.Hash += uint64(from)
			}
			p.keys = append(p.keys, k)
		}
	}
	p.keyed, p.learned = next, true
	p.trim()
	p.lineUp()
}

// lineUp forgets the keys of what is done, and says of all other records whether they are behind one. To keep a queue for each key would be less work, and
// wrong as soon as a record is done out of its turn: by retention, or since key order was turned on while it was in flight.
func (p *Partition) lineUp() {
	if len(p.keys) == 0 {
		return
	}
	if clear(p.seen); p.seen == nil {
		p.seen = map[uint64]struct{}{}
	}
	var edits []edit
	kept, at := p.keys[:0], 0
	for _, k := range p.keys {
		if k.Offset < p.start {
			continue
		}
		for p.runs[at].last < k.Offset {
			at++
		}
		r := &p.runs[at]
		if r.fate == done {
			continue
		}
		if kept = append(kept, k); r.fate == resting && mutation.Is(mutation.OrderPassesRest) {
			continue
		}
		before := len(p.seen)
		p.seen[k.Hash] = struct{}{}
		if behind := len(p.seen) == before; behind != r.behind {
			edits = append(edits, edit{k.Offset, k.Offset, func(r *run) { r.behind = behind }})
		}
	}
	p.keys = kept
	p.apply(edits)
}

// unpackedMax is after how many bytes, beyond what batches usually unpack to, one look at the log begins no further batch.
const unpackedMax = 16 << 20

// unpacked counts them. It is a record.Meter that lets everything through.
type unpacked int

func (u *unpacked) Take(n int) error {
	*u += unpacked(n)
	return nil
}

var errEnough = errors.New("enough")

// ReadKeys reads the keys of so many records of what Found made, and ends the part behind the last one read. It holds a window of a compressed batch, however large
// that is, and takes its time: never in an actor's turn. The error is of a batch that cannot be read, if it is the first.
func (p *Part) ReadKeys(records int64, u record.Unpacking) error {
	var paid unpacked
	u.Meter = &paid
	next := p.Next
	for _, b := range p.Batches {
		first := max(b.First, p.From)
		if b.Nothing {
			continue
		}
		if records <= 0 || paid > unpackedMax {
			next = first
			break
		}
		last := min(b.Last, first+records-1)
		err := b.bytes.EachKey(u, func(offset int64, key []byte) error {
			if offset > last {
				return errEnough
			}
			if offset >= first && key != nil {
				p.Keys = append(p.Keys, Key{offset, xxhash.Sum64(key)})
			}
			return nil
		})
		if err != nil && err != errEnough {
			if next = first; first == p.From {
				return err
			}
			break
		}
		if records -= last - first + 1; last < b.Last {
			next = last + 1
			break
		}
	}
	keys := slices.DeleteFunc(p.Keys, func(k Key) bool { return k.Offset >= next })
	*p = *p.before(next)
	p.Keys = keys
	return nil
}
