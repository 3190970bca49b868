package kafka

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// tailWriteMax bounds one write from a log's tail, and so its number of parts.
const tailWriteMax = 1 << 20

// sendTail sends a range straight from the memory of a log's tail. It holds that memory only during a write that does
// not block, so a slow client pins none: what has been evicted meanwhile is sent from the file.
func (k *kernelConn) sendTail(c *conn, tail env.TailedFile, r wire.Range) error {
	for r.Len > 0 {
		if err := c.sendDeadline(); err != nil {
			return err
		}
		sent, evicted, err := k.sendFromMemory(tail, r.Pos, min(r.Len, tailWriteMax))
		if err == nil && evicted.Len > 0 {
			sent = evicted.Len
			err = c.writeRange(evicted)
		}
		if err != nil {
			return err
		}
		r.Pos, r.Len = r.Pos+int64(sent), r.Len-sent
		c.progressed()
	}
	return nil
}

// sendFromMemory sends some bytes from pos on, or returns the range that only the file has.
func (k *kernelConn) sendFromMemory(tail env.TailedFile, pos int64, size int) (n int, evicted wire.Range, err error) {
	waiting := k.raw.Write(func(socket uintptr) bool {
		err = nil
		write := func(parts [][]byte) {
			n, err = unix.Writev(int(socket), parts)
			for errors.Is(err, unix.EINTR) {
				n, err = unix.Writev(int(socket), parts)
			}
		}
		note := func(f env.File, length int) { evicted = wire.Range{File: f, Pos: pos, Len: length} }
		if unread := tail.Visit(pos, size, write, note); unread != nil {
			err = &wire.UnreadableError{Pos: pos, Len: size, Err: unread}
		}
		return !errors.Is(err, unix.EAGAIN)
	})
	if waiting != nil {
		return 0, evicted, waiting
	}
	return max(n, 0), evicted, err
}
