package tiering

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// A restored partition begins with a head whose extents are borrowed: their objects are those of a backup. Its leader
// then replaces them with copies.

// BorrowedMark begins the key of a borrowed object. The ID of the restore and a slash follow, and then the key within
// the backup.
const BorrowedMark = "@"

// Borrow returns the extent as one of the backup that a restore reads, in which the topic has an ID.
func (e Extent) Borrow(restore string, topic protocol.TopicID) Extent {
	e.From = restore + "/" + topic.String()
	return e
}

// IsBorrowed reports whether the object is that of a backup.
func (e Extent) IsBorrowed() bool { return e.From != "" }

func (e Extent) sharesOwn() bool { return e.Shared && !e.IsBorrowed() }

// origin returns the prefix of the object's key, and the partition that it was written for.
func (e Extent) origin(tp protocol.TopicPartition) (prefix string, of protocol.TopicPartition) {
	if !e.IsBorrowed() {
		return "", tp
	}
	restore, topic, _ := strings.Cut(e.From, "/")
	of, _ = protocol.ParseTopicPartition(topic + "-0") // CheckExtents has accepted it
	of.Partition = tp.Partition
	return BorrowedMark + restore + "/", of
}

// Abort returns the extents with a transaction that was aborted after their upload. A later call for the same
// transaction overrides an earlier one.
func Abort(extents []Extent, t format.AbortedTxn) []Extent {
	extents, entry := slices.Clone(extents), hex.EncodeToString(t.AppendTo(nil))
	for i := Find(extents, t.FirstOffset); i < len(extents) && extents[i].Base < t.LastOffset; i++ {
		extents[i].Aborted += entry
	}
	return extents
}

func (e Extent) parseAborted() (all []format.AbortedTxn, err error) {
	data, err := hex.DecodeString(e.Aborted)
	if err != nil || len(data)%format.AbortedSize != 0 {
		return nil, fmt.Errorf("invalid list of aborted transactions (%d digits)", len(e.Aborted))
	}
	for entry := range slices.Chunk(data, format.AbortedSize) {
		t, err := format.ParseAborted(entry)
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

func (e Extent) aborted() []format.AbortedTxn {
	all, _ := e.parseAborted() // CheckExtents has accepted them
	return all
}

func (e Extent) checkAdditions() error {
	restore, topic, _ := strings.Cut(e.From, "/")
	if _, ok := protocol.ParseTopicPartition(topic + "-0"); e.IsBorrowed() && (!ok || restore == "") {
		return fmt.Errorf("%q names no restore and topic", e.From)
	}
	_, err := e.parseAborted()
	return err
}

// handDown gives the extents in a page what the page's own extent says of them.
func (e Extent) handDown(below []Extent) {
	for i := range below {
		below[i].From = e.From
	}
	for _, t := range e.aborted() {
		copy(below, Abort(below, t))
	}
}

// amend adds the transactions of the chunk's extent. They override those that were open at the same offset, whose
// markers a restore has left out.
func (c *Chunk) amend(later []format.AbortedTxn) {
	if len(later) == 0 {
		return
	}
	for _, t := range later {
		c.Aborted = append(slices.DeleteFunc(c.Aborted, func(o format.AbortedTxn) bool {
			return o.ProducerID == t.ProducerID && o.FirstOffset < t.LastOffset && t.FirstOffset < o.LastOffset
		}), t)
	}
	c.Aborted = slices.DeleteFunc(c.Aborted, func(t format.AbortedTxn) bool { return t.FirstOffset >= c.End })
	c.AddAborted(nil)
}

// Restored says where a head began.
type Restored struct {
	// ID is that of the restore.
	ID string `json:"id"`
	// Paused is the time between the restore point and the restore, in milliseconds. It does not count for the
	// retention of the records below End, which would otherwise expire on arrival.
	End    int64 `json:"end"`
	Paused int64 `json:"paused"`
	// URL and Series name the backup, for tools that have no metadata. They are empty below feature level 5.
	URL    string `json:"url,omitempty"`
	Series string `json:"series,omitempty"`
	// Branch and NoCopy are those of protocol.Restore.
	Branch bool `json:"branch,omitempty"`
	NoCopy bool `json:"no_copy,omitempty"`
}

// Import gives a restored partition its head. It changes none that has records.
type Import struct{ Head Head }

func (m Import) apply(h *Head, by Leadership, _ int64) bool {
	if h.Restored.ID != "" || h.Deleted || h.End > 0 {
		return false
	}
	tp := h.Partition
	*h = m.Head
	h.Partition = tp
	h.Leadership = by
	return true
}

// BorrowedBytes is the size of the records that are only in a backup. borrows is also true if there are only empty
// chunks.
func (h *Head) BorrowedBytes() (bytes int64, borrows bool) {
	for _, e := range h.Extents {
		if e.IsBorrowed() {
			bytes, borrows = bytes+e.Bytes, true
		}
	}
	return bytes, borrows
}

// NextCopy returns neighbouring borrowed extents from an offset on: one page, or up to count chunks.
func (h *Head) NextCopy(from int64, count int) []Extent {
	rest := h.Extents[Find(h.Extents, from):]
	first := slices.IndexFunc(rest, Extent.IsBorrowed)
	if first < 0 {
		return nil
	}
	rest, n := rest[first:], 1
	for n < min(len(rest), count) && rest[n].IsBorrowed() && !rest[n].IsPage() && !rest[0].IsPage() {
		n++
	}
	return rest[:n]
}
