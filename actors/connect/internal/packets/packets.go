// Package packets checks a MySQL server's packets before go-mysql and go-sql-driver read them. Both allocate memory for
// any column count that the server claims, and join packets without a limit.
//
//	packet:  length (3 bytes, the lowest first) sequence (1) body; one of 2²⁴-1 bytes goes on in the next
//	answer:  OK… count column… row…
//
// Where MariaDB leaves out the columns of a prepared statement, as many rows are held to their bound: connectors have the driver write values into the text instead.
// Neither library is asked to compress. Source: the client/server protocol in MySQL's source documentation.
package packets

import (
	"errors"
	"fmt"
	"io"
	"net"
)

// Bounds, in bytes. Beyond one, reading fails for good.
const (
	loginMax   = 128 << 10    // with the handshake of TLS; a longer key of RSA would take minutes to encrypt with
	headingMax = 8 << 20      // of what is no row in an answer: 65535 parameters of a statement are 2 MiB
	rowMax     = 1<<30 + full // of a row or an event: max_allowed_packet is 1 GiB at most
)

const (
	headerSize = 4
	full       = 1<<24 - 1
)

// The commands that are answered with rows or events.
const (
	query      = 0x03
	binlogDump = 0x12
	execute    = 0x17
)

// Login is a socket of which little is read until Done. What is read cannot be looked at: the libraries begin TLS on top of it.
type Login struct {
	net.Conn
	read int
	Done bool
}

func (l *Login) Read(p []byte) (int, error) {
	if !l.Done && l.read > loginMax {
		return 0, fmt.Errorf("the server sent more than %d bytes during authentication", loginMax)
	}
	n, err := l.Conn.Read(p)
	l.read += n
	return n, err
}

// checked hands out one packet at a time, so that it is never ahead of the library, and knows by what that writes when an answer begins.
type checked struct {
	net.Conn
	from io.Reader
	err  error

	start [headerSize + 3]byte // of a packet: enough for a count
	ahead []byte               // of start, not handed out yet
	left  int                  // of the packet behind start
	chain int                  // bytes of the full packets in front of the next one

	command byte
	counted bool // the answer has said how many columns it has
	columns int  // that are still to come
	heading int  // bytes of the answer that were no rows
}

// Checked is conn, after a login and above TLS, with the bounds of this package. It reads from a buffer of conn, and is for one goroutine, but for Close.
func Checked(conn net.Conn, buffer io.Reader) net.Conn { return &checked{Conn: conn, from: buffer} }

// Write takes whole packets.
func (c *checked) Write(p []byte) (int, error) {
	if len(p) > headerSize && p[headerSize-1] == 0 {
		c.command, c.counted, c.heading = p[headerSize], false, 0
	}
	return c.Conn.Write(p)
}

func (c *checked) Read(p []byte) (n int, err error) {
	if c.err == nil && len(c.ahead)+c.left == 0 {
		c.err = c.next()
	}
	switch {
	case c.err != nil:
		return 0, c.err
	case len(c.ahead) > 0:
		n = copy(p, c.ahead)
		c.ahead = c.ahead[n:]
	default:
		n, err = c.from.Read(p[:min(len(p), c.left)])
		c.left -= n
	}
	return n, err
}

// next reads the start of a packet.
func (c *checked) next() error {
	clear(c.start[:])
	if _, err := io.ReadFull(c.from, c.start[:headerSize]); err != nil {
		return err
	}
	length := int(c.start[0]) | int(c.start[1])<<8 | int(c.start[2])<<16
	c.ahead = c.start[:min(len(c.start), headerSize+length)]
	c.left = headerSize + length - len(c.ahead)
	if _, err := io.ReadFull(c.from, c.ahead[headerSize:]); err != nil {
		return err
	}
	if c.command == binlogDump || c.counted && c.columns == 0 {
		return c.row(length)
	}
	if c.heading += headerSize + length; c.heading > headingMax {
		return fmt.Errorf("response has more than %d bytes before its rows", headingMax)
	}
	if c.counted {
		c.columns--
	} else if c.command == query || c.command == execute {
		return c.count(c.start[headerSize:])
	}
	return nil
}

func (c *checked) row(length int) error {
	if c.chain += length; c.chain > rowMax {
		return errors.New("row or event exceeds 1 GiB")
	}
	if length < full {
		c.chain = 0
	}
	return nil
}

// count takes a packet in the place of the number of columns.
func (c *checked) count(b []byte) error {
	switch b[0] {
	case 0xfd, 0xfe: // in three bytes, or in eight
		return errors.New("response declares more than 65535 columns")
	case 0xfc:
		c.columns = int(b[1]) | int(b[2])<<8
	case 0xfb, 0xff: // a file is asked for; an error
		c.columns = 0
	default: // 0 is OK, behind which another answer can come
		c.columns = int(b[0])
	}
	c.counted = c.columns > 0
	return nil
}
