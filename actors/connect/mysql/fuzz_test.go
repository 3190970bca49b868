package mysql

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzValues has a column as the log describes it, and a value as the library or a snapshot has it.
func FuzzValues(f *testing.F) {
	for kind, text := range map[string]string{
		"decimal": "-12.50", "bit": "5", "time": "-838:59:59.000001", "datetime": "2024-02-29 23:59:59.5", "timestamp": "0000-00-00 00:00:00", "date": "9999-12-31", "year": "2155", "enum": "a", "set": "a,b",
		"point": strings.Repeat("\x01", 25), "vector": "\x00\x00\x80?", "uuid": "\x01", "inet6": "::1", "binary": "x", "json": "", "varchar": "\x82\xa0", "bigint": "18446744073709551615", "float": "1e39",
	} {
		f.Add(kind, uint8(10), uint8(2), "sjis", text, int64(-1))
	}
	f.Add("timestamp", uint8(0), uint8(7), "", "", int64(0))
	fuzztest.Run(f, func(t *testing.T, kind string, length, scale uint8, charset, text string, number int64) {
		c := column{name: "c", kind: kind, optional: true, unsigned: number%2 != 0, length: int(length), scale: int(scale), labels: []string{"a", "b"}, charset: charset}
		for _, modes := range []forms{{"precise", "adaptive_time_microseconds", "bytes", "long"}, {"string", "connect", "hex", "precise"}} {
			codec := modes.codec(c)
			for _, text := range []string{c.cell([]byte(text)).Text, c.logged(text).Text, c.logged(number).Text} {
				if v, err := codec.Parse(text); err == nil {
					if b, _ := convert.PlainJSON().Write("t", connect.Data{Schema: codec.Schema, Value: v}); len(b) > 1000+10*len(text) {
						t.Errorf("%q became %d bytes", text, len(b))
					}
				}
			}
		}
	})
}

// FuzzStatements has what the log has as text, of which no more is understood than the beginning.
func FuzzStatements(f *testing.F) {
	for _, text := range []string{"/* x */ TRUNCATE TABLE `a``b` . \"c\"", "-- \ntruncate größe", "SAVEPOINT `p`", "ROLLBACK TO p", "XA START 'x'", "ALTER TABLE a ADD b int"} {
		f.Add(text)
	}
	fuzztest.Run(f, func(t *testing.T, text string) {
		if name, ok := truncated("used", text); ok {
			if again, _ := truncated("", "TRUNCATE "+name.quoted()); again != name {
				t.Errorf("%q empties %q, which is read as %q", text, name, again)
			}
		}
		if tx := (transaction{open: true}); tx.statement(text) != (text == "COMMIT" || text == "ROLLBACK") {
			t.Errorf("%q ends a transaction, or does not", text)
		}
	})
}

// FuzzOffsets has one that was kept, or that somebody has set, and how the catalog describes an ENUM.
func FuzzOffsets(f *testing.F) {
	f.Add(`{"file":"b.1","pos":90,"row_events_processed":"3","file_origin":"o","xa_prepared":"X'31',X'',1","snapshot":"INITIAL"}`, `enum('a''b','\\n')`)
	fuzztest.Run(f, func(t *testing.T, kept, columnType string) {
		labelsOf(columnType)
		o, _ := connecttest.Offset(kept)
		if p, err := newPosition(o); err == nil && o != nil {
			if again, err := newPosition(p.offset()); err != nil || again != p {
				t.Errorf("%#v became %#v: %v", p, again, err)
			}
		}
	})
}
