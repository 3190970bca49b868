package registry

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestProtobufByAFileAndByARegistry(t *testing.T) {
	registry := startRegistry(t)
	registry.SeedSchema("money", 1, 3, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message Money { string amount = 1; }`})
	registry.SeedSchema("t-value", 1, 7, sr.Schema{Type: sr.TypeProtobuf, References: []sr.SchemaReference{{Name: "money.proto", Subject: "money", Version: 1}},
		Schema: `syntax = "proto3"; import "money.proto"; message Key { int32 id = 1; } message Order { map<string, string> tags = 1; message Line { Money price = 2; } }`})
	const file = "../internal/protobuf/testdata/order.proto"
	for _, x := range []struct {
		config connect.Config
		bytes  []byte
		text   string
	}{
		{connect.Config{"schema.file": file, "schema.message": "shop.Order.Line"}, []byte{0x0a, 1, 'a'}, "Struct{article_name=a}"},
		{connect.Config{"schema.file": file, "schema.message": "shop.Order.Line"}, []byte{}, "Struct{article_name=}"},
		{connect.Config{"schema.registry.url": registry.URL()}, []byte{0, 0, 0, 0, 7, 0, 0x08, 5}, "Struct{id=5}"},
		{connect.Config{"schema.registry.url": registry.URL(), "schema.message": "Order.Line"}, []byte{0, 0, 0, 0, 7, 4, 2, 0, 0x12, 3, 0x0a, 1, '9'}, "Struct{price=Struct{amount=9}}"},
	} {
		c, err := Protobuf.New(x.config, false)
		if err != nil {
			t.Fatal(err)
		}
		d, err := c.Read("t", x.bytes)
		if got := connect.TextOf(d.Value); err != nil || got != x.text {
			t.Errorf("%x: %s, %v", x.bytes, got, err)
		}
		if b, err := c.Write("t", d); err != nil || b == nil || !bytes.Equal(b, x.bytes) {
			t.Errorf("%s: %x, %v", x.text, b, err)
		}
		if d, err := c.Read("t", nil); err != nil || d.Value != nil {
			t.Errorf("a tombstone: %v, %v", d, err)
		}
	}
	var down atomic.Bool
	c, _ := Protobuf.New(connect.Config{"schema.registry.url": registry.proxy(down.Load)}, false)
	for _, b := range [][]byte{{}, {0, 0, 0, 0, 7}, {0, 0, 0, 0, 7, 2, 4}, {0, 0, 0, 0, 7, 2, 1}, {0, 0, 0, 0, 99, 0}, {0, 0, 0, 0, 7, 0, 0x08}} {
		if d, err := c.Read("t", b); err == nil || errors.Is(err, connect.ErrRetriable) {
			t.Errorf("%x: %v, %v", b, d, err)
		}
	}
	down.Store(true)
	if _, err := c.Write("other", connect.Data{Value: map[string]any{}}); !errors.Is(err, connect.ErrRetriable) {
		t.Errorf("503: %v", err)
	}
}

func TestProtobufWarnsOnceOfEachChangedField(t *testing.T) {
	path := filepath.Join(t.TempDir(), "m.proto")
	const text = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message M {
		uint64 u = 1; float f = 2; double d = 3; google.protobuf.Timestamp t = 4; oneof o { bool b = 5; } }`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		value         map[string]any
		unknown, want string
	}{
		{map[string]any{"u": int64(1), "f": 0.1, "d": int64(1 << 60), "t": time.UnixMilli(1)}, "", ""},
		{map[string]any{"u": "18446744073709551615"}, "", "M.u has unsigned values"},
		{map[string]any{"f": int64(16777217)}, "", "M.f is a floating-point field"},
		{map[string]any{"f": 0.123456789}, "", "M.f is a floating-point field"},
		{map[string]any{"d": int64(1<<53 + 1)}, "", "M.d is a floating-point field"},
		{map[string]any{"t": time.UnixMicro(1)}, "", "M.t has digits below milliseconds"},
		{map[string]any{"b": true}, "", "M.o is read as one field for each member"},
		{map[string]any{}, "\x48\x01", "M has fields that its schema lacks"},
	} {
		converter, err := Protobuf.New(connect.Config{"schema.file": path}, false)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		converter.(connect.Warner).WarnTo(slog.New(slog.NewTextHandler(&log, nil)))
		for range 2 {
			b, written := converter.Write("t", connect.Data{Value: c.value})
			if _, err := converter.Read("t", append(b, c.unknown...)); err != nil || written != nil {
				t.Fatal(written, err)
			}
		}
		if got := log.String(); !strings.Contains(got, c.want) || strings.Count(got, "\n") != min(1, len(c.want)) {
			t.Errorf("%v: got %q, want %q once", c.value, got, c.want)
		}
	}
}
