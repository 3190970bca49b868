package wire

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Range is a run of bytes of a file that leaves with a reply without passing through our memory. Whoever holds it calls Release
// once; until then the file stays readable.
type Range struct {
	File io.ReaderAt
	Pos  int64
	Len  int
	Pin  interface{ Release() } // nil: nothing to release
}

// Small reports that it is cheaper to copy than to send from its file.
func (r Range) Small() bool { return r.Len <= copyMax }

// Release gives the file back.
func (r Range) Release() {
	if r.Pin != nil {
		r.Pin.Release()
	}
}

// Splice says that Range leaves before the byte Out.Buf[At].
type Splice struct {
	At int
	Range
}

// copyMax is the length in bytes up to which a Range is copied, into the reply or by Gather, instead of being sent from its file: one pread is cheaper than
// ending a write, starting a sendfile and going on, as measured on loopback.
const copyMax = 32 << 10

// copiedMax is the size of Out.Buf in bytes beyond which nothing more is copied into it: it is held until the client has read it, and counts nowhere.
const copiedMax = 1 << 20

// Out collects encoded replies: bytes, and in between ranges of files. For one goroutine.
type Out struct {
	Writer
	Splices []Splice
	spliced int   // bytes in Splices
	Err     error // a file could not be read: the bytes are not what they claim to be, the connection must end
}

// Len is the size in bytes of everything collected.
func (o *Out) Len() int { return len(o.Buf) + o.spliced }

// Begin starts a frame and returns the place of its length, for End.
func (o *Out) Begin() (mark Mark) {
	mark = Mark{len(o.Buf), o.spliced}
	o.Int32(0)
	return mark
}

// Mark is the place of a frame's length.
type Mark struct{ at, spliced int }

// End fills in the length of the frame that Begin started and returns the frame's whole size in bytes.
func (o *Out) End(m Mark) int {
	size := len(o.Buf) - m.at + o.spliced - m.spliced
	binary.BigEndian.PutUint32(o.Buf[m.at:], uint32(size-framePrefix))
	return size
}

// UnreadableError is a failure to read bytes of a segment whose answer has begun.
type UnreadableError struct {
	Pos int64
	Len int // bytes
	Err error
}

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("reading %d bytes at %d of a segment: %v", e.Len, e.Pos, e.Err)
}

// Unwrap makes the cause visible to errors.Is.
func (e *UnreadableError) Unwrap() error { return e.Err }

// Range appends the bytes of r and takes over its Release.
func (o *Out) Range(r Range) {
	if !r.Small() || len(o.Buf) > copiedMax {
		o.Splices = append(o.Splices, Splice{len(o.Buf), r})
		o.spliced += r.Len
		return
	}
	n := len(o.Buf)
	o.Buf = append(o.Buf, make([]byte, r.Len)...)
	if got, err := r.File.ReadAt(o.Buf[n:], r.Pos); got < r.Len {
		o.Err = &UnreadableError{r.Pos, r.Len, err}
	}
	r.Release()
}

// Reset forgets everything collected, releasing what was not taken. The buffer is kept unless it grew past keep bytes.
func (o *Out) Reset(keep int) {
	for _, s := range o.Splices {
		s.Release()
	}
	clear(o.Splices)
	o.Splices, o.spliced, o.Err = o.Splices[:0], 0, nil
	if o.Buf = o.Buf[:0]; cap(o.Buf) > keep {
		o.Buf, o.Splices = nil, nil
	}
}

// Gather appends to dst what leaves from Buf[at] on, up to the end of the last small one of splices that fits into its capacity, and says how many
// of them that are. splices are those that have not left yet.
func (o *Out) Gather(dst []byte, at int, splices []Splice) (_ []byte, n int, err error) {
	for _, s := range splices {
		if !s.Small() || len(dst)+s.At-at+s.Len > cap(dst) {
			break
		}
		if dst, err = s.appendTo(append(dst, o.Buf[at:s.At]...)); err != nil {
			break
		}
		at, n = s.At, n+1
	}
	return dst, n, err
}

// AppendTo appends everything collected to dst, reading the ranges: for peers without a socket of the kernel's.
func (o *Out) AppendTo(dst []byte) (_ []byte, err error) {
	at := 0
	for _, s := range o.Splices {
		if dst, err = s.appendTo(append(dst, o.Buf[at:s.At]...)); err != nil {
			return dst, err
		}
		at = s.At
	}
	return append(dst, o.Buf[at:]...), o.Err
}

func (r Range) appendTo(dst []byte) ([]byte, error) {
	n := len(dst)
	dst = append(dst, make([]byte, r.Len)...)
	if got, err := r.File.ReadAt(dst[n:], r.Pos); got < r.Len {
		return dst[:n], &UnreadableError{r.Pos, r.Len, err}
	}
	return dst, nil
}
