package streams

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var (
	lefts   = Topic[string, string]{Name: "lefts"}
	rights  = Topic[string, string]{Name: "rights"}
	results = Topic[string, string]{Name: "results"}
)

func show(a, b *string) string {
	name := func(s *string) string {
		if s == nil {
			return "-"
		}
		return *s
	}
	return name(a) + name(b)
}

// TestStreamJoinsHaveEachPairOnce, and whoever found nobody once, alone.
func TestStreamJoinsHaveEachPairOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before, after := rapid.Int64Range(0, 10).Draw(t, "before"), rapid.Int64Range(0, 10).Draw(t, "after")
		w := Within(0).Between(millis(before), millis(after)).Grace(time.Minute)
		kind := rapid.SampledFrom([]string{"inner", "left", "outer"}).Draw(t, "kind")
		b := NewBuilder("app")
		x, y := From(b, lefts), From(b, rights)
		switch kind {
		case "inner":
			To(Join(x, y, w, "j", func(a, b string) string { return a + b }), results)
		case "left":
			To(LeftJoin(x, y, w, "j", func(a string, b *string) string { return show(&a, b) }), results)
		case "outer":
			To(OuterJoin(x, y, w, "j", show), results)
		}
		d := onePartition(b)
		all := events(t, "events")
		side := rapid.SliceOfN(rapid.Bool(), len(all), len(all)).Draw(t, "left")
		var want []string
		for i, e := range all {
			topic, alone := lefts, true
			if !side[i] {
				topic = rights
			}
			PipeRecord(d, topic, Record[string, string]{Key: e.key, Value: fmt.Sprintf("(%d)", i), Timestamp: e.time})
			for j, other := range all {
				l, r := e.time, other.time
				if !side[i] {
					l, r = r, l
				}
				if side[i] != side[j] && e.key == other.key && r >= l-before && r <= l+after {
					if alone = false; side[i] {
						want = append(want, fmt.Sprintf("(%d)(%d)", i, j))
					}
				}
			}
			if alone && side[i] && kind != "inner" {
				want = append(want, fmt.Sprintf("(%d)-", i))
			}
			if alone && !side[i] && kind == "outer" {
				want = append(want, fmt.Sprintf("-(%d)", i))
			}
		}
		PipeRecord(d, lefts, Record[string, string]{Key: "end", Value: "end", Timestamp: time.Hour.Milliseconds()})
		var got []string
		for _, r := range Read(d, results) {
			got = append(got, r.Value)
		}
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Fatalf("got  %v\nwant %v", got, want)
		}
	})
}

// TestNobodyIsToldAloneAndInAPair, however late records come: each record of an outer join is either.
func TestNobodyIsToldAloneAndInAPair(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := NewBuilder("app")
		w := Within(0).Between(millis(rapid.Int64Range(0, 10).Draw(t, "before")), millis(rapid.Int64Range(0, 10).Draw(t, "after"))).Grace(millis(rapid.Int64Range(0, 10).Draw(t, "grace")))
		To(OuterJoin(From(b, lefts), From(b, rights), w, "j", func(a, b *string) string { return show(a, b) }), results)
		d, all := onePartition(b), events(t, "events")
		for i, e := range all {
			PipeRecord(d, []Topic[string, string]{lefts, rights}[e.time%2], Record[string, string]{Key: e.key, Value: fmt.Sprintf("(%d)", i), Timestamp: e.time})
		}
		PipeRecord(d, lefts, Record[string, string]{Key: "end", Value: "end", Timestamp: time.Hour.Milliseconds()})
		alone, paired := map[string]int{}, map[string]bool{}
		for _, r := range Read(d, results) {
			if one := strings.Trim(r.Value, "-"); one != r.Value {
				alone[one]++
				continue
			}
			l, r, _ := strings.Cut(r.Value, ")(")
			paired[l+")"], paired["("+r] = true, true
		}
		for i := range all {
			if one := fmt.Sprintf("(%d)", i); alone[one] > 1 || (alone[one] == 1) == paired[one] {
				t.Fatalf("%s is told alone %d times, and in a pair: %v", one, alone[one], paired[one])
			}
		}
	})
}

// TestRegroupedTablesForgetWhatGoes: a total is that of the rows there are.
func TestRegroupedTablesForgetWhatGoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := NewBuilder("app")
		group := func(n int64) string { return fmt.Sprint(n % 3) }
		groups := GroupTable(TableFrom(b, in, "rows"), func(_ string, n int64) (string, int64) { return group(n), n })
		counts := CountTable(groups, "counts")
		d, rows := onePartition(b), map[string]int64{}
		for _, e := range events(t, "events") {
			if rows[e.key] = e.time; e.time > 40 {
				delete(rows, e.key)
			}
			PipeRecord(d, in, Record[string, int64]{Key: e.key, Value: e.time, NoValue: e.time > 40, Timestamp: e.time})
		}
		want := map[string]int64{}
		for _, n := range rows {
			want[group(n)]++
		}
		for _, g := range []string{"0", "1", "2"} {
			if n, _ := Get(d, counts, g); n != want[g] {
				t.Errorf("group %s has %d rows, not %d", g, n, want[g])
			}
		}
	})
}

// TestTableJoinsAreWhatTheTablesSay after any changes, for whoever follows the updates and for whoever looks.
func TestTableJoinsAreWhatTheTablesSay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, kind := NewBuilder("app"), rapid.SampledFrom([]string{"inner", "left", "outer"}).Draw(t, "kind")
		x, y := TableFrom(b, lefts, "x"), TableFrom(b, rights, "y")
		var joined *Table[string, string]
		switch kind {
		case "inner":
			joined = JoinTables(x, y, func(a, b string) string { return a + b })
		case "left":
			joined = LeftJoinTables(x, y, func(a string, b *string) string { return show(&a, b) })
		case "outer":
			joined = OuterJoinTables(x, y, show)
		}
		To(Updates(joined), results)
		d, model := onePartition(b), [2]map[string]string{{}, {}}
		for i, e := range events(t, "events") {
			side, gone := int(e.time)%2, e.time > 40
			value := fmt.Sprint(i, ".")
			if model[side][e.key] = value; gone {
				delete(model[side], e.key)
			}
			PipeRecord(d, []Topic[string, string]{lefts, rights}[side], Record[string, string]{Key: e.key, Value: value, NoValue: gone, Timestamp: e.time})
		}
		want := map[string]string{}
		for _, key := range []string{"a", "b", "aa"} {
			l, hasL := model[0][key]
			r, hasR := model[1][key]
			if hasL && hasR || hasL && kind != "inner" || hasR && kind == "outer" {
				want[key] = show(pointer(l, hasL), pointer(r, hasR))
			}
			if got, ok := Get(d, joined, key); got != want[key] || ok != (got != "") {
				t.Errorf("%s is %q in the table, not %q", key, got, want[key])
			}
		}
		got := map[string]string{}
		for _, r := range Read(d, results) {
			if got[r.Key] = r.Value; r.NoValue {
				delete(got, r.Key)
			}
		}
		if !maps.Equal(got, want) {
			t.Fatalf("got  %v\nwant %v", got, want)
		}
	})
}
