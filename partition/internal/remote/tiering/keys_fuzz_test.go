package tiering

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzKeys checks that a listed key is read as the object that has this key, and no other.
func FuzzKeys(f *testing.F) {
	c := &Catalog{}
	c.Era = "era"
	ticket := Ticket{c.Writer(1, "u"), 5}
	f.Add(EntryKey(7))
	f.Add(Extent{Object: ticket.ChunkName(10, 255)}.Key(testPartition))
	f.Add(Extent{Object: ticket.PageName(10, 255), Shared: true}.Key(testPartition))
	fuzztest.Run(f, func(t *testing.T, key string) {
		sequence, ok := ParseEntryKey(key)
		if ok && (sequence < 0 || EntryKey(sequence) != key) {
			t.Errorf("%q is read as entry %d", key, sequence)
		}
		s, ok := ParseKey(key)
		if !ok {
			return
		}
		c.NodeOf(s.Ticket.Writer)
		own := Extent{Object: s.Object}.Key(s.Partition)
		if key != own && key != SharedPrefix+s.Object || s.Base < 0 || s.Ticket.Number < 0 {
			t.Errorf("%q is read as %+v", key, s)
		}
	})
}
