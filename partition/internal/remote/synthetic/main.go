// Command synthetic gives the only partition in a file:// store a long remote log, for the benchmark tiered-objects.
//
//	synthetic DIR CHUNKS RECORDS OFFSET...
//
// The log has CHUNKS chunks of RECORDS records of 1,000 bytes, and a record's timestamp is its offset. The broker's own
// rules (Limits.NextWork) seal the chunks into pages. All pages are written, but only the chunks with the given offsets
// and the next ones, which a broker may read ahead. No broker may run meanwhile.
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const valueBytes, batchRecords = 1000, 256

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "synthetic:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 3 {
		return errors.New("usage: synthetic DIR CHUNKS RECORDS OFFSET [OFFSET ...]")
	}
	var numbers []int64
	for _, arg := range args[1:] {
		n, err := strconv.ParseInt(arg, 10, 64)
		if err != nil || n < 1 {
			return fmt.Errorf("%q is not a positive number", arg)
		}
		numbers = append(numbers, n)
	}
	c, err := readCatalog(args[0])
	if err != nil {
		return err
	}
	if len(c.Heads()) != 1 {
		return fmt.Errorf("the catalog has %d partitions, expected one", len(c.Heads()))
	}
	g := generator{dir: args[0], head: *c.Heads()[0], now: c.Time}
	g.ticket = tiering.Ticket{Writer: c.Writer(0, "g"), Number: 1}
	if err := g.fill(numbers[0], numbers[1], numbers[2:]); err != nil {
		return err
	}
	e := tiering.Entry{Format: tiering.FormatVersion, Header: c.Header, Previous: c.ID, Snapshot: true}
	e.Sequence, e.ID, e.Swept = c.Sequence+1, "synthetic", c.Time // the daily search for garbage is not due
	e.Tickets[g.ticket.Writer], g.head.Version = g.ticket.Number, e.Sequence
	e.Heads = []tiering.HeadChange{{Partition: g.head.Partition.String(), Head: g.head}}
	return g.write(tiering.EntryKey(e.Sequence), e.Encode())
}

// readCatalog reads a young catalog, which still has its first entry.
func readCatalog(dir string) (c *tiering.Catalog, _ error) {
	for sequence := int64(0); ; sequence++ {
		data, err := os.ReadFile(filepath.Join(dir, tiering.EntryKey(sequence)))
		if errors.Is(err, os.ErrNotExist) && c != nil {
			return c, nil
		} else if err != nil {
			return nil, err
		}
		e, err := tiering.DecodeEntry(sequence, data)
		if err != nil {
			return nil, err
		}
		if c, err = tiering.Apply(c, e); err != nil {
			return nil, err
		}
	}
}

type generator struct {
	dir    string
	head   tiering.Head
	ticket tiering.Ticket
	now    int64 // Unix milliseconds
}

// fill replaces the head's extents.
func (g *generator) fill(chunks, records int64, read []int64) error {
	h := &g.head
	h.Start, h.End, h.Extents, h.Garbage = 0, 0, nil, tiering.Garbage{}
	h.Last = tiering.LastBatch{Epoch: int32(h.LeaderEpoch)}
	h.Epochs = []tiering.Epoch{{Epoch: int32(h.LeaderEpoch)}}
	for i := range chunks {
		random := uint64(i+1) * 0x9e3779b97f4a7c15 // so that pages compress like real ones
		e := tiering.Extent{
			Base: h.End, End: h.End + records, MaxTimestamp: h.End + records - 1, Uploaded: g.now, CRC: uint32(random),
			Bytes: records * valueBytes, Size: int32(records*valueBytes + tiering.FooterSize),
		}
		e.Object, e.Dirty, e.DirtySince = g.ticket.ChunkName(e.Base, random), e.Bytes, g.now
		if slices.ContainsFunc(read, func(offset int64) bool { return offset/records == i || offset/records == i-1 }) {
			if err := g.writeChunk(&e); err != nil {
				return err
			}
		}
		h.Extents, h.End = append(h.Extents, e), e.End
		if left := chunks - 1 - i; left%int64(tiering.DefaultLimits.PageExtents) == 0 {
			if err := g.seal(); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeChunk creates the object of an extent, and corrects its size and checksum.
func (g *generator) writeChunk(e *tiering.Extent) error {
	c, value := tiering.Chunk{Base: e.Base, End: e.End}, make([]byte, valueBytes)
	for base := e.Base; base < e.End; base += batchRecords {
		builder := record.NewBuilder(record.Options{})
		for offset := base; offset < min(base+batchRecords, e.End); offset++ {
			builder.Append(offset, nil, value, nil)
		}
		batch, err := builder.Build()
		if err != nil {
			return err
		}
		batch.SetBaseOffset(base)
		batch.SetLeaderEpoch(g.head.Last.Epoch)
		c.Batches = append(c.Batches, batch...)
	}
	data, stored := c.Encode(g.head.Partition, g.now)
	stored.Object = e.Object
	*e = stored
	return g.write(e.Key(g.head.Partition), data)
}

// seal does the work of a broker's maintainer, for a topic with unlimited retention.
func (g *generator) seal() error {
	h, config := &g.head, &protocol.LogConfig{Delete: true, RetentionTime: -1, RetentionBytes: -1}
	for {
		work := tiering.DefaultLimits.NextWork(h, config, g.now)
		if work.Kind == tiering.NoWork {
			return nil
		} else if work.Kind != tiering.Seal {
			return fmt.Errorf("unexpected work of kind %d", work.Kind)
		}
		data, page := tiering.EncodePage(work.Extents)
		page.Object = g.ticket.PageName(page.Base, uint64(page.CRC)<<32|uint64(work.Extents[0].CRC))
		if err := g.write(page.Key(h.Partition), data); err != nil {
			return err
		}
		from := tiering.Find(h.Extents, page.Base)
		h.Extents = slices.Replace(h.Extents, from, from+len(work.Extents), page)
	}
}

func (g *generator) write(key string, data []byte) error {
	name := filepath.Join(g.dir, key)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o644)
}
