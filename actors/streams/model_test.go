package streams

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// line is a record in a model. "-" stands for null, as key and as value.
type line struct {
	key, value string
	time       int64
}

func (l line) with(value string) []line { return []line{{l.key, value, l.time}} }

// play gives an application records in no order, nulls among them, with commits in between, and shows each with what was made of it. Values are "(N)", no two the same.
// Times are multiples of unit: with a large one stores have several segments, and drop them.
func play(t *rapid.T, s *Stream[string, string], unit int64, see func(right bool, r line, got []line)) {
	From(s.b, lefts)
	From(s.b, rights)
	To(s, results)
	d, now := onePartition(s.b), int64(0)
	for i := range rapid.IntRange(1, 40).Draw(t, "records") {
		now += rapid.Int64Range(0, 5).Draw(t, "later")
		r := line{rapid.SampledFrom([]string{"a", "b", "a", "aa", "-"}).Draw(t, "key"), fmt.Sprintf("(%d)", i), unit * max(0, now-rapid.Int64Range(0, 30).Draw(t, "late"))}
		if rapid.IntRange(0, 5).Draw(t, "null") == 5 {
			r.value = "-"
		}
		right, topic := rapid.Bool().Draw(t, "right"), lefts
		if right {
			topic = rights
		}
		PipeRecord(d, topic, Record[string, string]{Key: r.key, NoKey: r.key == "-", Value: r.value, NoValue: r.value == "-", Timestamp: r.time})
		var got []line
		for _, o := range Read(d, results) {
			got = append(got, line{*cmp.Or(pointer("-", o.NoKey), &o.Key), *cmp.Or(pointer("-", o.NoValue), &o.Value), o.Timestamp})
		}
		t.Logf("%v (right: %v) => %v", r, right, got)
		if see(right, r, got); rapid.Bool().Draw(t, "commit") {
			d.commit()
		}
	}
}

// model says what an operator makes of the next record.
type model func(right bool, r line) []line

// modelled is an operator with its model. span draws a time in the unit of the records.
type modelled func(t *rapid.T, b *Builder, span func(string) int64) (*Stream[string, string], model)

// TestOperatorsDoWhatTheirModelsDo, record by record, with timestamps. Joins of streams and sliding windows are in late_test.go, foreign keys and histories in their own files.
func TestOperatorsDoWhatTheirModelsDo(t *testing.T) {
	for name, operator := range map[string]modelled{
		"stateless": statelessModel, "aggregate": aggregateModel, "hopping": hoppingModel, "session": sessionModel, "lookup": lookupModel, "global": globalModel,
		"derived": derivedModel, "regrouped": regroupedModel, "tables": tablesModel, "time limit": timeLimitModel,
	} {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			unit := units.Draw(t, "unit")
			s, model := operator(t, NewBuilder("app"), func(label string) int64 { return unit * rapid.Int64Range(0, 12).Draw(t, label) })
			play(t, s, unit, func(right bool, r line, got []line) {
				if want := model(right, r); !slices.Equal(got, want) {
					t.Fatalf("of %v (right: %v) it made %v, not %v", r, right, got, want)
				}
			})
		}))
	}
}

var units = rapid.SampledFrom([]int64{1, 10_000})

func odd(_, v string) bool      { return v != "" && v[len(v)-2]%2 == 1 }
func concat(a, b string) string { return a + b }

func either(b *Builder) *Stream[string, string] { return Merge(From(b, lefts), From(b, rights)) }

// ofWindows has the window of a result in its key.
func ofWindows(t *Table[Windowed[string], string]) *Stream[string, string] {
	return Process(Updates(t), "name", func(_ *Context, emit func(Record[string, string])) func(Record[Windowed[string], string]) error {
		return func(r Record[Windowed[string], string]) error { emit(with(r, fmt.Sprint(r.Key), r.Value)); return nil }
	})
}

func statelessModel(_ *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	branches := Branch(Filter(either(b), func(k, _ string) bool { return k != "aa" }), odd)
	twice := FlatMap(branches[0], func(k, v string, emit func(string, string)) { emit(v, k+"1"); emit(v, k+"2") })
	marked := Peek(MapValues(branches[1], func(v string) string { return v + "'" }), func(Record[string, string]) {})
	return Repartition(Merge(twice, marked), "again"), func(_ bool, r line) []line {
		switch {
		case r.key == "aa":
		case r.value == "-" && r.key != "-":
			return r.with("-")
		case r.value == "-":
		case odd("", r.value):
			return []line{{r.value, strings.Trim(r.key, "-") + "1", r.time}, {r.value, strings.Trim(r.key, "-") + "2", r.time}}
		case r.key != "-":
			return r.with(r.value + "'")
		}
		return nil
	}
}

// sums are results by their keys: the values in the order in which they came, and the highest time.
type sums map[string]line

