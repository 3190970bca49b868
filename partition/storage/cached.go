package storage

import (
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/env"
)

// CopyCached is Locate and Copy without waiting for the disk, for the batches that begin exactly at offset and end the
// log. It returns nil unless they are recent, intact, in memory and at most maxBytes long: the caller then takes the
// blocking path, which also reports any error. The caller releases the buffer.
//
// Memory means the tail, or the page cache for a log without one.
func (v *View) CopyCached(offset int64, maxBytes int) (batches []byte, in *buffer.Buffer) {
	if v.active == nil || offset < v.start {
		return nil, nil
	}
	v.tail.noteReader()
	span, _ := v.findRecent(offset, v.end, maxBytes)
	if span.Len == 0 || span.FirstOffset != offset || span.NextOffset != v.end || span.Len > maxBytes {
		return nil, nil
	}
	read := v.active.file.readMemory
	if v.tail == nil {
		read = v.active.file.readPageCache
	}
	in = buffer.Get(span.Len, nil)
	batches = in.Bytes()[:span.Len]
	if read(batches, span.Pos) && !v.Stale() {
		if _, err := checkCopy(batches, span, v.epochs); err == nil {
			return batches, in
		}
	}
	in.Release()
	return nil, nil
}

// readPageCache fills b from pos on, if the file is open and the page cache has all of it.
func (x *file) readPageCache(b []byte, pos int64) bool {
	open, _ := x.pinOpen()
	if open == nil {
		return false
	}
	defer x.unpin()
	f, ok := open.(env.CachedFile)
	return ok && f.ReadCached(b, pos)
}
