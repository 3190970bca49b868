package streams

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func onePartition(b *Builder) *Driver { return NewDriverWith(b, DriverConfig{Partitions: 1}) }

func pipeAt(d *Driver, topic Topic[string, string], key, value string, timestamp int64) {
	PipeRecord(d, topic, Record[string, string]{Key: key, Value: value, NoValue: value == "-", Timestamp: timestamp})
}

func printed[K, V any](s *Stream[K, V]) *Stream[string, string] {
	return Map(s, func(k K, v V) (string, string) { return fmt.Sprint(k), fmt.Sprint(v) })
}

func refused(t *testing.T, b *Builder, want string) {
	t.Helper()
	if _, err := b.Build(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Build returned %v, want an error with %q", err, want)
	}
}

func TestTombstonesFollowTheRulesOfKafkaStreams(t *testing.T) {
	type stream = *Stream[string, string]
	european := func(k, _ string) bool { return strings.HasPrefix(k, "eu:") }
	for name, c := range map[string]struct {
		step func(stream) stream
		want []string
	}{
		"filter": {
			func(s stream) stream { return Filter(s, european) }, []string{"eu:b=-"},
		},
		"branch": {
			func(s stream) stream { b := Branch(s, european); return Merge(b[0], b[1]) },
			[]string{"us:a=-", "eu:b=-"},
		},
		"select key": {
			func(s stream) stream { return SelectKey(s, func(k, _ string) string { return k[3:] }) },
			[]string{"a=-", "b=-"},
		},
		"map": {
			func(s stream) stream { return Map(s, func(k, _ string) (string, string) { return k[:2], "x" }) },
			[]string{"us=-", "eu=-"},
		},
		"flat map values": {
			func(s stream) stream {
				return FlatMapValues(s, func(_, _ string, emit func(string)) error { emit("x"); return nil })
			},
			[]string{"us:a=-", "eu:b=-"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := NewBuilder("app")
			To(c.step(From(b, words)), results)
			d := NewDriver(b)
			pipeAt(d, words, "us:a", "-", 1)
			pipeAt(d, words, "eu:b", "-", 1)
			expect(t, texts(d, results), c.want...)
		})
	}
}

func TestNilPointersAreNull(t *testing.T) {
	b := NewBuilder("app")
	in := From(b, Topic[string, *string]{Name: words.Name, Value: Pointer(String)})
	swapped := MapValues(in, func(v *string) *string {
		if v == nil {
			return new("was null")
		}
		return nil
	})
	To(swapped, Topic[string, *string]{Name: results.Name, Value: Pointer(String)})
	d := NewDriver(b)
	pipeAt(d, words, "a", "-", 1)
	pipeAt(d, words, "b", "value", 1)
	expect(t, texts(d, results), "a=was null", "b=-")
}

func TestWindowedKeysHaveTheFormatOfTheirWindows(t *testing.T) {
	for suffix, w := range map[int]Windows{8: Tumbling(time.Minute), 16: Session(time.Minute)} {
		b, out := NewBuilder("app"), Topic[Windowed[string], int64]{Name: "out"}
		To(Updates(Count(In(GroupByKey(From(b, words)), w), "n")), out)
		d := NewDriver(b)
		pipeAt(d, words, "alice", "v", 60_000)
		if key := d.Outputs(out.Name)[0].Key; len(key) != len("alice")+suffix {
			t.Errorf("the key is %q, want a suffix of %d bytes", key, suffix)
		}
		pipeAt(d, words, "bob", "v", 60_000)
		if key := Read(d, out)[0].Key; key.Key != "bob" || key.Start != 60_000 {
			t.Errorf("Read returned the key %v", key)
		}
	}
	b := NewBuilder("app")
	From(b, Topic[Windowed[string], int64]{Name: "in"})
	refused(t, b, "TimeWindowed or SessionWindowed")
}

func TestSettingANilPointerDeletesTheRowOfAStore(t *testing.T) {
	b, rows := NewBuilder("app"), KeyValue[string, *string]("rows").With(String, Pointer(String))
	windows := Window[string, *string]("windows", time.Second, time.Hour).With(String, Pointer(String))
	in := From(b, Topic[string, *string]{Name: words.Name, Value: Pointer(String)})
	Process(in, "p", func(c *Context, _ func(Record[string, string])) func(Record[string, *string]) error {
		return func(r Record[string, *string]) error {
			rows.In(c).Set(r.Key, r.Value)
			windows.In(c).Set(Windowed[string]{Key: r.Key}, r.Value)
			return nil
		}
	}, rows, windows)
	d := NewDriver(b)
	for i, value := range []string{"v", "-"} {
		pipeAt(d, words, "k", value, 1)
		if n := len(Scan(d, rows.All())) + len(Scan(d, windows.All())); n != 2*(1-i) {
			t.Errorf("after %q the stores have %d rows", value, n)
		}
	}
}
