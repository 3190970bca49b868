package tiering

import (
	"fmt"
	"sort"
)

// Extent is a range of offsets and where it is stored: a chunk of records, or a page with further extents.
type Extent struct {
	Base int64 `json:"base"`
	End  int64 `json:"end"` // exclusive; what the object has from here on does not count
	// Object is the last part of its key. It is empty if the records are lost.
	Object   string `json:"object"`
	Shared   bool   `json:"shared,omitempty"`
	Level    int8   `json:"level,omitempty"` // 0 for a chunk, else the height of a page
	CRC      uint32 `json:"crc"`             // CRC-32C of the Size bytes at Position
	Position int32  `json:"position,omitempty"`
	Size     int32  `json:"size"`

	Bytes int64 `json:"bytes"` // of record batches
	// Dirty is how many of them compaction has not seen, and DirtySince when the oldest of those were uploaded.
	Dirty      int64 `json:"dirty,omitempty"`
	DirtySince int64 `json:"dirty_since,omitempty"`
	// MaxTimestamp is an upper bound of the records' timestamps, or -1 if they have none.
	MaxTimestamp int64 `json:"max_timestamp"`
	Uploaded     int64 `json:"uploaded"` // of a page: the latest. All times are Unix milliseconds.

	// From is set while the object is that of a backup: see Borrow. The extents in a page inherit it.
	From string `json:"from,omitempty"`
	// Aborted has transactions that were open at the end of a chunk when it was uploaded: see Abort.
	Aborted string `json:"aborted,omitempty"`
}

// IsPage reports whether the extent's object lists further extents.
func (e Extent) IsPage() bool { return e.Level > 0 }

// IsLost reports whether the records were deleted locally and are not in the catalog.
func (e Extent) IsLost() bool { return e.Object == "" }

// Find returns the index of the first extent that ends above an offset, or len(extents).
func Find(extents []Extent, offset int64) int {
	return sort.Search(len(extents), func(i int) bool { return extents[i].End > offset })
}

// Summarize returns the extent of a page of these extents, without its object.
func Summarize(extents []Extent) Extent {
	page := Extent{Base: extents[0].Base, End: extents[len(extents)-1].End, MaxTimestamp: -1}
	for _, e := range extents {
		page.Level = max(page.Level, e.Level+1)
		page.Bytes += e.Bytes
		page.Dirty += e.Dirty
		page.MaxTimestamp = max(page.MaxTimestamp, e.MaxTimestamp)
		page.Uploaded = max(page.Uploaded, e.Uploaded)
		if e.Dirty > 0 && (page.DirtySince == 0 || e.DirtySince < page.DirtySince) {
			page.DirtySince = e.DirtySince
		}
	}
	return page
}

// Before returns the extents below an offset. The last one may be a shortened copy.
func Before(extents []Extent, end int64) []Extent {
	n := Find(extents, end)
	if n == len(extents) || extents[n].Base >= end {
		return extents[:n:n]
	}
	last := extents[n]
	last.End = end
	return append(extents[:n:n], last)
}

// CheckExtents fails unless the extents are well-formed and follow each other without a gap.
func CheckExtents(extents []Extent) error {
	for i, e := range extents {
		switch {
		case e.Base < 0 || e.End <= e.Base || i > 0 && e.Base != extents[i-1].End:
			return fmt.Errorf("extent %d has the offsets [%d, %d)", i, e.Base, e.End)
		case e.Position < 0 || e.Size < 0 || e.Size > ObjectBytesMax || e.Level < 0 || e.Bytes < 0:
			return fmt.Errorf("extent %d has %d bytes at position %d", i, e.Size, e.Position)
		case e.IsLost() && (e.IsPage() || e.Shared), e.IsPage() && e.Shared:
			return fmt.Errorf("extent %d is of two kinds", i)
		}
		if _, ok := parseName(e.Object); !ok && !e.IsLost() {
			return fmt.Errorf("extent %d names the object %q", i, e.Object)
		}
		if err := e.checkAdditions(); err != nil {
			return fmt.Errorf("extent %d: %w", i, err)
		}
	}
	return nil
}
