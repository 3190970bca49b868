package mysql

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/binary"
	"hash/crc32"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/packet"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// Logs are written here as kind, length and body of each event; follows adds headers and checksums.
func logEvent(kind replication.EventType, body ...string) string {
	all := strings.Join(body, "")
	return string(binary.LittleEndian.AppendUint16([]byte{byte(kind)}, uint16(len(all)))) + all
}

func counted(s string) string { return string([]byte{byte(len(s))}) + s }

func compressed(s string) string {
	b := bytes.NewBuffer([]byte{0x81, byte(len(s))})
	z := zlib.NewWriter(b)
	z.Write([]byte(s))
	z.Close()
	return b.String()
}

const (
	tableID   = "\x07\x00\x00\x00\x00\x00"
	inSession = "\x09\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00db\x00"
)

func logStatement(text string) string { return logEvent(replication.QUERY_EVENT, inSession, text) }

// logTable has columns a, b and so on, which may be null, and of which the first is the key.
func logTable(types, meta, more string) string {
	var names string
	for i := range len(types) {
		names += counted(string(rune('a' + i)))
	}
	return logEvent(replication.TABLE_MAP_EVENT, tableID, "\x00\x00\x02db\x00\x01t\x00", counted(types), counted(meta), strings.Repeat("\xff", (len(types)+7)/8),
		"\x04", counted(names), "\x02\x01\x2d", "\x08\x01\x00", more)
}

// logRows is an insert of MySQL into a table of up to eight columns.
func logRows(columns byte, rows ...string) string {
	return logEvent(replication.WRITE_ROWS_EVENTv2, tableID, "\x01\x00\x02\x00", string([]byte{columns, 0xff}), strings.Join(rows, ""))
}

func logDocument(doc string) string {
	return logTable("\xf5", "\x04", "") + logRows(1, "\x00", string(binary.LittleEndian.AppendUint32(nil, uint32(len(doc)))), doc) + logCommit
}

var (
	logCommit  = logEvent(replication.XID_EVENT, "12345678")
	logNumbers = logTable("\x03", "", "")
)

