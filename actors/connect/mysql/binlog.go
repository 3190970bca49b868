package mysql

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/packets"
)

// readBuffer is how much is read of a connection at once.
const readBuffer = 256 << 10

// replica is what a reader of the log says of itself: that it takes checksums, that MariaDB need not hide its own events, and that it wants to hear of the server every
// so many nanoseconds: proxies end silent connections, and keep those whose server they have lost.
const replica = "SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @mariadb_slave_capability = 4, @master_heartbeat_period = %d, @source_heartbeat_period = %[1]d"

// beatsMissed is how many of these signs of life are due before a connection counts as lost.
const beatsMissed = 6

// binlog is the log as the server sends it, over one connection. The library's own reader is not used: it reads ahead by a number of events, whatever their size, and
// connects again by itself at places where no transaction begins.
type binlog struct {
	*connection
	buffer  *bufio.Reader
	packets *packet.Conn
	events  *decoder
	payload *payload // nil: no compressed transaction is being read
	ahead   event    // its next event
	origin  string   // of the file in which it began

	silent, patience time.Duration // for how long an event was waited for in vain, and may be
}

type buffered struct {
	net.Conn
	buffer   *bufio.Reader
	patience time.Duration
}

func (b buffered) Read(p []byte) (int, error) {
	if b.buffer.Buffered() == 0 {
		b.SetReadDeadline(time.Now().Add(b.patience))
	}
	return b.buffer.Read(p)
}

// openBinlog asks for the log from a position on, in the name of a replica. The server begins with the name and the first event of the file, wherever that is.
func openBinlog(ctx context.Context, config connect.Config, id uint32, at position) (_ *binlog, err error) {
	l := &binlog{patience: config.Millis("connect.keep.alive.interval.ms")}
	if l.connection, err = dial(ctx, config); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, l.close)()
	l.events = newDecoder(l.mariadb)
	l.buffer = bufio.NewReaderSize(l.plain, readBuffer)
	l.packets = packet.NewTLSConn(packets.Checked(l.plain, buffered{l.plain, l.buffer, l.patience})) // which is the one without a buffer of its own

	dump := binary.LittleEndian.AppendUint32([]byte{0, 0, 0, 0, wire.COM_BINLOG_DUMP}, uint32(at.pos)) // room for the header of the packet
	dump = append(binary.LittleEndian.AppendUint32(append(dump, 0, 0), id), at.file...)                // no flags
	if _, err = l.query(ctx, fmt.Sprintf(replica, l.patience/beatsMissed)); err == nil {
		err = explain(l.packets.WritePacket(dump))
	}
	for err == nil && l.origin == "" {
		var e event
		if e, err = l.read(); err == nil && e.Header.EventType == replication.FORMAT_DESCRIPTION_EVENT {
			l.origin = originOf(e)
		}
	}
	if err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

// originOf says who began a file and when, by its first event.
func originOf(e event) string {
	return fmt.Sprintf("server %d at %s", e.Header.ServerID, time.Unix(int64(e.Header.Timestamp), 0).UTC().Format(time.RFC3339))
}

// ready reports whether an event begins to come within some time, or read has an error to tell.
func (l *binlog) ready(wait time.Duration) bool {
	if l.buffer.Buffered() > 0 || l.payload != nil {
		return true
	}
	l.socket.SetReadDeadline(time.Now().Add(wait))
	defer l.socket.SetReadDeadline(time.Time{})
	if _, err := l.buffer.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) { // read meets any other again
		return true
	}
	l.silent += wait
	return l.silent >= l.patience
}

// read waits for the next event, which is the caller's.
func (l *binlog) read() (_ event, err error) {
	if l.payload != nil {
		return l.unpack()
	}
	if l.silent >= l.patience {
		return event{}, explain(fmt.Errorf("the server has sent nothing for %v (connect.keep.alive.interval.ms)", l.patience))
	}
	l.silent = 0
	defer unreadable(&err)
	b, err := l.packets.ReadPacket()
	switch {
	case err != nil:
		return event{}, explain(err)
	case len(b) > 0 && b[0] == wire.ERR_HEADER:
		return event{}, explain(l.HandleErrorPacket(b))
	case len(b) == 0 || b[0] != wire.OK_HEADER:
		return event{}, connect.Retriable(errors.New("the server ended replication because it is shutting down"))
	}
	e, err := l.events.decode(b[1:])
	if err != nil || e.Header.EventType != replication.TRANSACTION_PAYLOAD_EVENT {
		return e, err
	}
	if l.payload, err = openPayload(e); err == nil {
		l.ahead, err = l.payload.next(l.events)
	}
	if err != nil {
		return event{}, fmt.Errorf("reading a compressed transaction: %w", err)
	}
	return l.unpack()
}
