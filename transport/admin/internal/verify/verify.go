// Package verify compares the committed records of the replicas of one partition while they are in use.
//
// The logs are merged by offset, so memory holds one fetch response per replica. A replica is compared only between its
// own log start offset and high watermark, because each applies retention and learns of commits at its own time.
// Batches are compared by CRC and leader epoch. Compaction rewrites batches on each replica independently, so compacted
// logs are compared record by record (compacted.go).
package verify

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/record"
)

// Chunk is one fetch response.
type Chunk struct {
	Start, HighWatermark int64
	Batches              []byte
}

// Read fetches from a replica at an offset, or at its log start offset if that is higher. An error that wraps
// record.ErrCorrupt means that the broker found the batch corrupt.
type Read func(node int32, offset int64) (Chunk, error)

// Kinds of Finding.
const (
	Corrupt    = "corrupt"
	Differs    = "differs"
	Missing    = "missing"
	Unreadable = "unreadable"
	Skipped    = "skipped" // not a fault
)

// Finding is a range of offsets of one replica that is faulty or was not compared.
type Finding struct {
	Node   int32  `json:"node"`
	Kind   string `json:"kind" doc:"corrupt, differs, missing, unreadable, or skipped, which is not a fault"`
	First  int64  `json:"first_offset"`
	Last   int64  `json:"last_offset" doc:"inclusive; -1 for the rest of the log"`
	Detail string `json:"detail"`
}

// findingsMax is the number of findings of a partition from which earlier ones are widened instead of adding more.
const findingsMax = 32

type comparison struct {
	read      Read
	compacted bool
	cursors   []*cursor
	end       int64 // exclusive: the highest high watermark at the start
	horizon   int64 // exclusive end of reading; beyond end while looking for newer records of absent keys
	absent    map[absentKey]absence
	decoder   record.Decoder
	findings  []Finding
}

// Partition compares the replicas up to the offset that was committed when it began.
func Partition(nodes []int32, compacted bool, read Read) []Finding {
	v := &comparison{read: read, compacted: compacted, absent: map[absentKey]absence{}}
	for _, node := range nodes {
		c := &cursor{node: node}
		v.fetch(c)
		v.cursors, v.end = append(v.cursors, c), max(v.end, c.highWatermark)
	}
	v.horizon = v.end
	for {
		offset := int64(math.MaxInt64)
		for _, c := range v.cursors {
			v.fill(c)
			if len(c.entries) > 0 {
				offset = min(offset, c.entries[0].first)
			}
		}
		if offset >= v.horizon {
			v.reportAbsent()
			return v.findings
		}
		v.compare(offset)
	}
}

// compare consumes the entries at an offset, which is the lowest that any replica has left.
func (v *comparison) compare(offset int64) {
	holders := slices.DeleteFunc(slices.Clone(v.cursors), func(c *cursor) bool {
		return len(c.entries) == 0 || c.entries[0].first != offset
	})
	e := holders[0].entries[0]
	for _, c := range v.cursors {
		delete(v.absent, absentKey{c.node, e.key})
		switch {
		case offset >= v.end:
		case slices.Contains(holders, c):
			if own := c.entries[0]; !hasMajority(own, holders) {
				v.report(Finding{c.node, Differs, offset, own.last, "no majority of the replicas has these records"})
			}
		case offset < c.start || offset >= c.next:
		case v.compacted:
			v.noteAbsent(e, c, holders[0])
		default:
			v.report(Finding{c.node, Missing, offset, e.last, fmt.Sprintf("node %d has them", holders[0].node)})
		}
	}
	for _, c := range holders {
		c.start, c.entries = max(c.start, c.entries[0].last+1), c.entries[1:]
	}
}

func hasMajority(e entry, holders []*cursor) bool {
	same := 0
	for _, c := range holders {
		if c.entries[0] == e {
			same++
		}
	}
	return 2*same > len(holders)
}

// report adds a finding, or extends one that it continues.
func (v *comparison) report(f Finding) {
	for i, old := range slices.Backward(v.findings) {
		joins := old.Last+1 == f.First || f.Kind == Skipped || len(v.findings) >= findingsMax
		if joins && old.Node == f.Node && old.Kind == f.Kind && old.Detail == f.Detail {
			v.findings[i].First, v.findings[i].Last = min(old.First, f.First), max(old.Last, f.Last)
			return
		}
	}
	v.findings = append(v.findings, f)
}

// abandon stops reading a replica.
func (v *comparison) abandon(c *cursor, err error) {
	kind := Unreadable
	if errors.Is(err, record.ErrCorrupt) {
		kind = Corrupt
	}
	c.done = true
	v.report(Finding{c.node, kind, c.next, -1, err.Error()})
}
