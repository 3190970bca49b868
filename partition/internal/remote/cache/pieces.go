package cache

import "github.com/troupe-broker/troupe/partition/internal/remote/tiering"

// A chunk has about piecesMax pieces, unless they would be smaller than pieceBytesMin.
const piecesMax, pieceBytesMin = 16, 32 << 10

// piece is neighbouring runs that can be downloaded and verified without the rest of their chunk.
type piece struct {
	end, maxTimestamp int64
	size              int32
	crc               uint32
}

// decode verifies the download of a chunk or a piece. It runs outside the actor. A fast scan is spared the
// checksums of the pieces, a tenth of its CPU: if it loses the chunk, the next download has them.
func (en *entry) decode(data []byte, fast bool) (*index, error) {
	if en.parent != nil {
		if err := en.extent.Verify(data); err != nil {
			return nil, err
		}
		return newIndex(tiering.Chunk{Batches: data, Aborted: en.parent.index.aborted}), nil
	}
	c, err := tiering.DecodeChunk(en.partition, en.extent, data)
	if err != nil {
		return nil, err
	}
	x := newIndex(c)
	if !fast {
		x.pieces = x.divide(c)
	}
	return x, nil
}

func (x *index) divide(c tiering.Chunk) (pieces []piece) {
	begin, maxTimestamp := 0, int64(-1)
	for i, r := range x.runs {
		maxTimestamp = max(maxTimestamp, r.maxTimestamp)
		end := c.End
		if i+1 < len(x.runs) {
			if x.runEnd(i)-begin < max(x.bytes/piecesMax, pieceBytesMin) {
				continue
			}
			end = x.runs[i+1].base
		}
		sum := tiering.Extent{}.Of(c.Batches[begin:x.runEnd(i)])
		pieces = append(pieces, piece{end, maxTimestamp, sum.Size, sum.CRC})
		begin, maxTimestamp = x.runEnd(i), -1
	}
	return pieces
}

// split returns the list of a chunk's pieces, which takes its place.
func (en *entry) split() *entry {
	list := &entry{
		extent: en.extent, state: ready, index: &index{aborted: en.index.aborted}, usedAt: en.usedAt, demanded: true,
	}
	e := en.extent
	for _, p := range en.index.pieces {
		e.End, e.MaxTimestamp, e.Size, e.CRC = p.end, p.maxTimestamp, p.size, p.crc
		list.extents = append(list.extents, e)
		e.Base = p.end
		e.Position += p.size
	}
	return list
}

// unsplit ends the download of a missing or corrupt piece. The next request downloads the whole chunk, which is what
// the catalog and the repairer know.
func (d *downloader) unsplit(en *entry) {
	d.finished = true
	d.lock()
	defer d.unlock()
	d.schedule.finish(d.ctx.Mono(), en, false)
	delete(d.entries, keyOf(en.extent))
	if en.parent.state == ready {
		d.evict(en.parent)
	}
}
