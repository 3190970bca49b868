package streams

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var words = Topic[string, string]{Name: "words"}

func texts(d *Driver, topic Topic[string, string]) (out []string) {
	for _, r := range Read(d, topic) {
		if r.NoValue {
			r.Value = "-"
		}
		out = append(out, r.Key+"="+r.Value)
	}
	return out
}

func expect(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWordsAreCountedAcrossARepartition(t *testing.T) {
	b := NewBuilder("app")
	each := FlatMap(From(b, words), func(_, line string, emit func(string, string)) {
		for _, w := range strings.Fields(line) {
			emit(w, w)
		}
	})
	counts := Count(GroupByKey(each), "counts")
	To(MapValues(Updates(counts), func(n int64) string { return fmt.Sprint(n) }), results)
	d := onePartition(b)
	Pipe(d, words, "1", "to be or")
	Pipe(d, words, "2", "not to be")
	expect(t, texts(d, results), "to=1", "be=1", "or=1", "not=1", "to=2", "be=2")
	if n, ok := Get(d, counts, "be"); n != 2 || !ok {
		t.Errorf("the table says %d, %v of \"be\"", n, ok)
	}
	expect(t, texts(d, Topic[string, string]{Name: "app-counts-repartition"}), "to=to", "be=be", "or=or", "not=not", "to=to", "be=be")
}

func TestTombstonesGoWhereTheyCanDelete(t *testing.T) {
	b := NewBuilder("app")
	long := Filter(From(b, words), func(_, v string) bool { return v == "" || len(v) > 2 })
	branches := Branch(MapValues(long, strings.ToUpper), func(_, v string) bool { return v < "M" })
	table := ToTable(Merge(branches[0], branches[1]), "latest")
	To(Updates(table), results)
	d := onePartition(b)
	Pipe(d, words, "a", "zebra")
	Pipe(d, words, "a", "ox")
	Pipe(d, words, "b", "bear")
	PipeRecord(d, words, Record[string, string]{Key: "a", NoValue: true})
	expect(t, texts(d, results), "a=ZEBRA", "b=BEAR", "a=-")
	if _, ok := Get(d, table, "a"); ok {
		t.Error("a deleted key is still there")
	}
}

func TestProcessorsHaveStoresAndTimers(t *testing.T) {
	b, seen := NewBuilder("app"), KeyValue[string, int]("seen")
	To(Process(From(b, words), "count", func(c *Context, emit func(Record[string, string])) func(Record[string, string]) error {
		counts := seen.In(c)
		tell := func(at time.Time) error {
			for key, n := range counts.All() {
				emit(Record[string, string]{Key: key, Value: fmt.Sprint(n), Timestamp: at.UnixMilli()})
				counts.Set(key, 0)
			}
			return nil
		}
		c.Every(time.Minute, WallClock, tell)
		counts.Delete("c") // stores can be changed before any record
		return func(r Record[string, string]) error {
			n, _ := counts.Get(r.Key)
			counts.Set(r.Key, n+1)
			return nil
		}
	}, seen), results)
	d := onePartition(b)
	Pipe(d, words, "a", "")
	Pipe(d, words, "a", "")
	d.Advance(59 * time.Second)
	expect(t, texts(d, results))
	d.Advance(time.Second)
	Pipe(d, words, "b", "")
	d.Advance(5 * time.Minute)
	expect(t, texts(d, results), "a=2", "a=0", "b=1")
}

// TestAnEmptyKeyIsAKey to a partitioner, which gives a nil one any partition.
func TestAnEmptyKeyIsAKey(t *testing.T) {
	b := NewBuilder("app")
	table := TableFrom(b, words, "latest")
	topology, _ := b.Build()
	if _, by, err := Where(topology, table, ""); by == nil || err != nil {
		t.Errorf("its partition is chosen by %#v (%v)", by, err)
	}
}

func TestFailuresNameTheRecord(t *testing.T) {
	b, numbers := NewBuilder("app"), Topic[string, int64]{Name: "numbers"}
	To(MapValues(From(b, numbers), func(n int64) int64 { return 10 / n }), numbers2)
	d := onePartition(b)
	Pipe(d, numbers, "a", 5)
	var e *RecordError
	if err := d.Step(Input{Topic: "numbers", Value: []byte("no number")}); !errors.As(err, &e) || !e.Unread || e.Offset != 1 {
		t.Errorf("a value that cannot be read is %v", err)
	}
	Pipe(d, numbers, "a", 2)
	if got := Read(d, numbers2); len(got) != 2 || got[1].Value != 5 {
		t.Errorf("after a record that cannot be read there is %v", got)
	}
	if err := d.Step(Input{Topic: "numbers", Value: make([]byte, 8)}); !errors.As(err, &e) || e.Unread || e.Offset != 3 || !strings.Contains(string(e.Stack), "TestFailuresNameTheRecord") {
		t.Errorf("a panic is %v", err)
	}
}

var numbers2 = Topic[string, int64]{Name: "numbers2"}

func TestBuildSaysAllThatIsWrong(t *testing.T) {
	b := NewBuilder("")
	s := From(b, words)
	Count(In(GroupByKey(s), Hopping(time.Second, time.Minute)), "")
	Count(GroupByKey(s), "n")
	Count(In(GroupByKey(s), Tumbling(time.Second)), "n")
	_, err := b.Build()
	for _, want := range []string{"needs a name, which is used as its group ID", "would skip records", "needs a name for its store", `duplicate store name "n"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not say %q", err, want)
		}
	}
}

func TestPartsAreWhatNoTopicSeparates(t *testing.T) {
	b := NewBuilder("app")
	users := TableFrom(b, lefts, "users")
	joined := JoinTable(SelectKey(From(b, words), func(_, v string) string { return v }), users, "by-user", func(v, user string) string { return v + user })
	To(joined, results)
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	if len(topology.Parts) != 2 {
		t.Fatalf("there are %d parts:\n%s", len(topology.Parts), topology)
	}
	p := topology.Parts[0]
	expect(t, p.Sources, "app-by-user-repartition", "lefts")
	expect(t, p.Internal, "app-by-user-repartition")
	if len(p.Joined) != 1 || !slices.Equal(p.Joined[0], p.Sources) {
		t.Errorf("joined are %v", p.Joined)
	}
	if p.Changelog("users") != "app-users-changelog" {
		t.Error(p.Changelog("users"))
	}
	if text, chart := topology.String(), topology.Mermaid(); !strings.Contains(text, "join by-user") || !strings.Contains(chart, "flowchart TD") {
		t.Errorf("%s\n%s", text, chart)
	}
}

// TestWindowedKeysHaveKafkasBytes, those of TimeWindowedSerializer and SessionWindowedSerializer.
func TestWindowedKeysHaveKafkasBytes(t *testing.T) {
	w := Windowed[string]{"k", 0x0102, 0x0102 + 1000}
	for _, c := range []struct {
		serde Serde[Windowed[string]]
		want  string
	}{
		{TimeWindowed(String, time.Second), "6b0000000000000102"},
		{SessionWindowed(String), "6b00000000000004ea0000000000000102"},
	} {
		b, err := c.serde.Append(nil, w)
		if err != nil || fmt.Sprintf("%x", b) != c.want || string(c.serde.partition(b)) != "k" {
			t.Errorf("%x (%v), want %s", b, err, c.want)
		}
		if back, err := c.serde.Parse(b); back != w || err != nil {
			t.Errorf("%v comes back as %v (%v)", w, back, err)
		}
	}
}