// logs have what their last record has in after, or why they cannot be read.
var logs = []struct{ log, want string }{
	{logEvent(replication.GTID_EVENT, "\x01", "0123456789abcdef", "\x05\x00\x00\x00\x00\x00\x00\x00\x02", strings.Repeat("\x01", 28)) + logStatement("BEGIN") +
		logTable("\x01\x08\xf6\x05\x10\x0d\x0f\xfc", "\x04\x02\x08\x02\x01\x0a\x00\x02", "\x01\x01\x80") +
		logRows(8, "\x00", "\xff", "\x02\x00\x00\x00\x00\x00\x00\x00", "\x8c\x32", "\x00\x00\x00\x00\x00\x00\xf8\x3f", "\x01\x01", "\x7c", "\x02hi", "\x01\x00x") + logCommit,
		`{"a":255,"b":2,"c":12.50,"d":1.5,"e":"AQE=","f":2024,"g":"hi","h":"x"}`},
	{logTable("\x0a\x13\x12\x11\xfe\xfe\xfe\xff", "\x00\x00\x00\xf7\x01\xf8\x01\xfe\x04\x01", "\x06\x05\x02\x01x\x01y"+"\x05\x05\x02\x01p\x01q"+"\x0a\x01\x2d"+"\x07\x01\x00") +
		logRows(8, "\x00", "\x22\x64\x0f", "\x80\x00\x01", "\x99\x02\xc2\x00\x01", "\x00\x00\x00\x01", "\x02", "\x03", "\x01c", counted("\x00\x00\x00\x00\x01\x07\x00\x00\x00")) + logCommit,
		`"a":1,"b":1000000,"c":1000,"d":"1970-01-01T00:00:01Z","e":"y","f":"p,q","g":"c"`},
	{logDocument("\x00\x01\x00\x18\x00\x0b\x00\x01\x00\x02\x0c\x00k" + "\x02\x00\x0c\x00\x05\x07\x00\x0c\x0a\x00\x01s"), `{"a":"{\"k\":[7,\"s\"]}"}`},
	{logEvent(replication.MARIADB_GTID_EVENT, strings.Repeat("\x00", 19)) + logNumbers +
		logEvent(replication.MARIADB_UPDATE_ROWS_COMPRESSED_EVENT_V1, tableID, "\x01\x00\x01\x01\x01", compressed("\x00\x01\x00\x00\x00\x00\x02\x00\x00\x00")) +
		logEvent(replication.MARIADB_QUERY_COMPRESSED_EVENT, inSession, compressed("COMMIT")), `{"a":2}`},
	{logStatement("TRUNCATE t") + logEvent(replication.ROTATE_EVENT, "\x04\x00\x00\x00\x00\x00\x00\x00b.2") + logStatement("XA START X'31',X'',1") + logNumbers + logRows(1, "\x00\x03\x00\x00\x00") +
		logStatement("SAVEPOINT p") + logNumbers + logRows(1, "\x01") + logStatement("ROLLBACK TO p") + logStatement("XA END X'31',X'',1") + logEvent(replication.XA_PREPARE_LOG_EVENT, "\x00") +
		logStatement("XA COMMIT X'31',X'',1"), `{"a":3}`},

	// Each of these took gigabytes, or ended the process.
	{logEvent(replication.PREVIOUS_GTIDS_EVENT, "\x00\x00\x00\x00\x10\x00\x00\x00") + logEvent(replication.MARIADB_GTID_LIST_EVENT, "\xff\xff\xff\x0f") +
		logEvent(replication.TRANSACTION_PAYLOAD_EVENT, "\x00\x28\xb5\x2f\xfd\x80\x00\x00\x00\x00\xf0\x01\x00\x00"), "unexpected EOF"},
	{logTable("\xfe", "\xf7\x01", "\x06\x09\xfe\x00\x00\x00\x00\x10\x00\x00\x00"), "0 bytes cannot hold the declared 68719476736 labels"},
	{logEvent(replication.MARIADB_QUERY_COMPRESSED_EVENT, inSession, "\x85\xff\x00\x00\x00\x00"), "compressed bytes declare"},
	{logNumbers + logEvent(replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1, tableID, "\x01\x00\x01\x01\x85\xff\x00\x00\x00\x00") + logCommit, "compressed bytes declare"},
	{logNumbers + logEvent(replication.WRITE_ROWS_EVENTv1, tableID, "\x01\x00\x00", "x") + logCommit, "cannot decode rows"},
	{logNumbers + logEvent(replication.WRITE_ROWS_EVENTv1, tableID, "\x01\x00\x01\x00", "x") + logCommit, "binlog_row_image"},
	{logDocument("\x02\x01\x00\x07\x00\x02\x00\x00"), "contains itself"},
	{logDocument("\x02" + strings.Repeat("\x02\x00\x0a\x00\x02\x0a\x00\x02\x0a\x00", 40) + "\x00\x00\x04\x00"), "contains itself"},

	{logTable("\xfe", "\xf5\x01", "") + logRows(1, "\x01") + logCommit, "is declared as JSON"},
	{logNumbers + logEvent(replication.UPDATE_ROWS_EVENTv0, tableID, "\x01\x00\x01\x01", "\x01") + logCommit, "cannot decode"},
}

// agreeable is a server that says OK to everything: so its catalog is empty.
type agreeable struct {
	net.Conn
	bytes.Buffer
}

func (a *agreeable) Read(b []byte) (int, error) { return a.Buffer.Read(b) }

func (a *agreeable) Write(b []byte) (int, error) {
	a.WriteString("\x07\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00")
	return len(b), nil
}

var logFormat = logEvent(replication.FORMAT_DESCRIPTION_EVENT, "\x04\x00", "8.4.0-log", strings.Repeat("\x00", 41+4), "\x13", strings.Repeat("\x08", 171), "\x01")

