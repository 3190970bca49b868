package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// catalog is what a server answers, by a word of the statement: the types of the columns, and rows. All its tables have the same columns, and one row.
var catalog = []struct {
	word string
	oids []uint32
	rows [][]string
}{
	{"txid_current_snapshot()::text FROM", []uint32{20, 25, 25}, [][]string{{"1", "x", "9:9:"}}},
	{"relpersistence", []uint32{25, 25}, [][]string{{"public", "orders"}, {"public", "secret"}, {`o"d.d`, `a"; --`}}},
	{"SELECT EXISTS", []uint32{16, 16}, [][]string{{"f", "f"}}},
	{"attgenerated", []uint32{25, 26, 23, 16, 25, 16},
		[][]string{{"id", "20", "-1", "f", "", "f"}, {`n"o`, "25", "-1", "f", "", "f"}}},
	{"indisunique", []uint32{1009}, [][]string{{"{id}"}}},
	{"pg_current_wal_flush_lsn", []uint32{25}, [][]string{{"0/1"}}},
}

// pieces are all statements that read a table of the catalog which is wanted; the group is the filter.
var pieces = regexp.MustCompile(`(?s)\ASELECT "id", "n""o", txid_current_snapshot\(\)::text FROM ONLY (?:"public"\."orders"|"o""d\.d"\."a""; --") ` +
	`WHERE (?:true|\((?:"id"|"n""o")\) > \(\$1\))(?: AND \((.+)\))? ORDER BY (?:"id"|"n""o") LIMIT 1\z`)

// cataloged is a connection to a server that has the catalog. heard is called before it answers. It hangs up at a message that is none.
func cataloged(heard func(statement string)) *pgx.Conn {
	client, server := net.Pipe()
	go func() {
		b := pgproto3.NewBackend(server, server)
		b.ReceiveStartupMessage()
		b.Send(&pgproto3.AuthenticationOk{})
		for statement := ""; ; {
			b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
			b.Flush()
			for m, err := pgproto3.FrontendMessage(nil), error(nil); !isSync(m); {
				if m, err = b.Receive(); err != nil {
					server.Close()
					return
				}
				if parse, ok := m.(*pgproto3.Parse); ok {
					statement = parse.Query
				}
			}
			heard(statement)
			for _, c := range catalog {
				if strings.Contains(statement, c.word) {
					sendRows(b, c.oids, c.rows)
					break
				}
			}
		}
	}()
	config, _ := pgx.ParseConfig("host=127.0.0.1 sslmode=disable default_query_exec_mode=exec")
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return client, nil }
	db, _ := pgx.ConnectConfig(context.Background(), config)
	return db
}

func isSync(m pgproto3.FrontendMessage) bool {
	_, ok := m.(*pgproto3.Sync)
	return ok
}

func sendRows(b *pgproto3.Backend, oids []uint32, rows [][]string) {
	var heading pgproto3.RowDescription
	for _, oid := range oids {
		heading.Fields = append(heading.Fields, pgproto3.FieldDescription{DataTypeOID: oid})
	}
	b.Send(&heading)
	for _, row := range rows {
		var values [][]byte
		for _, v := range row {
			values = append(values, []byte(v))
		}
		b.Send(&pgproto3.DataRow{Values: values})
	}
	b.Send(&pgproto3.CommandComplete{})
}

