package state

import (
	"bytes"
	"encoding/binary"
)

// A page ends after it has examined pageRows rows or has collected pageBytes bytes, so that a scan needs little memory
// and does not delay the task for long.
const pageRows, pageBytes = 512, 256 << 10

// Selection chooses rows of a store by key and time.
type Selection struct {
	// From and To are serialized keys. To is exclusive; nil means no upper bound.
	From, To []byte
	// Earliest and Latest choose the windows that start between them and the sessions that overlap them, inclusive.
	Earliest, Latest int64
	// Cursor is Page.Next of the previous page, nil for the first.
	Cursor []byte
}

// Page is a part of the rows of a Selection. It owns its bytes.
type Page struct {
	Entries []Entry
	Next    []byte // nil after the last page
}

// Entry is a selected row.
type Entry struct {
	Position []byte // entries are sorted by it
	Key      []byte
	At       At // of a window or session
	Row      Row
}

// Select returns the next page of a selection, which may be empty even if more follow. Of a Versioned store it selects
// the newest versions. The store may change between pages.
func (s *Store) Select(sel Selection) (page Page) {
	rows, size := 0, 0
	for _, r := range s.ranges(sel) {
		from, to := r[0], r[1]
		if bytes.Compare(sel.Cursor, from) > 0 {
			from = sel.Cursor
		}
		if to != nil && bytes.Compare(from, to) >= 0 {
			continue
		}
		for position, row := range s.Scan(from, to) {
			if rows == pageRows || size >= pageBytes {
				page.Next = bytes.Clone(position)
				return page
			}
			rows++
			e := Entry{Position: append([]byte{}, position...)}
			e.Key = e.Position
			if s.Kind != KeyValue {
				e.Key, e.At = KeyOf(e.Position)
			}
			if s.selects(sel, e) {
				e.Row = Row{Value: append([]byte{}, row.Value...), Timestamp: row.Timestamp}
				page.Entries, size = append(page.Entries, e), size+len(position)+len(row.Value)
			}
		}
	}
	return page
}

// ranges returns ascending ranges of keys of the base that contain all rows of a selection.
func (s *Store) ranges(sel Selection) (out [][2][]byte) {
	if s.Kind == KeyValue {
		return [][2][]byte{{sel.From, sel.To}}
	}
	segments := []int64{forever}
	if s.Kind != Versioned {
		segments = nil
		for n := s.segment(max(sel.Earliest, s.horizon()+1, 0)); n <= s.segment(s.latest); n++ {
			segments = append(segments, n)
		}
	}
	oneKey := bytes.Equal(sel.To, append(bytes.Clone(sel.From), 0))
	for _, n := range segments {
		prefix := binary.BigEndian.AppendUint64(nil, uint64(n))
		if oneKey {
			prefix = append(binary.AppendUvarint(prefix, uint64(len(sel.From))), sel.From...)
		}
		out = append(out, [2][]byte{prefix, PrefixEnd(prefix)})
	}
	return out
}

func (s *Store) selects(sel Selection, e Entry) bool {
	if bytes.Compare(e.Key, sel.From) < 0 || sel.To != nil && bytes.Compare(e.Key, sel.To) >= 0 {
		return false
	}
	switch s.Kind {
	case Window:
		return s.Retains(e.At.Time) && sel.Earliest <= e.At.Time && e.At.Time <= sel.Latest
	case Session:
		return s.Retains(e.At.Time) && sel.Earliest <= e.At.Time && e.At.Extra <= sel.Latest
	}
	return true
}

// PrefixEnd returns the first key after all keys with a prefix, or nil if there is none.
func PrefixEnd(prefix []byte) []byte {
	for n := len(prefix); n > 0; n-- {
		if prefix[n-1] != 0xff {
			return append(bytes.Clone(prefix[:n-1]), prefix[n-1]+1)
		}
	}
	return nil
}
