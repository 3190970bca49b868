package instance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

func TestInternalTopicsAreAsWideAsTheirInput(t *testing.T) {
	b := streams.NewBuilder("app")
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
	if _, err := arrange(topology, map[string]int32{"words": 6, "users": 4}); err == nil || !strings.Contains(err.Error(), "(4 and 6 partitions)") && !strings.Contains(err.Error(), "(6 and 4 partitions)") {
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
		b := streams.NewBuilder("app")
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

// TestNoTaskIsGivenWhileAnotherMemberClaimsIt, and a few rounds later all are shared evenly, whoever claimed what at first.
func TestNoTaskIsGivenWhileAnotherMemberClaimsIt(t *testing.T) {
	topology, err := counting().Build()
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		claims, n := make([]claim, rapid.IntRange(1, 5).Draw(t, "members")), rapid.Int32Range(1, 10).Draw(t, "partitions")
		l, rules := layout{"words": n, "counting-n-repartition": n}, sticky.Rules{Standbys: rapid.IntRange(0, 1).Draw(t, "standbys"), Warmups: warmups}
		for i := range claims {
			claims[i] = claim{Process: fmt.Sprint(i / 2), Tasks: assignment{}}
			for range rapid.Int32Range(0, 2*n).Draw(t, "claims") {
				claims[i].Tasks[taskID{rapid.IntRange(0, 1).Draw(t, "part"), rapid.Int32Range(0, n-1).Draw(t, "partition")}] = sticky.Active
			}
		}
		for round := 0; ; round++ {
			grants, has, all := share(topology, l, rules, claims), make([]int, len(claims)), 0
			for i, g := range grants {
				for id, r := range g.Tasks {
					if r != sticky.Active {
						continue
					}
					has[i], all = has[i]+1, all+1
					for other, c := range claims {
						if r, ok := c.Tasks[id]; ok && r == sticky.Active && other != i {
							t.Fatalf("member %d is given task %s, which member %d claims", i, id, other)
						}
					}
				}
			}
			if !slices.ContainsFunc(grants, func(g grant) bool { return g.Again }) {
				if all != int(2*n) || slices.Max(has)-slices.Min(has) > 1 {
					t.Fatalf("members have %v of %d tasks, and nobody begins another round", has, 2*n)
				}
				return
			}
			if round == 2 {
				t.Fatalf("tasks are still on their way: %v", grants)
			}
			for i, g := range grants {
				claims[i].Tasks = g.Tasks
			}
		}
	})
}

// TestASeatClaimsWhatTheWorkerMayBeAboutToBegin: the group takes a task back while the worker is between seeing it and saying that it has it.
func TestASeatClaimsWhatTheWorkerMayBeAboutToBegin(t *testing.T) {
	s, given := newSeat(), assignment{{0, 0}: sticky.Active}
	s.assign(given)
	seen, _ := s.next()
	s.assign(assignment{{0, 0}: sticky.Standby})
	for range 2 {
		if claims, settled := s.claimed(); !maps.Equal(claims, given) || settled {
			t.Errorf("it claims %v", claims)
		}
		s.has(seen)
	}
	seen, _ = s.next()
	s.has(seen)
	if claims, settled := s.claimed(); !maps.Equal(claims, seen) || !settled || len(s.freed) == 0 {
		t.Errorf("it claims %v after the worker has given the task up", claims)
	}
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
	if in := q.pop(now.Add(streams.Patience)); in == nil {
		t.Error("it waits for ever")
	}
}

func TestChangelogsKeepTheHistoryOfVersionedTables(t *testing.T) {
	b := streams.NewBuilder("app")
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

// FuzzWhatMembersTellEachOther as user data, be it to the leader or from it: a task that is granted has a role that State can name.
func FuzzWhatMembersTellEachOther(f *testing.F) {
	for _, seed := range []string{`{"Tasks":{"1_0":0},"Stores":{"1_0":{"Offset":-9,"End":9223372036854775807}}}`, `{"Tasks":{"0_0":3}}`, `{"Tasks":{"9_9":-1}}`, `null`} {
		f.Add([]byte(seed))
	}
	topology, _ := counting().Build()
	l := layout{words.Name: 2, "counting-n-repartition": 2}
	fuzztest.Run(f, func(_ *testing.T, data []byte) {
		said := (&kmsg.ConsumerMemberMetadata{UserData: data}).AppendTo(nil)
		members := []kmsg.JoinGroupResponseMember{{MemberID: "a", ProtocolMetadata: said}, {MemberID: "b", ProtocolMetadata: claim{Process: "b"}.encode(topology, 1)}}
		_, _ = lead(topology, l, sticky.Rules{Standbys: 1, Warmups: warmups}, members)
		if g, err := decodeGrant((&kmsg.ConsumerMemberAssignment{UserData: data}).AppendTo(nil)); err == nil {
			for _, role := range g.Tasks {
				_ = role.String()
			}
		}
	})
}
