package postgres

import (
	"context"
	"encoding/binary"
	"log/slog"
	"strings"
	"testing"

	"github.com/jackc/pglogrepl"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// offline is a source that reads a transaction with changes of the table orders, without a database.
func offline(t testing.TB, config connect.Config) *source {
	config["topic.prefix"] = "shop"
	s := &source{task: connect.SourceTask{Config: Plugin.Settings.Filled(config), Log: slog.New(slog.DiscardHandler)}}
	if err := s.configure(); err != nil {
		t.Fatal(err)
	}
	s.types = dataTypes{20: {name: "int8"}, 25: {name: "text"}, 1700: {name: "numeric"}, 1114: {name: "timestamp"}, 16: {name: "bool"}, 2950: {name: "uuid"}}
	orders, err := s.shape(t.Context(), relation{schema: "public", name: "orders", key: []string{"id"}, columns: []column{
		{name: "id", oid: 20, modifier: -1}, {name: "customer", oid: 20, modifier: -1}, {name: "status", oid: 25, modifier: -1}, {name: "total", oid: 1700, modifier: 4 + 10<<16 + 2},
		{name: "created", oid: 1114, modifier: -1}, {name: "paid", oid: 16, modifier: -1, optional: true}, {name: "note", oid: 25, modifier: -1, optional: true},
		{name: "reference", oid: 2950, modifier: -1},
	}})
	if err != nil {
		t.Fatal(err)
	}
	s.stream = &stream{tables: map[uint32]*table{1: orders}}
	s.beginTransaction(100, &pglogrepl.BeginMessage{Xid: 7, FinalLSN: 1000})
	return s
}

// tuple is a row as pgoutput sends it; "" is null.
func tuple(values ...string) []byte {
	b := binary.BigEndian.AppendUint16(nil, uint16(len(values)))
	for _, v := range values {
		if v == "" {
			b = append(b, 'n')
			continue
		}
		b = append(binary.BigEndian.AppendUint32(append(b, 't'), uint32(len(v))), v...)
	}
	return b
}

func order(id string) []byte {
	return tuple(id, "4711", "shipped", "1234.50", "2024-02-29 13:14:15.123456", "t", "", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11")
}

func BenchmarkChange(b *testing.B) {
	s := offline(b, connect.Config{})
	insert := append([]byte{'I', 0, 0, 0, 1, 'N'}, order("123456")...)
	b.SetBytes(int64(len(insert)))
	b.ReportAllocs()
	for i := range b.N {
		if err := s.message(context.Background(), pglogrepl.LSN(200+i), insert); err != nil {
			b.Fatal(err)
		}
		if len(s.stream.out) == 2048 {
			s.stream.out = s.stream.out[:0]
		}
	}
}

// TestSignalsOfATopicCountOnce has signals for two connectors, and a task that is begun again.
func TestSignalsOfATopicCountOnce(t *testing.T) {
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "shop-signal"))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.ListenAddrs()...), kgo.DefaultProduceTopic("shop-signal"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	send := func(key, value string) {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Key: []byte(key), Value: []byte(value)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	s := offline(t, connect.Config{"signal.enabled.channels": "source,kafka", "signal.kafka.bootstrap.servers": strings.Join(kafka.ListenAddrs(), ",")})
	s.at.incremental = &incremental{Tables: []incrementalTable{{Schema: "public", Name: "orders"}, {Schema: "public", Name: "others"}}, After: []string{"5"}}
	readTo := func(next int64) {
		t.Helper()
		if s.signals, err = openSignals(s.task.Config, s.at.signals); err != nil {
			t.Fatal(err)
		}
		defer s.signals.client.Close()
		testkit.Until(t, "the signals are read", func() bool {
			if err := s.readSignals(t.Context()); err != nil {
				t.Fatal(err)
			}
			return s.at.signals >= next
		})
		if s.at.signals != next {
			t.Fatalf("read up to %d, not %d", s.at.signals, next)
		}
	}
	send("shop", `{"type": "pause-snapshot"}`)
	send("other", `{"type": "stop-snapshot", "data": {"data-collections": [".*"]}}`)
	send("shop", `nonsense`)
	if readTo(3); !s.at.incremental.Paused || len(s.at.incremental.Tables) != 2 {
		t.Errorf("%+v", s.at.incremental)
	}
	send("shop", `{"type": "stop-snapshot", "data": {"data-collections": ["public.orders"]}}`)
	send("shop", `{"type": "resume-snapshot", "data": null}`)
	if readTo(5); s.at.incremental.Paused || len(s.at.incremental.Tables) != 1 || s.at.incremental.After != nil {
		t.Errorf("%+v", s.at.incremental)
	}
	send("shop", `{"type": "stop-snapshot"}`)
	if readTo(6); s.at.incremental != nil {
		t.Errorf("%+v", s.at.incremental)
	}
}

func TestExpressionsAreCheckedByTheirSettings(t *testing.T) {
	for _, name := range []string{"table.include.list", "column.exclude.list", "message.prefix.include.list", "snapshot.include.collection.list"} {
		if wrong := Plugin.Settings.Check(connect.Config{name: "a,(b"}); wrong[name] == nil {
			t.Errorf("%s takes what is no regular expression", name)
		}
	}
}
