package record

import "fmt"

// Cursor is Batch.Each for a caller that reads the records in several steps. The zero value has none.
type Cursor struct {
	batch   Batch
	decoder *Decoder
	rest    []byte
	left    int32
}

// Cursor decompresses a batch, if need be, and returns the position before its first record. d may be nil.
func (b Batch) Cursor(d *Decoder) (Cursor, error) {
	if len(b) < HeaderSize {
		return Cursor{}, ErrShort
	}
	if d == nil {
		d = &Decoder{}
	}
	plain, err := d.plain(b)
	return Cursor{batch: b, decoder: d, rest: plain, left: max(0, b.NumRecords())}, err
}

// Left returns the number of unread records that the batch claims to have.
func (c *Cursor) Left() int { return int(c.left) }

// Next reads a record, while Left is positive. Its headers are valid until the next call.
func (c *Cursor) Next(r *Record) error {
	body, rest, reason := nextRecord(c.rest)
	if reason == "" {
		reason = c.decoder.readInto(r, body)
	}
	if reason != "" {
		return fmt.Errorf("%w: record %d: %s", ErrCorrupt, c.batch.NumRecords()-c.left, reason)
	}
	c.rest = rest
	c.left--
	r.Offset += c.batch.BaseOffset()
	r.Timestamp += c.batch.BaseTimestamp()
	if c.batch.IsLogAppendTime() {
		r.Timestamp = c.batch.MaxTimestamp()
	}
	return nil
}

// End checks that nothing follows the last record.
func (c *Cursor) End() error {
	if len(c.rest) != 0 {
		return fmt.Errorf("%w: %d bytes after the last record", ErrCorrupt, len(c.rest))
	}
	return nil
}
