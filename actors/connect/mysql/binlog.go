package mysql

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/shopspring/decimal"

	"github.com/troupe-broker/troupe/actors/connect"
)

// readBuffer is how much is read of a connection at once.
const readBuffer = 256 << 10

// replica is what a reader of the log says of itself: that it takes checksums, that MariaDB need not hide its own events, and that it wants to hear of the server every
// so many nanoseconds: proxies end silent connections, and keep those whose server they have lost.
const replica = "SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @mariadb_slave_capability = 4, @master_heartbeat_period = %d, @source_heartbeat_period = %[1]d"

// beatsMissed is how many of these signs of life are due before a connection counts as lost.
const beatsMissed = 6

// The library writes the decimal numbers in JSON as that package does, and has no setting of its own for it.
func init() { decimal.MarshalJSONWithoutQuotes = true }

// binlog is the log as the server sends it, over one connection. The library's own reader is not used: it reads ahead by a number of events, whatever their size, and
// connects again by itself at places where no transaction begins.
type binlog struct {
	*connection
	buffer   *bufio.Reader
	packets  *packet.Conn
	parser   *replication.BinlogParser
	origin   string // of the file in which it began
	checksum int    // bytes at the end of each event
	last     event

	silent, patience time.Duration // for how long an event was waited for in vain, and may be
}

// event is one of the log. Its rows are not read before somebody wants them.
type event struct {
	*replication.BinlogEvent
	body   []byte // without header and checksum
	rowsAt int    // in body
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
	l := &binlog{parser: replication.NewBinlogParser(), patience: config.Millis("connect.keep.alive.interval.ms")}
	if l.connection, err = dial(ctx, config); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, l.close)()
	l.parser.SetFlavor(map[bool]string{true: wire.MariaDBFlavor, false: wire.MySQLFlavor}[l.mariadb])
	l.parser.SetVerifyChecksum(true)
	l.parser.SetUseDecimal(true)
	l.parser.SetUseFloatWithTrailingZero(true)
	l.parser.SetTimestampStringLocation(time.UTC)
	l.parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, body []byte) (err error) {
		l.last.rowsAt, err = e.DecodeHeader(body)
		return err
	})
	l.buffer = bufio.NewReaderSize(l.Conn.Conn.Conn, readBuffer)
	l.packets = packet.NewTLSConn(buffered{l.Conn.Conn.Conn, l.buffer, l.patience}) // which is the one without a buffer of its own

	dump := binary.LittleEndian.AppendUint32([]byte{0, 0, 0, 0, wire.COM_BINLOG_DUMP}, uint32(at.pos)) // room for the header of the packet
	dump = append(binary.LittleEndian.AppendUint32(append(dump, 0, 0), id), at.file...)                // no flags
	if _, err = l.query(ctx, fmt.Sprintf(replica, l.patience/beatsMissed)); err == nil {
		err = explain(l.packets.WritePacket(dump))
	}
	for err == nil && l.origin == "" {
		if _, err = l.read(); err == nil && l.last.Header.EventType == replication.FORMAT_DESCRIPTION_EVENT {
			l.origin = originOf(l.last)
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
	if l.buffer.Buffered() > 0 {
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
	if l.silent >= l.patience {
		return event{}, explain(fmt.Errorf("the server has sent nothing for %v (connect.keep.alive.interval.ms)", l.patience))
	}
	l.silent = 0
	b, err := l.packets.ReadPacket()
	switch {
	case err != nil:
		return event{}, explain(err)
	case len(b) > 0 && b[0] == wire.ERR_HEADER:
		return event{}, explain(l.HandleErrorPacket(b))
	case len(b) == 0 || b[0] != wire.OK_HEADER:
		return event{}, connect.Retriable(errors.New("the server has ended the replication: it stops"))
	}
	defer unreadable(&err)
	if l.last.BinlogEvent, err = l.parser.Parse(b[1:]); err != nil {
		if inner, ok := errors.AsType[*replication.EventError](err); ok {
			err = errors.New(inner.Err) // without the rows, which are not for a status
		}
		return event{}, fmt.Errorf("an event of the log cannot be read: %w", err)
	}
	if format, ok := l.last.Event.(*replication.FormatDescriptionEvent); ok {
		if l.checksum = 0; format.ChecksumAlgorithm == replication.BINLOG_CHECKSUM_ALG_CRC32 {
			l.checksum = replication.BinlogChecksumLength
		}
	}
	l.last.body = b[1+replication.EventHeaderSize : len(b)-l.checksum]
	return l.last, nil
}

// unreadable makes an error of a panic: the library believes the lengths that it reads.
func unreadable(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("an event of the log cannot be read: %v", r)
	}
}

// rows has those of an event; of an update, each before and after.
func (e event) rows(m *replication.RowsEvent) ([][]any, error) {
	if m.DecodeData(e.rowsAt, e.body) != nil { // what it says has the rows
		return nil, errors.New("its rows cannot be read")
	}
	if slices.ContainsFunc(m.SkippedColumns, func(skipped []int) bool { return len(skipped) > 0 }) {
		return nil, errors.New("the log lacks columns of its rows, since a session had binlog_row_image other than FULL: reset the offsets, so that a snapshot is taken")
	}
	return m.Rows, nil
}
