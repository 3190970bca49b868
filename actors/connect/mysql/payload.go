package mysql

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"
)

// payload is a transaction that MySQL has compressed into one event. It is decompressed one inner event at a time,
// which the library cannot do.
type payload struct {
	outer  *replication.EventHeader
	events io.Reader
}

// openPayload reads the fields before the data, each as type, length and value, up to a type of 0.
func openPayload(e event) (_ *payload, err error) {
	defer unreadable(&err)
	const compressionField, zstandard, windowMax = 2, 0, 128 << 20
	b, compressed := e.body, false
	for b[0] != 0 {
		length, _, n := wire.LengthEncodedInt(b[1:])
		if b[0] == compressionField {
			compressed = b[1+n] == zstandard
		}
		b = b[1+n:][length:]
	}
	p := &payload{e.Header, bytes.NewReader(b[1:])}
	if compressed { // without concurrency the decoder has no goroutine to close
		p.events, err = zstd.NewReader(p.events, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
	}
	return p, err
}

// next returns the next inner event at the position of the outer one, or io.EOF.
func (p *payload) next(d *decoder) (event, error) {
	const sizeAt, sizeMax = 9, 1 << 30
	var b bytes.Buffer
	if n, err := io.CopyN(&b, p.events, replication.EventHeaderSize); n == 0 || err != nil && err != io.EOF {
		return event{}, err
	} else if err != nil {
		return event{}, io.ErrUnexpectedEOF
	}
	size := int64(binary.LittleEndian.Uint32(b.Bytes()[sizeAt:]))
	if size < replication.EventHeaderSize || size > sizeMax {
		return event{}, fmt.Errorf("a compressed transaction has an event of %d bytes", size)
	}
	if _, err := io.CopyN(&b, p.events, size-replication.EventHeaderSize); err != nil {
		return event{}, errors.New("a compressed transaction ends within an event: " + err.Error())
	}
	raw := b.Bytes()
	if d.checksum > 0 { // inner events have none, and the parser expects one
		binary.LittleEndian.PutUint32(raw[sizeAt:], uint32(len(raw)+d.checksum))
		raw = binary.LittleEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw))
	}
	e, err := d.decode(raw)
	if err == nil {
		e.Header.LogPos, e.Header.EventSize, e.inner = p.outer.LogPos, p.outer.EventSize, true
	}
	return e, err
}

// unpack returns the next event of a compressed transaction, and reads ahead so that ready knows whether more follow.
func (l *binlog) unpack() (e event, err error) {
	e = l.ahead
	l.ahead, err = l.payload.next(l.events)
	if err == io.EOF {
		l.payload, l.ahead, err = nil, event{}, nil
	}
	return e, err
}
