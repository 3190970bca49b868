package verify

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/record"
)

// absentMax bounds the absent keys that are tracked for a partition. Further ones are reported as skipped.
const absentMax = 200_000

type absentKey struct {
	node int32
	key  uint64
}

// absence is a record that one replica lacks and another holds. A newer record of its key explains it.
type absence struct {
	offset          int64
	horizon         int64 // that newer record must be below this offset
	lacking, holder *cursor
}

// records returns an entry for each record of a batch.
func (v *comparison) records(b record.Batch) (out []entry, err error) {
	hash := fnv.New64a()
	var scratch [8]byte
	number := func(n int64) { _, _ = hash.Write(binary.BigEndian.AppendUint64(scratch[:0], uint64(n))) }
	field := func(data []byte) {
		number(int64(len(data)))
		if data == nil {
			number(-1)
		}
		_, _ = hash.Write(data)
	}
	err = b.Each(&v.decoder, func(r record.Record) error {
		hash.Reset()
		field(r.Key)
		key := hash.Sum64()
		field(r.Value)
		number(r.Timestamp)
		for _, h := range r.Headers {
			field([]byte(h.Key))
			field(h.Value)
		}
		permanent := r.Key != nil && r.Value != nil && !b.IsTransactional() // a transaction may have been aborted
		out = append(out, entry{r.Offset, r.Offset, b.LeaderEpoch(), hash.Sum64(), key, permanent})
		return nil
	})
	return out, err
}

func (v *comparison) noteAbsent(e entry, lacking, holder *cursor) {
	a := absence{e.first, lacking.highWatermark, lacking, holder}
	switch {
	case !e.permanent:
	case len(v.absent) >= absentMax:
		v.undecided(a)
	default:
		v.absent[absentKey{lacking.node, e.key}] = a
		v.horizon = max(v.horizon, a.horizon)
	}
}

func (v *comparison) undecided(a absence) {
	v.report(Finding{a.lacking.node, Skipped, a.offset, a.offset, "cannot tell whether compaction removed records"})
}

// reportAbsent reports the absences that no newer record has explained. That record may be a tombstone that expired
// before it was read, but then the holder has dropped the older record too. Compaction and retention work from the
// oldest record on, so it is enough to check the oldest of each holder.
func (v *comparison) reportAbsent() {
	unchanged := map[*cursor]bool{}
	for _, a := range slices.SortedFunc(maps.Values(v.absent), func(a, b absence) int {
		return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.lacking.node, b.lacking.node))
	}) {
		if _, checked := unchanged[a.holder]; !checked {
			unchanged[a.holder] = v.stillHeld(a)
		}
		if !unchanged[a.holder] || a.holder.next < a.horizon {
			v.undecided(a)
			continue
		}
		v.report(Finding{a.lacking.node, Missing, a.offset, a.offset, fmt.Sprintf("node %d has them", a.holder.node)})
	}
}

func (v *comparison) stillHeld(a absence) bool {
	c := &cursor{node: a.holder.node, next: a.offset}
	v.fill(c)
	return slices.ContainsFunc(c.entries, func(e entry) bool { return e.first == a.offset })
}