// follows has a source take a log, and answers its records.
func follows(t *testing.T, log []byte, mariadb bool, config connect.Config) (_ []connect.Record, err error) {
	s := &source{
		task: connect.SourceTask{Config: config, Log: slog.New(slog.DiscardHandler)}, forms: newForms(config), sourceSchema: debezium.SourceSchema("mysql", sourceFields),
		db:       &connection{Conn: &client.Conn{Conn: packet.NewTLSConn(&agreeable{})}, mariadb: mariadb},
		charsets: map[uint64]string{8: "latin1", 13: "sjis", 45: "utf8mb4", 54: "utf16", 63: "binary"}, stream: &stream{tables: map[tableName]logged{}},
	}
	if s.run, err = debezium.NewRun(s.task, debezium.Log{Place: s.place, Transaction: s.transactionID}); err != nil {
		t.Fatal(err)
	}
	s.copies = refresh.New(s.task, s.run)
	d, st, at := newDecoder(mariadb), s.stream, uint32(firstEvent)
	for log = slices.Concat([]byte(logFormat), log); len(log) >= 3; {
		body := log[3:min(len(log), 3+int(binary.LittleEndian.Uint16(log[1:])))]
		size := uint32(replication.EventHeaderSize + len(body) + replication.BinlogChecksumLength)
		at += size
		b := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32([]byte{1, 0, 0, 0, log[0], 1, 0, 0, 0}, size), at)
		b, log = append(append(b, 0, 0), body...), log[3+len(body):]
		e, err := d.decode(binary.LittleEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
		if err == nil && e.Header.EventType == replication.TRANSACTION_PAYLOAD_EVENT {
			var p *payload
			if p, err = openPayload(e); err == nil {
				e, err = p.next(d)
			}
		}
		if err == nil && packedWell(e) {
			t.Skip("it is far more input than its bytes are")
		}
		if err == nil {
			err = s.take(context.Background(), e)
		}
		for err == nil && st.whole != nil {
			e, _, _ = st.event(context.Background(), 0)
			err = s.take(context.Background(), e)
		}
		if err != nil {
			return st.out, err
		}
	}
	return st.out, nil
}

func packedWell(e event) bool {
	defer unreadable(new(error))
	if !e.packed() {
		return false
	}
	size, _ := unpackedSize(e.body[e.rowsAt:])
	return size > 2*len(e.body)
}

func logConfig(more connect.Config) connect.Config {
	more["topic.prefix"], more["skipped.operations"] = "p", "none"
	return settings.Filled(more)
}

func TestWhatLogsBecome(t *testing.T) {
	for i, c := range logs {
		records, err := follows(t, []byte(c.log), false, logConfig(connect.Config{}))
		var got []byte
		if err != nil {
			got = []byte(err.Error())
		} else if len(records) > 0 {
			row := records[len(records)-1].Value.Value.(*connect.Struct).Get("after").(*connect.Struct)
			got, _ = convert.PlainJSON().Write("t", connect.Data{Schema: row.Schema, Value: row})
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("log %d: %s, want %s", i, got, c.want)
		}
	}
}

// FuzzLog has events as a server sends them, on their way to records.
func FuzzLog(f *testing.F) {
	for i, c := range logs {
		f.Add([]byte(c.log), i == 3, i%2 == 0)
	}
	f.Add([]byte(logNumbers+logEvent(replication.DELETE_ROWS_EVENTv1, tableID, "\x01\x00\x01\x01", strings.Repeat("\x01", 1000))+logCommit), true, true)
	configs := map[bool]connect.Config{false: logConfig(connect.Config{}), true: logConfig(connect.Config{"provide.transaction.metadata": "true", "time.precision.mode": "connect"})}
	// A row can be one byte, and becomes two records with their envelopes.
	fuzztest.Budget{Fixed: 1 << 20, PerByte: 16 << 10}.Run(f, func(t *testing.T, log []byte, mariadb, other bool) {
		records, _ := follows(t, log, mariadb, configs[other])
		json := convert.PlainJSON()
		for _, r := range records {
			json.Write(r.Topic, r.Key)
			json.Write(r.Topic, r.Value)
		}
	})
}
