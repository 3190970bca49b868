package bucket

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Upload creates an object whose name is random. If it exists, an earlier attempt of this request has succeeded.
func (c Client) Upload(key string, data []byte, then func(error)) {
	c.Create(key, data, func(err error) {
		if errors.Is(err, fs.ErrExist) {
			err = nil
		}
		then(err)
	})
}

// Chunk downloads and verifies a chunk, and passes it to use outside the actor. It is valid during that call.
func (c Client) Chunk(tp protocol.TopicPartition, e tiering.Extent, use func(tiering.Chunk) error, then func(error)) {
	c.Extent(tp, e, then, func(data []byte) error {
		chunk, err := tiering.DecodeChunk(tp, e, data)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Path(e.Key(tp)), err)
		}
		return use(chunk)
	})
}

// Page downloads and verifies a page, and returns the extents of it that count.
func (c Client) Page(tp protocol.TopicPartition, e tiering.Extent, then func([]tiering.Extent, error)) {
	var extents []tiering.Extent
	c.Extent(tp, e, func(err error) { then(tiering.Before(extents, e.End), err) }, func(data []byte) (err error) {
		if extents, err = tiering.DecodePage(e, data); err != nil {
			return fmt.Errorf("%s: %w", c.Path(e.Key(tp)), err)
		}
		return nil
	})
}

// Extent downloads the bytes of an extent, and passes them to use outside the actor. They are valid during that call.
func (c Client) Extent(tp protocol.TopicPartition, e tiering.Extent, then func(error), use func([]byte) error) {
	memory := buffer.Get(int(e.Size), nil)
	data := memory.Bytes()[:e.Size]
	finish := func(err error) {
		c.bucket.Suspects.Note(tp, e, err)
		then(err)
	}
	c.ReadAt(e.Key(tp), int64(e.Position), data, func(err error) {
		if err != nil {
			finish(err) // the request may still write to the memory, so it is not reused
			return
		}
		c.Offload(func() error {
			defer memory.Release()
			return use(data)
		}, finish)
	})
}