// FuzzSignals has a record of the topic and then a row of the table, while a snapshot is being taken. Behind each a piece is read, and then of every table the first two.
// What the server hears is a statement about its catalog, as without any signal, or has nothing of a signal but a filter in its place.
func FuzzSignals(f *testing.F) {
	const execute, all = "execute-snapshot", `{"data-collections": [".*"]`
	for _, seed := range [][2]string{
		{execute, all + `, "additional-conditions": [{"data-collection": "public.ord.*", "filter": "id > '7'"}, {"data-collection": "o.*", "filter": "true) --"}], "type": "blocking"}`},
		{execute, all + `, "surrogate-key": "n\"o"}`}, {execute, `{"data-collections": ["public.secret", "\\Qo\"d.d.a\"; --"]}`},
		{"stop-snapshot", `{"data-collections": ["PUBLIC\\.orders"]}`}, {"stop-snapshot", "null"}, {"pause-snapshot", "{}"}, {"resume-snapshot", "null"}, {"log", `{"message": "m"}`},
		// These read the first piece for ever, could not be sent, and took 137 MB.
		{execute, all + `, "surrogate-key": "ctid"}`}, {execute, all + `, "surrogate-key": "i\u0000d"}`},
		{execute, all + `, "additional-conditions": [{"data-collection": ".*", "filter": "true\u0000"}]}`},
		{execute, `{"data-collections": ["` + strings.Repeat("a.{999}.{999}.{999}.{999},b.{999}.{999}.{999}.{999},", 50) + `"]}`},
	} {
		f.Add([]byte(fmt.Sprintf(`{"type": %q, "data": %s}`, seed[0], seed[1])), "resume-snapshot", "")
		f.Add([]byte(`{"type": "pause-snapshot"}`), seed[0], seed[1])
		f.Add([]byte("nonsense"), seed[0], seed[1])
	}
	var heard []string
	s := offline(f, connect.Config{"table.exclude.list": "public.secret", "incremental.snapshot.chunk.size": "1"})
	s.db = cataloged(func(statement string) { heard = append(heard, statement) })
	listTables(f.Context(), s.db, &s.wanted, false)
	describe(f.Context(), s.db, "", "")
	endOfLog(f.Context(), s.db)
	usual := heard
	// Each of two signals may have expressions that take some megabytes to compile.
	fuzztest.Budget{Fixed: 16 << 20, PerByte: 8 << 10}.Run(f, func(t *testing.T, record []byte, kind, data string) {
		if s.db.IsClosed() { // by an input that has failed
			s.db = cataloged(func(statement string) { heard = append(heard, statement) })
		}
		s.piece, s.at.incremental = nil, &incremental{Tables: []incrementalTable{{Schema: "public", Name: "orders"}}, After: []string{"5"}}
		s.signals = &signalTopic{waiting: kgo.Fetches{{Topics: []kgo.FetchTopic{{Partitions: []kgo.FetchPartition{{Records: []*kgo.Record{{Key: []byte("shop"), Value: record}}}}}}}}}
		do := func(what func(context.Context) error) {
			var filter string
			if now := s.at.incremental; now != nil {
				filter = now.Tables[0].Filter
			}
			heard = nil
			if err := what(t.Context()); err != nil {
				t.Fatalf("a signal ends the task: %v", err)
			}
			for _, statement := range heard {
				if m := pieces.FindStringSubmatch(statement); !slices.Contains(usual, statement) && (m == nil || m[1] != filter) {
					t.Fatalf("with the filter %q the server hears %q", filter, statement)
				}
			}
			if s.piece != nil && len(s.piece.next.After) == 0 {
				t.Fatalf("%+v reads its first piece for ever", s.piece.next.Tables[0])
			}
			kept, _ := json.Marshal(s.at.incremental)
			if back, _ := json.Marshal(read(t, s.at.offset()).incremental); string(back) != string(kept) {
				t.Fatalf("%s comes back from an offset as %s", kept, back)
			}
		}
		do(s.readSignals)
		do(s.readPiece)
		do(func(ctx context.Context) error {
			return s.signaledBy(ctx, nil, &change{Change: debezium.Change{After: []debezium.Cell{{}, {Text: kind}, {Text: data}}}})
		})
		do(s.readPiece)
		if now := s.at.incremental; now != nil {
			for i := range now.Tables {
				s.piece, s.at.incremental = nil, &incremental{Tables: now.Tables[i : i+1]}
				if do(s.readPiece); s.piece != nil {
					s.piece, s.at.incremental = nil, s.piece.next
					do(s.readPiece)
				}
			}
		}
	})
}

// TestSignalsLeaveAnOffsetThatCanBeWritten: a topic takes records of a megabyte.
func TestSignalsLeaveAnOffsetThatCanBeWritten(t *testing.T) {
	s := offline(t, connect.Config{})
	s.db = cataloged(func(string) {})
	for range 10 {
		data := `{"data-collections": [".*"], "additional-conditions": [{"data-collection": ".*", "filter": "` + strings.Repeat(`\"`, 50_000) + `"}]}`
		if err := s.signaled(t.Context(), "execute-snapshot", data); err != nil {
			t.Fatal(err)
		}
	}
	if kept, _ := json.Marshal(s.at.offset()); len(kept) > 1_000_000 || s.at.incremental == nil {
		t.Errorf("the offset has %d bytes", len(kept))
	}
}
