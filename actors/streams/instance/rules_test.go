package instance

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/streams"
)

func TestInternalTopicsAreAsWideAsTheirInput(t *testing.T) {
	b := streams.New("app")
	by := func(_, v string) string { return v }
	wide := streams.SelectKey(streams.From(b, words), by)
	table := streams.TableFrom(b, streams.Topic[string, string]{Name: "users"}, "users")
	join := func(a, b string) string { return a + b }
	streams.Count(streams.GroupBy(wide, by), "n")
	streams.JoinTable(wide, table, "by-user", join)
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	l, err := arrange(topology, map[string]int32{"words": 6, "users": 4})
	if err != nil {
		t.Fatal(err)
	}
	if l["app-n-repartition"] != 6 || l["app-by-user-repartition"] != 4 {
		t.Errorf("the layout is %v", l)
	}
	all := owned(topology, l)
	if c := all["app-users-changelog"]; c.partitions != 4 || *c.configs["cleanup.policy"] != "compact" {
		t.Errorf("the changelog has %v", c)
	}
	streams.JoinTable(streams.From(b, words), table, "direct", join)
	if topology, err = b.Build(); err != nil {
		t.Fatal(err)
	}
	if _, err := arrange(topology, map[string]int32{"words": 6, "users": 4}); err == nil || !strings.Contains(err.Error(), "have 4 and 6 partitions") && !strings.Contains(err.Error(), "have 6 and 4 partitions") {
		t.Errorf("joined topics of different widths are %v", err)
	}
}

// TestWhatIsJoinedIsEquallyWide in whichever order the application names its topics, and through how many joins.
func TestWhatIsJoinedIsEquallyWide(t *testing.T) {
	join := func(a, b string) string { return a + b }
	by := func(_, v string) string { return v }
	for name, c := range map[string]struct {
		build func(b *streams.Builder, users *streams.Table[string, string])
		want  layout
	}{
		"the table comes first": {func(b *streams.Builder, users *streams.Table[string, string]) {
			streams.JoinTable(streams.SelectKey(streams.From(b, words), by), users, "j", join)
		}, layout{"app-j-repartition": 4}},
		"joined with what is joined": {func(b *streams.Builder, users *streams.Table[string, string]) {
			first := streams.Repartition(streams.From(b, words), "first")
			streams.JoinTable(first, users, "j", join)
			streams.JoinTable(first, streams.ToTable(streams.SelectKey(streams.From(b, words), by), "second"), "k", join)
		}, layout{"app-first-repartition": 4, "app-second-repartition": 4}},
		"by a foreign key": {func(b *streams.Builder, users *streams.Table[string, string]) {
			streams.JoinForeign(users, streams.TableFrom(b, words, "words"), "j", func(_, v string) (string, bool) { return v, true }, join)
		}, layout{"app-j-subscriptions-repartition": 6, "app-j-answers-repartition": 4}},
		"by a foreign key of what is narrower": {func(b *streams.Builder, users *streams.Table[string, string]) {
			streams.JoinForeign(streams.TableFrom(b, words, "words"), users, "j", func(_, v string) (string, bool) { return v, true }, join)
		}, layout{"app-j-subscriptions-repartition": 4, "app-j-answers-repartition": 6}},
	} {
		b := streams.New("app")
		c.build(b, streams.TableFrom(b, streams.Topic[string, string]{Name: "users"}, "users"))
		topology, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		c.want["words"], c.want["users"] = 6, 4
		if l, err := arrange(topology, map[string]int32{"words": 6, "users": 4}); err != nil || !maps.Equal(l, c.want) {
			t.Errorf("%s: %v, %v", name, l, err)
		}
	}
}

// TestTasksAreSharedEvenlyAndStay: whoever has a task keeps it as far as all get their share.
func TestTasksAreSharedEvenlyAndStay(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members, n := rapid.IntRange(1, 5).Draw(t, "members"), rapid.IntRange(0, 20).Draw(t, "tasks")
		tasks, owners := make([][]partition, n), map[partition]claim{}
		for i := range tasks {
			tasks[i] = []partition{{"a", int32(i)}, {"b", int32(i)}}
			if m := rapid.IntRange(-1, members-1).Draw(t, "owner"); m >= 0 {
				owners[tasks[i][0]], owners[tasks[i][1]] = claim{m, 1}, claim{m, 1}
			}
		}
		has := make([]int, members)
		out := share(tasks, owners, members)
		for _, m := range out {
			has[m]++
		}
		if slices.Max(has)-slices.Min(has) > 1 {
			t.Fatalf("members have %v tasks", has)
		}
		for i, p := range tasks {
			if c, ok := owners[p[0]]; ok && out[i] != c.member && has[c.member] < n/members {
				t.Fatalf("task %d left member %d, which has %d", i, c.member, has[c.member])
			}
		}
		for i, task := range tasks {
			owners[task[0]], owners[task[1]] = claim{out[i], 2}, claim{out[i], 2}
		}
		if again := share(tasks, owners, members); !slices.Equal(again, out) {
			t.Fatalf("tasks moved from %v to %v, and nobody had come or gone", out, again)
		}
	})
}

func TestRecordsAreTakenByTimeAndWaitedFor(t *testing.T) {
	a, b := &lane{end: 2}, &lane{end: 1}
	q := queue{lanes: map[partition]*lane{{"a", 0}: a, {"b", 0}: b}}
	now := time.Unix(0, 0)
	a.records, a.next = []streams.Input{{Topic: "a", Timestamp: 10}, {Topic: "a", Timestamp: 30}}, 2
	if in := q.pop(now); in != nil {
		t.Errorf("%v did not wait for what b has", in)
	}
	b.records, b.next = []streams.Input{{Topic: "b", Timestamp: 20}}, 1
	var got []int64
	for in := q.pop(now); in != nil; in = q.pop(now) {
		got = append(got, in.Timestamp)
	}
	if !slices.Equal(got, []int64{10, 20, 30}) {
		t.Errorf("the order is %v", got)
	}
	a.records, b.end = []streams.Input{{Topic: "a", Timestamp: 40}}, 2
	if in := q.pop(now); in != nil {
		t.Error("it did not wait")
	}
	if in := q.pop(now.Add(patience)); in == nil {
		t.Error("it waits for ever")
	}
}

func TestChangelogsKeepTheHistoryOfVersionedTables(t *testing.T) {
	b := streams.New("app")
	streams.VersionedTableFrom(b, words, "rows", time.Hour)
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for name, value := range owned(topology, layout{})["app-rows-changelog"].configs {
		got[name] = *value
	}
	if want := map[string]string{"cleanup.policy": "compact", "min.compaction.lag.ms": "90000000", "message.timestamp.type": "CreateTime"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
