package streams

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

func lookingBack(history time.Duration) *Builder {
	b := NewBuilder("app")
	To(LeftJoinTable(From(b, lefts), VersionedTableFrom(b, rights, "rows", history), "j", func(_ string, row *string) string { return show(row, nil) }), results)
	return b
}

// TestStreamsMeetTheRowOfTheirTime, as a list of all versions has it, through commits that drop segments and restarts from the changelog.
func TestStreamsMeetTheRowOfTheirTime(t *testing.T) {
	const unit = 10_000 // so that there are several segments
	rapid.Check(t, func(t *rapid.T) {
		history := unit * rapid.Int64Range(0, 70).Draw(t, "history")
		topology, err := lookingBack(millis(history)).Build()
		if err != nil {
			t.Fatal(err)
		}
		l := &life{t: t, part: topology.Parts[0], log: map[string][]state.Change{}}
		l.begin()
		model, latest := map[string]map[int64][]byte{"a": {}, "b": {}, "aa": {}}, state.None
		for i, e := range events(t, "events") {
			at, value := unit*e.time, rapid.SampledFrom([][]byte{fmt.Append(nil, i), nil, {}}).Draw(t, "value")
			l.step(&Input{Topic: rights.Name, Timestamp: at, Key: []byte(e.key), Value: value})
			if at >= latest-history {
				model[e.key][at], latest = value, max(latest, at)
			}
			if does := rapid.SampledFrom([]string{"", "commit", "restart"}).Draw(t, "does"); does != "" {
				if l.commit(); does == "restart" {
					l.begin()
				}
			}
		}
		for key, versions := range model {
			for at := int64(0); at <= 61*unit; at += unit {
				from, replaced := state.None, false
				for began := range versions {
					if replaced = replaced || began > at; began <= at {
						from = max(from, began)
					}
				}
				row := string(versions[from])
				if versions[from] == nil || replaced && at < latest-history {
					row = "-"
				}
				l.pending = nil
				l.step(&Input{Topic: lefts.Name, Timestamp: at, Key: []byte(key), Value: []byte{}})
				if want := []string{fmt.Sprintf("%s: %s- at %d", key, row, at)}; !slices.Equal(l.pending, want) {
					t.Fatalf("got %q, want %q", l.pending, want)
				}
			}
		}
	})
}

func TestOlderVersionsChangeNothingThatIsMadeOfATable(t *testing.T) {
	b := NewBuilder("app")
	x, y := MapTable(VersionedTableFrom(b, lefts, "x", time.Second), strings.ToUpper), VersionedTableFrom(b, rights, "y", time.Second)
	both := func(a, b string) string { return a + b }
	byKey := JoinTables(x, y, both)
	foreign := JoinForeign(x, y, "f", func(key, _ string) (string, bool) { return key, true }, both)
	counts := CountTable(GroupTable(x, func(_, v string) (string, string) { return v, v }), "n")
	To(Merge(Updates(byKey), Updates(foreign)), results)
	To(Updates(x), words)
	d := onePartition(b)
	PipeRecord(d, lefts, Record[string, string]{Key: "k", Value: "new", Timestamp: 2000})
	PipeRecord(d, rights, Record[string, string]{Key: "k", Value: "new", Timestamp: 2000})
	for _, topic := range []Topic[string, string]{lefts, rights} {
		PipeRecord(d, topic, Record[string, string]{Key: "k", Value: "old", Timestamp: 1000})
		PipeRecord(d, topic, Record[string, string]{Key: "k", NoValue: true, Timestamp: 1500})
		PipeRecord(d, topic, Record[string, string]{Key: "k", Value: "late", Timestamp: 999})
	}
	expect(t, texts(d, results), "k=NEWnew", "k=NEWnew")
	expect(t, texts(d, words), "k=NEW", "k=OLD", "k=-")
	if row, _ := Get(d, x, "k"); row != "NEW" {
		t.Errorf("the table has %q", row)
	}
	if n, _ := Get(d, counts, "NEW"); n != 1 {
		t.Errorf("the newest row counts %d times", n)
	}
	if n := d.tasks[0].Dropped(); n != 2 {
		t.Errorf("%d records were too late", n)
	}
}

func TestVersionedTablesAreNotSuppressed(t *testing.T) {
	b := NewBuilder("app")
	UntilTimeLimit(VersionedTableFrom(b, lefts, "x", -time.Second), "calm", time.Second)
	_, err := b.Build()
	for _, want := range []string{"cannot be negative", "would lose versions"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not say %q", err, want)
		}
	}
}
