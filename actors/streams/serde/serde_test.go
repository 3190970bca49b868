package serde

import (
	"bytes"
	"reflect"
	"runtime"
	"runtime/debug"
	"testing"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/streams"
)

type order struct {
	User  string  `avro:"user" msgpack:"user"`
	Items []int64 `avro:"items" msgpack:"items"`
	Note  []byte  `avro:"note" msgpack:"note"`
}

const orderSchema = `{"type":"record","name":"Order","fields":[{"name":"user","type":"string"},{"name":"items","type":{"type":"array","items":"long"}},{"name":"note","type":"bytes"}]}`

// holds checks that a value has the bytes that its format specifies, behind what was there; that what is parsed does not keep them; and that nonsense costs little.
func holds[T any](t *testing.T, s streams.Serde[T], v T, want string, equal func(a, b T) bool, nonsense ...string) {
	t.Helper()
	b, err := s.Append([]byte("before"), v)
	if err != nil || string(b) != "before"+want {
		t.Errorf("written as %q, %v", b, err)
	}
	b = []byte(want)
	got, err := s.Parse(b)
	copy(b, bytes.Repeat([]byte{0xff}, len(b)))
	if err != nil || !equal(got, v) {
		t.Errorf("read as %v, %v", got, err)
	}
	for _, bad := range append(nonsense, want[:len(want)-1], want+"\x00") {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := s.Parse([]byte(bad))
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; err == nil || took > 8<<20 {
			t.Errorf("%q: %v, with %d bytes of memory", bad, err, took)
		}
	}
}

func same(a, b order) bool { return reflect.DeepEqual(a, b) }

func TestProtobuf(t *testing.T) {
	equal := func(a, b *wrapperspb.BytesValue) bool { return bytes.Equal(a.Value, b.Value) }
	holds(t, Protobuf[wrapperspb.BytesValue](), wrapperspb.Bytes([]byte("tea")), "\x0a\x03tea", equal, "\x0a\xff\xff\xff\xff\x07")
}

func TestAvro(t *testing.T) {
	s, err := Avro[order](orderSchema)
	if err != nil {
		t.Fatal(err)
	}
	holds(t, s, order{"al", []int64{3, 27}, []byte("x")}, "\x04al\x04\x06\x36\x00\x02x", same, "\x04al\xfe\xff\xff\xff\x0f", "\xfe\xff\xff\xff\x0f")
	if _, err := Avro[order](`{"type":"recrod"}`); err == nil {
		t.Error("a schema that is none is taken")
	}
}

func TestMessagePack(t *testing.T) {
	holds(t, MessagePack[order](), order{"al", []int64{3}, []byte("x")}, "\x83\xa4user\xa2al\xa5items\x91\xd3\x00\x00\x00\x00\x00\x00\x00\x03\xa4note\xc4\x01x", same,
		"\x81\xa5items\xdd\xff\xff\xff\xff", "\x81\xa4note\xc6\x7f\xff\xff\xff")
}

// A message whose fields all have their defaults has no bytes, which must not be taken for the null that deletes.
func TestAnEmptyMessageIsAValue(t *testing.T) {
	in := streams.Topic[string, *wrapperspb.Int64Value]{Name: "in", Value: Protobuf[wrapperspb.Int64Value]()}
	b := streams.NewBuilder("app")
	table := streams.TableFrom(b, in, "rows")
	d := streams.NewDriverWith(b, streams.DriverConfig{Partitions: 1})
	streams.Pipe(d, in, "k", wrapperspb.Int64(0))
	if v, ok := streams.Get(d, table, "k"); !ok || v.GetValue() != 0 {
		t.Errorf("the table has %v, %v", v, ok)
	}
}

// TestMessagePackIsNotNestedWithoutEnd: a stack that overflows ends the process, whoever recovers.
func TestMessagePackIsNotNestedWithoutEnd(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(16 << 20))
	for _, level := range []string{"\x91", "\x81\xa0", "\xdc\x00\x01"} {
		for depth, good := range map[int]bool{1000: true, 1 << 20: false} {
			if _, err := MessagePack[any]().Parse(append(bytes.Repeat([]byte(level), depth), 0)); (err == nil) != good {
				t.Errorf("%d times %q: %v", depth, level, err)
			}
		}
	}
}

// FuzzParse has each serde read anything: what it takes it can write.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"\x0a\x03tea", "\x04al\x04\x06\x36\x00\x02x", "\x82\xa4user\xa2al\xa5items\x91\x03", "\x81\xa1?\x91\x91\xc0"} {
		f.Add([]byte(seed))
	}
	f.Add(append([]byte{0}, bytes.Repeat([]byte{2}, 20<<10)...)) // an array of Avro in blocks of one item: it is not copied for each
	avro, err := Avro[order](orderSchema)
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Usual.Plus(2<<20).Run(f, func(t *testing.T, b []byte) { // the libraries believe a length up to 1 MiB
		writesWhatItReads(t, Protobuf[wrapperspb.BytesValue](), b)
		writesWhatItReads(t, avro, b)
		writesWhatItReads(t, MessagePack[order](), b)
	})
}

func writesWhatItReads[T any](t *testing.T, s streams.Serde[T], b []byte) {
	if v, err := s.Parse(b); err == nil {
		if _, err := s.Append(nil, v); err != nil {
			t.Errorf("%q is read as %v: %v", b, v, err)
		}
	}
}

// TestNestingIsNotHiddenInAnExtension: where a map is wanted, the library looks for it in there.
func TestNestingIsNotHiddenInAnExtension(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(64 << 20))
	inside := append(append([]byte("\x81\xa0"), bytes.Repeat([]byte{0x91}, 1<<20-3)...), 0)
	if _, err := MessagePack[map[string]map[string]any]().Parse(append([]byte("\x81\xa0\xc9\x00\x10\x00\x00\x01"), inside...)); err == nil {
		t.Error("it was read")
	}
}
