package queues

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// connection sends requests as they are, without the sessions and retries of a client. After the first error it sends
// nothing more, and returns empty responses.
type connection struct {
	addr string
	conn net.Conn
	err  error
}

// call sends a request, which must have a flexible version.
func call[R kmsg.Response](c *connection, version int16, req kmsg.Request) R {
	req.SetVersion(version)
	resp := req.ResponseKind()
	if c.err == nil {
		if err := c.exchange(req, resp); err != nil {
			c.err = fmt.Errorf("%s to %s: %w", kmsg.NameForKey(req.Key()), c.addr, err)
		}
	}
	return resp.(R)
}

func (c *connection) exchange(req kmsg.Request, resp kmsg.Response) (err error) {
	if c.conn == nil {
		c.conn, err = net.Dial("tcp", c.addr)
		if err != nil {
			return err
		}
	}
	if err := c.conn.SetDeadline(time.Now().Add(2 * time.Minute)); err != nil {
		return err
	}
	if _, err := c.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(c.conn, size[:]); err != nil {
		return err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c.conn, frame); err != nil {
		return err
	}
	const header = 5 // the correlation ID, and no tags
	return resp.ReadFrom(frame[header:])
}

func (c *connection) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}
