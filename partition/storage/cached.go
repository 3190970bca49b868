package storage

import (
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/env"
)

// CopyCached is Locate and Copy without waiting for the disk, for the batches that begin exactly at offset and end the
// log. It returns nil unless they are recent, intact, in the page cache and at most maxBytes long: the caller then
// takes the blocking path, which also reports any error. The caller releases the buffer.
func (v *View) CopyCached(offset int64, maxBytes int) (batches []byte, in *buffer.Buffer) {
	if v.active == nil || offset < v.start {
		return nil, nil
	}
	if open, _ := v.active.file.pinOpen(); open == nil {
		return nil, nil
	}
	defer v.active.file.unpin()
	span, _, _ := v.locateRecent(offset, v.end, maxBytes)
	defer span.Release()
	f, ok := span.f.(env.CachedFile)
	if !ok || span.FirstOffset != offset || span.NextOffset != v.end || span.Len > maxBytes {
		return nil, nil
	}
	in = buffer.Get(span.Len, nil)
	if batches = in.Bytes()[:span.Len]; f.ReadCached(batches, span.Pos) && !v.Stale() {
		if _, err := checkCopy(batches, span, v.epochs); err == nil {
			return batches, in
		}
	}
	in.Release()
	return nil, nil
}
