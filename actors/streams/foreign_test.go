package streams

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// spread is an application whose topics have partitions, of which the test says whose turn it is.
type spread struct {
	t      *rapid.T
	parts  []*Part
	widths map[string]int
	tasks  map[[2]int]*Task // by part and partition
	queues map[string][]Input
	told   map[string]string // in the topic of results
}

func (s *spread) write(topic string, key, value []byte) {
	if topic == results.Name {
		if _, had := s.told[string(key)]; value == nil && !had {
			s.t.Errorf("%s is deleted, and was not there", key)
		}
		if s.told[string(key)] = string(value); value == nil {
			delete(s.told, string(key))
		}
		return
	}
	in := Input{Topic: topic, Partition: int32(crc32.ChecksumIEEE(key) % uint32(s.widths[topic])), Key: key, Value: value}
	queue := fmt.Sprint(topic, in.Partition)
	s.queues[queue] = append(s.queues[queue], in)
}

// step has the first record of some partition processed.
func (s *spread) step() {
	queue := rapid.SampledFrom(slices.Sorted(maps.Keys(s.queues))).Draw(s.t, "turn")
	in := s.queues[queue][0]
	if s.queues[queue] = s.queues[queue][1:]; len(s.queues[queue]) == 0 {
		delete(s.queues, queue)
	}
	id := [2]int{slices.IndexFunc(s.parts, func(p *Part) bool { return slices.Contains(p.Sources, in.Topic) }), int(in.Partition)}
	if s.tasks[id] == nil {
		s.tasks[id], _ = s.parts[id[0]].NewTask(state.NewMemory(), nil)
	}
	out, err := s.tasks[id].Step(0, &in)
	if err == nil && rapid.Bool().Draw(s.t, "commit") {
		err = s.tasks[id].Commit(nil)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	for _, o := range out {
		s.write(o.Topic, o.Key, o.Value)
	}
}

// referred is the foreign key of a value: what stands before its colon.
func referred(_, v string) (string, bool) {
	key, _, ok := strings.Cut(v, ":")
	return key, ok
}

// TestForeignJoinsAreWhatTheTablesSay in the end, however the records of different partitions overtake each other. Nothing remains of subscriptions that have ended.
func TestForeignJoinsAreWhatTheTablesSay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, all := NewBuilder("app"), rapid.Bool().Draw(t, "left")
		x, y := TableFrom(b, lefts, "x"), TableFrom(b, rights, "y")
		if all {
			To(Updates(LeftJoinForeign(x, y, "j", referred, func(a string, b *string) string { return show(&a, b) })), results)
		} else {
			To(Updates(JoinForeign(x, y, "j", referred, func(a, b string) string { return a + b })), results)
		}
		topology, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		s := &spread{t: t, parts: topology.Parts, tasks: map[[2]int]*Task{}, queues: map[string][]Input{}, told: map[string]string{}, widths: map[string]int{
			lefts.Name: 2, "app-j-answers-repartition": 2, rights.Name: 3, "app-j-subscriptions-repartition": 3,
		}}
		keys, model := rapid.SampledFrom([]string{"", "a", "aa", "d", "e"}), map[string]map[string]string{lefts.Name: {}, rights.Name: {}}
		for i := range rapid.IntRange(1, 60).Draw(t, "records") {
			topic, key := rapid.SampledFrom([]string{lefts.Name, rights.Name}).Draw(t, "topic"), keys.Draw(t, "key")
			value := rapid.SampledFrom([][]byte{nil, fmt.Append(nil, i), fmt.Append(nil, keys.Draw(t, "foreign"), ":", i), []byte("a:"), []byte("d:")}).Draw(t, "value")
			if model[topic][key] = string(value); value == nil {
				delete(model[topic], key)
			}
			s.write(topic, []byte(key), value)
			for n := rapid.IntRange(0, 3).Draw(t, "steps"); n > 0 && len(s.queues) > 0; n-- {
				s.step()
			}
		}
		for len(s.queues) > 0 {
			s.step()
		}
		want, subscribers := map[string]string{}, 0
		for key, l := range model[lefts.Name] {
			foreign, refers := referred(key, l)
			if refers {
				subscribers++
			}
			if r, ok := model[rights.Name][foreign]; refers && ok || all {
				want[key] = show(&l, pointer(r, refers && ok))
			}
		}
		for _, task := range s.tasks {
			if store := task.Stores()["j-subscribers"]; store != nil {
				for range store.Scan(nil, nil) {
					subscribers--
				}
			}
		}
		if !maps.Equal(s.told, want) || subscribers != 0 {
			t.Fatalf("got  %v\nwant %v\nand %d subscriptions too few", s.told, want, subscribers)
		}
	})
}

func TestWindowsAreJoinedByForeignKeysOnceTheyAreKept(t *testing.T) {
	app := func(keep bool) (*Builder, *Table[Windowed[string], string]) {
		b := NewBuilder("app")
		counts := UntilWindowCloses(Count(In(GroupByKey(From(b, lefts)), Tumbling(time.Second)), "n"), "final")
		if keep {
			counts = ToTable(Updates(counts), "kept")
		}
		user := func(w Windowed[string], _ int64) (string, bool) { return w.Key, true }
		return b, JoinForeign(counts, TableFrom(b, rights, "users"), "j", user, func(n int64, name string) string { return fmt.Sprint(name, n) })
	}
	b, _ := app(false)
	if _, err := b.Build(); err == nil || !strings.Contains(err.Error(), "ToTable") {
		t.Errorf("a table of windows: %v", err)
	}
	b, joined := app(true)
	d := onePartition(b)
	Pipe(d, rights, "a", "alice")
	for _, at := range []int64{0, 1, 5000} {
		PipeRecord(d, lefts, Record[string, string]{Key: "a", Timestamp: at})
	}
	if got, _ := Get(d, joined, Windowed[string]{Key: "a", End: 1000}); got != "alice2" {
		t.Errorf("the first window has %q", got)
	}
}

func ExampleJoinForeign() {
	type Order struct{ Customer, Item string }
	orders, customers := Topic[int, Order]{Name: "orders"}, Topic[string, string]{Name: "addresses"}
	b := NewBuilder("shipping")
	labels := JoinForeign(TableFrom(b, orders, "orders"), TableFrom(b, customers, "addresses"), "labels",
		func(_ int, o Order) (string, bool) { return o.Customer, true },
		func(o Order, address string) string { return o.Item + " to " + address })

	d := onePartition(b)
	Pipe(d, orders, 1, Order{"alice", "tea"})
	Pipe(d, customers, "alice", "Oslo")
	fmt.Println(Get(d, labels, 1))
	Pipe(d, customers, "alice", "Lima")
	fmt.Println(Get(d, labels, 1))
	// Output:
	// tea to Oslo true
	// tea to Lima true
}