func (s sums) add(key string, r line) line {
	s[key] = line{key, s[key].value + r.value, max(s[key].time, r.time)}
	return s[key]
}

func (l line) whole() bool { return l.key != "-" && l.value != "-" }

// folded is one of the two ways to put values one after the other.
func folded[R any](t *rapid.T, g Grouped[string, string, R]) *Table[R, string] {
	return foldedBy(rapid.Bool().Draw(t, "reduce"), g)
}

// foldedBy uses Reduce if reduce is set. Its result is null until a value that is not null has arrived.
func foldedBy[R any](reduce bool, g Grouped[string, string, R]) *Table[R, string] {
	if reduce {
		return Reduce(g, "s", concat)
	}
	return AggregateSessions(g, "s", concat, concat)
}

func aggregateModel(t *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	all := sums{}
	return Updates(folded(t, GroupByKey(either(b)))), func(_ bool, r line) []line {
		if !r.whole() {
			return nil
		}
		return []line{all.add(r.key, r)}
	}
}

func hoppingModel(t *rapid.T, b *Builder, span func(string) int64) (*Stream[string, string], model) {
	every, grace, all, now := span("every")+units.Draw(t, "more"), span("grace"), sums{}, int64(0)
	size := every * rapid.Int64Range(2, 7).Draw(t, "halves") / 2
	reduce, w := rapid.Bool().Draw(t, "reduce"), Hopping(millis(size), millis(every)).Grace(millis(grace))
	return ofWindows(foldedBy(reduce, In(GroupByKey(either(b)), w))), func(_ bool, r line) (out []line) {
		if r.key == "-" {
			return nil
		}
		r.value = strings.Trim(r.value, "-") // a null value is aggregated as the zero value
		now = max(now, r.time)
		for start := r.time - r.time%every; start >= 0 && start+size > r.time && start+size+grace > now; start -= every {
			key := fmt.Sprint(Windowed[string]{r.key, start, start + size})
			if reduce && all[key].value+r.value == "" {
				out = append(out, line{key, "-", r.time})
			} else {
				out = append(out, all.add(key, r))
			}
		}
		slices.Reverse(out)
		return out
	}
}

// sessionModel: a session is closed when the gap and the grace have passed since its end. Nothing is added to it then, and no such session begins.
func sessionModel(t *rapid.T, b *Builder, span func(string) int64) (*Stream[string, string], model) {
	gap, grace, open, now := span("gap"), span("grace"), map[Windowed[string]]string{}, int64(0)
	reduce, w := rapid.Bool().Draw(t, "reduce"), Session(millis(gap)).Grace(millis(grace))
	return ofWindows(foldedBy(reduce, In(GroupByKey(either(b)), w))), func(_ bool, r line) (out []line) {
		if r.key == "-" {
			return nil
		}
		r.value = strings.Trim(r.value, "-") // a null value is aggregated as the zero value
		now = max(now, r.time)
		maps.DeleteFunc(open, func(s Windowed[string], _ string) bool { return s.End+gap+grace < now })
		joint, value := Windowed[string]{r.key, r.time, r.time}, ""
		for _, s := range slices.SortedFunc(maps.Keys(open), func(x, y Windowed[string]) int { return cmp.Compare(x.End, y.End) }) {
			if s.Key == r.key && r.time >= s.Start-gap && r.time <= s.End+gap {
				joint.Start, joint.End, value = min(joint.Start, s.Start), max(joint.End, s.End), value+open[s]
				out = append(out, line{fmt.Sprint(s), "-", s.End})
				delete(open, s)
			}
		}
		if joint.End+gap+grace < now {
			return nil
		}
		if reduce && value+r.value == "" {
			return []line{{fmt.Sprint(joint), "-", joint.End}}
		}
		if open[joint] = value + r.value; joint.Start == joint.End {
			out = nil // the session of an instant is replaced, not deleted
		}
		return append(out, line{fmt.Sprint(joint), open[joint], joint.End})
	}
}

// latest is a table: what came last, deletions included.
type latest map[string]line

func (l latest) of(key string) string { return cmp.Or(l[key].value, "-") }

// looking is the model of a join of the left stream with the right table.
func looking(all bool, by func(line) string) model {
	rows := latest{}
	return func(right bool, r line) []line {
		switch {
		case right && r.key != "-":
			rows[r.key] = r
		case !right && r.value != "-" && (all || rows.of(by(r)) != "-"):
			return r.with(r.value + rows.of(by(r)))
		}
		return nil
	}
}

func orNobody(v string, row *string) string { return show(&v, row) }

func lookupModel(t *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	s, table, by := From(b, lefts), TableFrom(b, rights, "rows"), func(r line) string { return r.key }
	if rapid.Bool().Draw(t, "left") {
		return LeftJoinTable(s, table, "j", orNobody), looking(true, by)
	}
	return JoinTable(s, table, "j", concat), looking(false, by)
}

