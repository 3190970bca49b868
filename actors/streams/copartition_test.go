package streams

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

type customerID string

var plainID = Serde[customerID]{
	Append: func(b []byte, v customerID) ([]byte, error) { return append(b, v...), nil },
	Parse:  func(b []byte) (customerID, error) { return customerID(b), nil },
}

func TestARekeyedStreamIsPartitionedLikeWhatItJoins(t *testing.T) {
	type stream = *Stream[customerID, string]
	joins := map[string]func(orders, customers stream) stream{
		"table":  func(o, c stream) stream { return JoinTable(o, ToTable(c, "c"), "j", concat) },
		"stream": func(o, c stream) stream { return Join(o, c, Within(time.Hour), "j", concat) },
		"right":  func(o, c stream) stream { return Join(c, o, Within(time.Hour), "j", concat) },
		"foreign key": func(o, c stream) stream {
			by := func(k customerID, _ string) (customerID, bool) { return k, true }
			return Updates(JoinForeign(ToTable(o, "o"), ToTable(c, "c"), "j", by, concat))
		},
	}
	for name, join := range joins {
		for _, partitioner := range []Partitioner{nil, CRC32, FNV1a} {
			b := NewBuilder("app")
			customers := Topic[customerID, string]{Name: "customers", Key: plainID, Partitioner: partitioner}
			orders := SelectKey(From(b, words), func(_, v string) customerID { return customerID(v) })
			To(printed(join(orders, From(b, customers))), results)
			d := NewDriver(b)
			for i := range 50 {
				Pipe(d, customers, customerID(fmt.Sprint("c", i)), "name")
				Pipe(d, words, fmt.Sprint("o", i), fmt.Sprint("c", i))
			}
			if n := len(texts(d, results)); n != 50 {
				t.Errorf("%s: %d of 50 orders were joined", name, n)
			}
		}
	}
}

func TestInputsWithDifferentKeySerdesAreRefused(t *testing.T) {
	plain, quoted := Topic[customerID, string]{Name: "a", Key: plainID}, Topic[customerID, string]{Name: "b"}
	for name, build := range map[string]func(*Builder){
		"table":   func(b *Builder) { JoinTable(From(b, quoted), TableFrom(b, plain, "t"), "j", concat) },
		"tables":  func(b *Builder) { JoinTables(TableFrom(b, quoted, "s"), TableFrom(b, plain, "t"), concat) },
		"streams": func(b *Builder) { Join(From(b, quoted), From(b, plain), Within(time.Second), "j", concat) },
		"merge":   func(b *Builder) { Count(GroupByKey(Merge(From(b, quoted), From(b, plain))), "n") },
	} {
		t.Run(name, func(t *testing.T) {
			b := NewBuilder("app")
			build(b)
			refused(t, b, "not co-partitioned")
		})
	}
}

func TestSerdesFromOneConstructorAreCompared(t *testing.T) {
	b := NewBuilder("app")
	table := func(name string, key Serde[customerID]) *Table[*customerID, string] {
		return TableFrom(b, Topic[*customerID, string]{Name: name, Key: Pointer(key)}, name)
	}
	JoinTables(table("a", plainID), table("b", JSON[customerID]()), concat)
	refused(t, b, "not co-partitioned")
}

