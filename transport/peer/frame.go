package peer

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/codec"
)

// kind says what a frame is. The numbers are pinned.
type kind uint8

const (
	kindGreeting   kind = iota // a message of greetings
	kindMessage                // number, name of a router, message
	kindReply                  // number, message: answers the message of that number
	kindUnanswered             // number: there will be no answer, and what became of the message is not known
	kindCredit                 // bytes: so many were taken and may be sent again
	kindPing                   // number
	kindPong                   // the number of the ping
	// A message or reply too large for a frame of its lane travels in parts, among which other frames pass: kind and body, cut anywhere.
	kindPart
	kindLastPart
	kindReauthenticate // number 0; only to clients that have used SASL
)

const (
	preface = "troupe\n" // begins a connection, on both sides
	// headSize is the length of a frame and its kind.
	headSize = 5
	// numberedSize is the head of a frame with its number.
	numberedSize = headSize + 8
	// greetingFrameMax bounds what is taken of those who have not proved anything, in bytes.
	greetingFrameMax = 4 << 10
	// bufferKept is how large a buffer for writing may stay that is empty, in bytes: enough for what followers are sent at once. On a quiet
	// connection none stays.
	bufferKept = 6 << 20
)

// cutter cuts the bytes of a connection into frames. A length up to max is believed: that is little until the other side has proved who it is.
type cutter struct {
	max   int            // bytes of a frame
	begun bool           // the preface was there
	rest  []byte         // of the preface or a frame that is not whole
	owned *buffer.Buffer // that rest lies in, if the frame is large
	tab   *tab           // that counts for it
	over  int            // bytes of a frame that are passed over: there was no memory for more than its number
}

// ownedFrom is the size in bytes from which a frame has a buffer of its own.
const ownedFrom = 32 << 10

// cut takes b and calls each with every frame that is whole, and with the number alone of one that is passed over. body is valid during the call, or as
// long as each keeps the buffer, if it has one. After an error the connection is useless.
func (c *cutter) cut(b []byte, each func(k kind, body []byte, owned *buffer.Buffer) error) error {
	if !c.begun {
		n := min(len(b), len(preface)-len(c.rest))
		c.rest = append(c.rest, b[:n]...)
		if !bytes.Equal(c.rest, []byte(preface[:len(c.rest)])) {
			return foreign(append(c.rest, b[n:]...))
		}
		if len(c.rest) < len(preface) {
			return nil
		}
		c.begun, c.rest, b = true, c.rest[:0], b[n:]
	}
	for len(b) > 0 {
		if c.over > 0 {
			n := min(c.over, len(b))
			c.over, b = c.over-n, b[n:]
			continue
		}
		if len(c.rest) == 0 && len(b) >= headSize { // whole where it lies?
			end, err := c.end(b)
			if err != nil {
				return err
			}
			if end <= len(b) {
				if err := each(kind(b[4]), b[headSize:end], nil); err != nil {
					return err
				}
				b = b[end:]
				continue
			}
		}
		n, err := c.collect(b, each)
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// end is where the frame ends that begins with head.
func (c *cutter) end(head []byte) (int, error) {
	size := int64(binary.BigEndian.Uint32(head))
	if size < 1 || size > int64(c.max) {
		return 0, fmt.Errorf("%w: invalid frame size of %d bytes; the limit is %d", codec.ErrTooLarge, size, c.max)
	}
	return 4 + int(size), c.tab.allows(int(size))
}

// collect takes of b what belongs to the frame that is not whole yet, and says how much that was.
func (c *cutter) collect(b []byte, each func(k kind, body []byte, owned *buffer.Buffer) error) (n int, err error) {
	if n = c.fill(b, headSize); len(c.rest) < headSize {
		return n, nil
	}
	end, err := c.end(c.rest)
	if err != nil {
		return n, err
	}
	if end >= ownedFrom && c.owned == nil {
		if n += c.fill(b[n:], numberedSize); len(c.rest) < numberedSize {
			return n, nil
		}
		if head := c.rest; !c.tab.take(end) {
			c.rest, c.over = c.rest[:0], end-numberedSize
			return n, each(kind(head[4]), head[headSize:], nil)
		}
		c.owned = buffer.Get(end, nil)
		c.rest = append(c.owned.Bytes()[:0:end], c.rest...)
	}
	more := min(end-len(c.rest), len(b)-n)
	if room := c.room(); more > 0 && room != nil && &room[0] == &b[n] { // it was read to where it belongs
		c.rest = c.rest[:len(c.rest)+more]
	} else {
		c.rest = append(c.rest, b[n:n+more]...)
	}
	if n += more; len(c.rest) < end {
		return n, nil
	}
	whole, owned := c.rest, c.owned
	if c.rest = c.rest[:0]; owned != nil {
		c.rest, c.owned = nil, nil
		c.tab.give(end)
	}
	return n, each(kind(whole[4]), whole[headSize:], owned)
}

// fill takes of b until rest has so many bytes, and says how many that were.
func (c *cutter) fill(b []byte, size int) int {
	n := max(0, min(size-len(c.rest), len(b)))
	c.rest = append(c.rest, b[:n]...)
	return n
}

// room is where the rest of a large frame belongs; nil if none has begun.
func (c *cutter) room() []byte {
	if c.owned == nil {
		return nil
	}
	return c.rest[len(c.rest):cap(c.rest)]
}

// foreign says who else connects to this port.
func foreign(b []byte) error {
	what := "an unknown protocol: this port (peer.listeners) is for the nodes of a troupe cluster"
	switch {
	case len(b) >= 3 && b[0] == 0x16 && b[1] == 3:
		what = "a TLS handshake, but this node uses plaintext between nodes: give all nodes the same peer.security.protocol"
	case len(b) >= 6 && b[0] == 0 && b[4] == 0: // the length of a request and an API key under 256
		what = "a Kafka request: give the client an address from listeners, not from peer.listeners"
	}
	return &EndError{EndedForeign, "the connection began with " + what}
}

// begin appends the head of a frame, whose length finish fills in.
func begin(dst []byte, k kind) []byte { return append(dst, 0, 0, 0, 0, byte(k)) }

// finish ends the frame that began at a position of dst.
func finish(dst []byte, at int) []byte {
	binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

// numbered is a frame of nothing but a number.
func numbered(dst []byte, k kind, n uint64) []byte {
	at := len(dst)
	return finish(binary.BigEndian.AppendUint64(begin(dst, k), n), at)
}