func globalModel(t *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	by := func(r line) string { return []string{"a", "b", "-"}[r.value[1]%3] }
	s, table, refers := From(b, lefts), GlobalTableFrom(b, rights), func(_, v string) (string, bool) { key := by(line{value: v}); return key, key != "-" }
	if rapid.Bool().Draw(t, "left") {
		return LeftJoinGlobal(s, table, refers, orNobody), looking(true, by)
	}
	return JoinGlobal(s, table, refers, concat), looking(false, by)
}

// derivedModel: that a key is gone is told only if it was there.
func derivedModel(_ *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	there := map[string]bool{}
	return Updates(MapTable(FilterTable(ToTable(either(b), "rows"), odd), func(v string) string { return v + "'" })), func(_ bool, r line) []line {
		was := there[r.key]
		if there[r.key] = r.whole() && odd("", r.value); there[r.key] {
			return r.with(r.value + "'")
		} else if was {
			return r.with("-")
		}
		return nil
	}
}

// regroupedModel: a group that a row leaves is told before the one that it comes to.
func regroupedModel(_ *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	group := func(k, v string) (string, string) { return fmt.Sprint(odd(k, v)), v }
	without := func(sum, v string) string { return strings.Replace(sum, v, "", 1) }
	rows, all := latest{}, sums{}
	return Updates(AggregateTable(GroupTable(ToTable(either(b), "rows"), group), "s", concat, without)), func(_ bool, r line) (out []line) {
		if r.key == "-" {
			return nil
		}
		if old := rows.of(r.key); old != "-" {
			g, _ := group("", old)
			all[g] = line{g, without(all[g].value, old), max(all[g].time, r.time)}
			out = []line{all[g]}
		}
		if rows[r.key] = r; r.value != "-" {
			g, _ := group("", r.value)
			out = append(slices.DeleteFunc(out, func(l line) bool { return l.key == g }), all.add(g, r))
		}
		return out
	}
}

// tablesModel: a result is as new as the newer of its rows. Versioned tables leave out what is older than what the key has.
func tablesModel(t *rapid.T, b *Builder, _ func(string) int64) (*Stream[string, string], model) {
	x, y, versioned := TableFrom[string, string], TableFrom[string, string], rapid.Bool().Draw(t, "versioned")
	if versioned {
		x = func(b *Builder, topic Topic[string, string], store string) *Table[string, string] {
			return VersionedTableFrom(b, topic, store, millis(1<<30))
		}
		y = x
	}
	left, right := x(b, lefts, "x"), y(b, rights, "y")
	kind, rows := rapid.SampledFrom([]string{"inner", "left", "outer"}).Draw(t, "kind"), map[bool]latest{false: {}, true: {}}
	joined, alone := map[string]func() *Table[string, string]{
		"inner": func() *Table[string, string] { return JoinTables(left, right, concat) },
		"left":  func() *Table[string, string] { return LeftJoinTables(left, right, orNobody) },
		"outer": func() *Table[string, string] { return OuterJoinTables(left, right, show) },
	}[kind](), map[bool]bool{false: kind != "inner", true: kind == "outer"}
	return Updates(joined), func(side bool, r line) []line {
		if r.key == "-" || versioned && r.time < rows[side][r.key].time {
			return nil
		}
		old, other := rows[side].of(r.key), rows[!side].of(r.key)
		if rows[side][r.key] = r; other == "-" && (!alone[side] || old == "-" && r.value == "-") {
			return nil
		}
		if other != "-" {
			r.time = max(r.time, rows[!side][r.key].time)
		}
		if r.value == "-" && (other == "-" || !alone[!side]) {
			return r.with("-")
		}
		return r.with(rows[false].of(r.key) + rows[true].of(r.key))
	}
}

// timeLimitModel: the last change of a key is told when the limit has passed since the first that was not, or when it is the next and too many keys wait.
func timeLimitModel(t *rapid.T, b *Builder, span func(string) int64) (*Stream[string, string], model) {
	wait, since, last, now := span("wait"), map[string]int64{}, latest{}, int64(0)
	keys, bound := rapid.IntRange(0, 3).Draw(t, "keys"), []Bound{}
	if keys < 3 { // which is all there are
		bound = append(bound, TellEarlyBeyond(keys))
	}
	return Updates(UntilTimeLimit(ToTable(either(b), "rows"), "calm", millis(wait), bound...)), func(_ bool, r line) (out []line) {
		if r.key == "-" {
			return nil
		}
		if _, held := since[r.key]; !held {
			since[r.key] = r.time
		}
		now, last[r.key] = max(now, r.time), r
		for _, key := range slices.SortedFunc(maps.Keys(since), func(x, y string) int { return cmp.Or(cmp.Compare(since[x], since[y]), cmp.Compare(x, y)) }) {
			if since[key]+wait <= now || len(since) > keys {
				out = append(out, last[key])
				delete(since, key)
			}
		}
		return out
	}
}
