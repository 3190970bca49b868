package streams

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// everything is an application with a store of each kind.
func everything() *Builder {
	b := NewBuilder("app")
	x, y := From(b, lefts), From(b, rights)
	To(OuterJoin(x, y, Within(5*time.Millisecond).Grace(5*time.Millisecond), "j", show), results)
	for i, w := range []Windows{Hopping(10*time.Millisecond, 5*time.Millisecond), Sliding(5 * time.Millisecond), Session(5 * time.Millisecond)} {
		name := fmt.Sprint("n", i)
		n := Count(In(GroupByKey(x), w.Grace(10*time.Millisecond)), name)
		text := func(n int64) string { return fmt.Sprint(name, "=", n) }
		To(SelectKey(MapValues(Updates(n), text), func(w Windowed[string], _ string) string { return fmt.Sprint(w) }), results)
		To(SelectKey(MapValues(Updates(UntilWindowCloses(n, name+"-final")), text), func(w Windowed[string], _ string) string { return fmt.Sprint(w, " closed") }), results)
	}
	table := ToTable(x, "latest")
	To(Updates(UntilTimeLimit(table, "calm", 20*time.Millisecond, TellEarlyBeyond(1))), results)
	To(LeftJoinTable(y, table, "t", func(v string, row *string) string { return show(&v, row) }), results)
	return b
}

// life is a task that can be cut off: its changelog is all that remains.
type life struct {
	t       rapid.TB
	part    *Part
	task    *Task
	log     map[string][]state.Change
	told    []string
	pending []string
}

func (l *life) begin() {
	backend := state.NewMemory()
	restored, err := l.part.NewTask(backend, nil)
	if err != nil {
		l.t.Fatal(err)
	}
	for name, changes := range l.log {
		for _, c := range changes {
			if err := restored.Stores()[name].Restore(c.Key, c.Value, c.Timestamp); err != nil {
				l.t.Fatal(err)
			}
		}
	}
	if err := restored.Commit(nil); err != nil {
		l.t.Fatal(err)
	}
	if l.task, err = l.part.NewTask(backend, nil); err != nil {
		l.t.Fatal(err)
	}
	l.pending = nil
}

func (l *life) step(in *Input) {
	out, err := l.task.Step(0, in)
	if err != nil {
		l.t.Fatal(err)
	}
	for _, o := range out {
		l.pending = append(l.pending, fmt.Sprintf("%s: %s at %d", o.Key, o.Value, o.Timestamp))
	}
}

func (l *life) commit() {
	for name, s := range l.task.Stores() {
		l.log[name] = slices.AppendSeq(l.log[name], s.Changes())
	}
	if err := l.task.Commit(nil); err != nil {
		l.t.Fatal(err)
	}
	l.told, l.pending = append(l.told, l.pending...), nil
}

// TestARestartChangesNoAnswer: whoever commits, loses what came after it, and starts again from the changelog alone says what he would have said anyway.
func TestARestartChangesNoAnswer(t *testing.T) {
	topology, err := everything().Build()
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		all := events(t, "events")
		does := rapid.SliceOfN(rapid.SampledFrom([]string{"", "", "commit", "crash"}), len(all), len(all)).Draw(t, "does")
		calm := &life{t: t, part: topology.Parts[0], log: map[string][]state.Change{}}
		wild := &life{t: t, part: topology.Parts[0], log: map[string][]state.Change{}}
		calm.begin()
		wild.begin()
		from := 0
		for i := 0; i < len(all); i++ {
			in := &Input{Topic: []string{"lefts", "rights"}[all[i].time%2], Timestamp: all[i].time, Key: []byte(all[i].key), Value: fmt.Append(nil, i)}
			wild.step(in)
			switch did := does[i]; did {
			case "commit":
				wild.commit()
				from = i + 1
			case "crash":
				wild.begin()
				does[i], i = "", from-1
			}
		}
		for i, e := range all {
			calm.step(&Input{Topic: []string{"lefts", "rights"}[e.time%2], Timestamp: e.time, Key: []byte(e.key), Value: fmt.Append(nil, i)})
		}
		calm.commit()
		wild.commit()
		if !slices.Equal(wild.told, calm.told) {
			t.Fatalf("got  %v\nwant %v", wild.told, calm.told)
		}
	})
}

func TestSuppressionKeepsItsClockAfterAnOutOfOrderRecord(t *testing.T) {
	b := NewBuilder("app")
	To(Updates(UntilTimeLimit(ToTable(From(b, lefts), "latest"), "calm", 20*time.Millisecond)), results)
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	for _, times := range [][]int64{{0, 20, 0}, {10, 20, 0}} {
		l := &life{t: t, part: topology.Parts[0], log: map[string][]state.Change{}}
		l.begin()
		for _, at := range times {
			l.step(&Input{Topic: "lefts", Timestamp: at, Key: []byte("a"), Value: []byte("v")})
		}
		l.commit()
		l.begin()
		if l.step(&Input{Topic: "lefts", Key: []byte("b"), Value: []byte("v")}); len(l.pending) != 1 {
			t.Errorf("after %v and a restart, a record that is due gives %v", times, l.pending)
		}
	}
}
