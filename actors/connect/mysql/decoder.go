package mysql

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	wire "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// decoder reads the events of one connection. The library believes the lengths that it reads. Where that ends in a panic, it becomes an error; where it would end the
// process, by taking all memory or all stack, they are checked before (lengths.go).
type decoder struct {
	parser   *replication.BinlogParser
	checksum int // bytes at the end of each event
	rowsAt   int // of the last one
}

// event is one of the log. Its rows are not read before somebody wants them.
type event struct {
	*replication.BinlogEvent
	body   []byte // without header and checksum
	rowsAt int    // in body
	inner  bool   // of a compressed transaction, whose position and size its header has
}

func newDecoder(mariadb bool) *decoder {
	d := &decoder{parser: replication.NewBinlogParser()}
	d.parser.SetFlavor(map[bool]string{true: wire.MariaDBFlavor, false: wire.MySQLFlavor}[mariadb])
	d.parser.SetVerifyChecksum(true)
	d.parser.SetUseDecimal(true)
	d.parser.SetUseFloatWithTrailingZero(true)
	d.parser.SetTimestampStringLocation(time.UTC)
	d.parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, body []byte) (err error) {
		d.rowsAt, err = e.DecodeHeader(body)
		return err
	})
	return d
}

// unopened are the events of which nothing is wanted but their kind, and for which the library would make room as they say.
var unopened = []replication.EventType{replication.PREVIOUS_GTIDS_EVENT, replication.MARIADB_GTID_LIST_EVENT, replication.TRANSACTION_PAYLOAD_EVENT}

// decode reads an event, which refers to b.
func (d *decoder) decode(b []byte) (e event, err error) {
	defer unreadable(&err)
	const kindAt = 4
	b = slices.Clip(b)
	kind := replication.EventType(b[kindAt])
	d.parser.SetRawMode(slices.Contains(unopened, kind))
	switch kind {
	case replication.TABLE_MAP_EVENT: // a first reading finds what is to be checked, and leaves it out
		d.parser.SetTableMapOptionalMetaDecodeFunc(checkLabels)
		_, err = d.parser.Parse(b)
		d.parser.SetTableMapOptionalMetaDecodeFunc(nil)
	case replication.MARIADB_QUERY_COMPRESSED_EVENT:
		_, err = unpackedSize(statementOf(b[replication.EventHeaderSize:]))
	}
	if err == nil {
		e.BinlogEvent, err = d.parser.Parse(b)
	}
	if err != nil {
		if inner, ok := errors.AsType[*replication.EventError](err); ok {
			err = inner.Unwrap() // without the dump of the header
		}
		return event{}, fmt.Errorf("cannot decode binlog event: %w", err)
	}
	if format, ok := e.Event.(*replication.FormatDescriptionEvent); ok {
		if d.checksum = 0; format.ChecksumAlgorithm == replication.BINLOG_CHECKSUM_ALG_CRC32 {
			d.checksum = replication.BinlogChecksumLength
		}
	}
	e.body, e.rowsAt = slices.Clip(b[replication.EventHeaderSize:len(b)-d.checksum]), d.rowsAt
	return e, nil
}

// unreadable makes an error of a panic.
func unreadable(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("cannot decode binlog event: %v", r)
	}
}

// packed reports whether MariaDB has compressed the rows of an event.
func (e event) packed() bool {
	return e.Header.EventType >= replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1 && e.Header.EventType <= replication.MARIADB_DELETE_ROWS_COMPRESSED_EVENT_V1
}

var errRows = errors.New("cannot decode rows") // what the library says has the rows

// rows has those of an event; of an update, each before and after.
func (e event) rows(m *replication.RowsEvent) (_ [][]any, err error) {
	defer unreadable(&err)
	if m.ColumnCount == 0 || m.ColumnCount != m.Table.ColumnCount { // rows without columns take no bytes, so the library finds no end of them
		return nil, errRows
	}
	if e.Header.EventType == replication.PARTIAL_UPDATE_ROWS_EVENT {
		return nil, fmt.Errorf("a session had binlog_row_value_options set, so the binlog lacks values: %w", errLost)
	}
	if lacks(m.ColumnBitmap1, m.ColumnCount) || m.Type() == replication.EnumRowsEventTypeUpdate && lacks(m.ColumnBitmap2, m.ColumnCount) {
		return nil, errors.New("binlog rows lack columns because a session had binlog_row_image other than FULL: reset the offsets to take a new snapshot")
	}
	if e.packed() {
		if _, err := unpackedSize(e.body[e.rowsAt:]); err != nil {
			return nil, err
		}
	}
	raw, err := e.checkDocuments(m)
	if err != nil {
		return nil, err
	}
	if m.DecodeData(e.rowsAt, e.body) != nil {
		return nil, errRows
	}
	for r, row := range raw {
		for i, v := range row {
			if text, ok := m.Rows[r][i].(string); ok && m.Table.ColumnType[i] == wire.MYSQL_TYPE_JSON {
				document, _ := v.([]byte)
				if m.Rows[r][i], err = unquoteDecimals(text, document); err != nil {
					return nil, errRows
				}
			}
		}
	}
	return m.Rows, nil
}

// lacks reports whether one of the first bits is not set.
func lacks(bitmap []byte, bits uint64) bool {
	for i := range bits {
		if bitmap[i/8]>>(i%8)&1 == 0 {
			return true
		}
	}
	return false
}

// checkDocuments looks at the values of MySQL's type JSON. They are found by reading the rows as if these were BLOBs, which are stored alike.
// It returns the rows read that way, or nil if the table has no JSON column.
func (e event) checkDocuments(m *replication.RowsEvent) ([][]any, error) {
	for i, kind := range m.Table.ColumnType { // a CHAR is read as the type in its high byte, two bits of which belong to the length
		if kind == wire.MYSQL_TYPE_STRING && byte(m.Table.ColumnMeta[i]>>8)|0x30 == wire.MYSQL_TYPE_JSON {
			return nil, errors.New("a CHAR column is declared as JSON")
		}
	}
	if m.Table.JsonColumnCount() == 0 {
		return nil, nil
	}
	raw, table := *m, *m.Table
	raw.Table, table.ColumnType = &table, bytes.ReplaceAll(table.ColumnType, []byte{wire.MYSQL_TYPE_JSON}, []byte{wire.MYSQL_TYPE_BLOB})
	if raw.DecodeData(e.rowsAt, e.body) != nil {
		return nil, errRows
	}
	for _, row := range raw.Rows {
		for i, v := range row {
			if b, _ := v.([]byte); m.Table.ColumnType[i] == wire.MYSQL_TYPE_JSON && len(b) > 0 && spend(b[0], b[1:], len(b), documentDepthMax) < 0 {
				return nil, errors.New("corrupt JSON value: it contains itself, or its elements do not match its size")
			}
		}
	}
	return raw.Rows, nil
}