func TestRecordsInOtherPartitionsFailTheJoin(t *testing.T) {
	odd := func(key []byte, n int32) int32 { return int32(key[len(key)-1]) % n }
	for name, c := range map[string]struct {
		rekey         bool
		stream, table Partitioner
		want          string
	}{
		"both librdkafka":     {false, CRC32, CRC32, ""},
		"both custom":         {false, odd, odd, ""},
		"Java and librdkafka": {false, Murmur2, CRC32, "is partitioned by"},
		"Java and custom":     {false, odd, Murmur2, "rights is partitioned by Murmur2, and lefts is not"},
		"repartitioned":       {true, Murmur2, CRC32, "streams.CRC32 would put it where it is"},
	} {
		b := NewBuilder("app")
		b.OnProcessingError(Skip)
		s := From(b, lefts)
		if c.rekey {
			s = SelectKey(s, func(k, _ string) string { return k })
		}
		JoinTable(s, TableFrom(b, rights, "t"), "j", concat)
		d := NewDriver(b)
		var err error
		for i := 0; i < 200 && err == nil; i++ {
			key := fmt.Append(nil, "key", i)
			if err = d.PipeTo(c.table(key, 4), Input{Topic: rights.Name, Key: key, Value: key}); err == nil {
				err = d.PipeTo(c.stream(key, 4), Input{Topic: lefts.Name, Key: key, Value: key})
			}
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestAFewMisplacedKeysGiveAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		table    Partitioner
		warnings bool
	}{
		"same partitioner":    {Murmur2, false},
		"another partitioner": {CRC32, true},
		"grown topic":         {func(key []byte, _ int32) int32 { return Murmur2(key, 3) }, true},
	} {
		for _, joined := range []bool{true, false} {
			b := NewBuilder("app")
			if table := TableFrom(b, rights, "t"); joined {
				JoinTable(From(b, lefts), table, "j", concat)
			}
			d := NewDriver(b)
			for i := range 10 {
				key := fmt.Append(nil, "key", i)
				err := d.PipeTo(c.table(key, 4), Input{Topic: rights.Name, Key: key, Value: key})
				next := Input{Topic: rights.Name, Key: key, Value: key}
				if joined {
					next.Topic = lefts.Name
				}
				if err = errors.Join(err, d.Step(next)); err != nil {
					t.Fatal(err)
				}
			}
			if n := d.Skipped(Misplaced); n > 0 != c.warnings {
				t.Errorf("%s, joined %v: %d warnings", name, joined, n)
			}
		}
	}
}

// The expected partitions are those of librdkafka's and Sarama's partitioners.
func TestPartitionersMatchTheirClients(t *testing.T) {
	key := []byte("123456789") // CRC-32 0xcbf43926, FNV-1a 0xbb86b11c
	if c, f := CRC32(key, 1000), FNV1a(key, 1000); c != 0xcbf43926%1000 || f != (1<<32-0xbb86b11c)%1000 {
		t.Errorf("the partitions are %d and %d", c, f)
	}
}

func TestLayout(t *testing.T) {
	layout := func(b *Builder, existing map[string]int32) string {
		topology, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(topology.Layout(existing))
	}
	contains := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	b := NewBuilder("app")
	wide := RepartitionWith(From(b, lefts), "wide", RepartitionConfig{Partitions: 7})
	contains(layout(b, map[string]int32{"lefts": 2}), "app-wide-repartition:7")
	JoinTable(wide, TableFrom(b, rights, "t"), "j", concat)
	contains(layout(b, map[string]int32{"lefts": 2, "rights": 3}), "not co-partitioned (7 and 3 partitions)")

	b = NewBuilder("app")
	Count(GroupByKey(Merge(From(b, lefts), From(b, rights))), "n")
	contains(layout(b, map[string]int32{"lefts": 2, "rights": 3}), "send the merged stream through")

	b = NewBuilder("app")
	Count(GroupBy(FromPattern(b, Topic[string, string]{Name: ".*"}), concat), "n")
	contains(layout(b, map[string]int32{"a": 2, "b": 3, "__consumer_offsets": 50, "app-n-changelog": 3}),
		"map[/.*/:3 a:2 app-n-repartition:3 b:3] <nil>")
	contains(layout(b, nil), "no topic matches")
	From(b, lefts)
	contains(layout(b, map[string]int32{"lefts": 2}), "change the pattern")
}

func TestRoutesChooseTopicAndPartition(t *testing.T) {
	b := NewBuilder("app")
	b.OnProductionError(DeadLetter("dead"))
	ToRoute(From(b, words), Topic[string, string]{}, Route[string, string]{
		Topic:     func(r Record[string, string]) (string, error) { return "out-" + r.Key, nil },
		Partition: func(r Record[string, string], _ int32) (int32, error) { return int32(len(r.Value)), nil },
	})
	d := NewDriver(b)
	Pipe(d, words, "a", "123")
	Pipe(d, words, "a", "1234")
	if out := d.Outputs("out-a"); len(out) != 1 || out[0].Partition != 3 {
		t.Errorf("the outputs are %v", out)
	}
	expect(t, texts(d, Topic[string, string]{Name: "dead"}), "a=1234")
}
