package postgres

import (
	"encoding/binary"
	"errors"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// change is an insert, an update or a delete as pgoutput sends it. Its cells are those of the reader, until it reads the next.
type change struct {
	debezium.Change
	relation uint32
}

var errShort = errors.New("truncated replication protocol message")

// parse reads a message that is not about a row. The library believes the lengths that it reads, and makes room for as many tables as are said to be truncated.
func parse(message []byte) (_ pglogrepl.Message, err error) {
	defer func() {
		if recover() != nil {
			err = errShort
		}
	}()
	message = message[:len(message):len(message)] // behind it is the next one
	if pglogrepl.MessageType(message[0]) == pglogrepl.MessageTypeTruncate && uint64(binary.BigEndian.Uint32(message[1:])) > uint64(len(message)) {
		return nil, errShort
	}
	return pglogrepl.Parse(message)
}

// changeReader keeps what is needed to read changes. The text of all cells of a message is one string.
type changeReader struct{ before, after []debezium.Cell }

// read takes the message without its first byte, which says what kind it is.
func (r *changeReader) read(op string, message []byte) (change, error) {
	if len(message) < 5 {
		return change{}, errShort
	}
	c := change{relation: binary.BigEndian.Uint32(message), Change: debezium.Change{Op: op}}
	text := string(message[4:])
	var ok bool
	if text[0] == 'K' || text[0] == 'O' {
		c.Whole = text[0] == 'O'
		if r.before, text, ok = readTuple(r.before[:0], text[1:]); !ok {
			return change{}, errShort
		}
		c.Before = r.before
	}
	if op == debezium.OpDelete {
		return c, nil
	}
	if text == "" || text[0] != 'N' {
		return change{}, errShort
	}
	r.after, _, ok = readTuple(r.after[:0], text[1:])
	if c.After = r.after; !ok {
		return change{}, errShort
	}
	return c, nil
}

// readTuple reads the number of columns (2 bytes), and of each its kind and, if it is text, the length (4 bytes) and the text.
func readTuple(cells []debezium.Cell, s string) ([]debezium.Cell, string, bool) {
	if len(s) < 2 {
		return cells, s, false
	}
	count := int(s[0])<<8 | int(s[1])
	s = s[2:]
	for range count {
		if s == "" {
			return cells, s, false
		}
		kind := debezium.CellKind(s[0])
		s = s[1:]
		if kind != debezium.IsText {
			cells = append(cells, debezium.Cell{Kind: kind})
			continue
		}
		if len(s) < 4 {
			return cells, s, false
		}
		size := int(s[0])<<24 | int(s[1])<<16 | int(s[2])<<8 | int(s[3])
		if len(s)-4 < size {
			return cells, s, false
		}
		cells = append(cells, debezium.Cell{Text: s[4 : 4+size], Kind: debezium.IsText})
		s = s[4+size:]
	}
	return cells, s, true
}
