package streams

import (
	"errors"
	"strings"
	"testing"
)

// named refers to the row whose key is the value, unless that is "nobody".
func named(_, v string) (string, bool) { return v, v != "nobody" }

func TestGlobalJoinsFindRowsByWhatRecordsReferTo(t *testing.T) {
	b := NewBuilder("app")
	s, table := From(b, lefts), GlobalTableFrom(b, rights)
	To(JoinGlobal(s, table, named, func(v, row string) string { return v + row }), results)
	To(LeftJoinGlobal(s, table, named, func(v string, row *string) string { return show(&v, row) }), words)
	d := onePartition(b)
	Pipe(d, lefts, "early", "x")
	Pipe(d, rights, "x", "1")
	Pipe(d, rights, "nobody", "2")
	Pipe(d, rights, "empty", "")
	PipeRecord(d, rights, Record[string, string]{NoKey: true, Value: "3"})
	Pipe(d, lefts, "a", "x")
	Pipe(d, lefts, "b", "nobody")
	Pipe(d, lefts, "c", "empty")
	Pipe(d, lefts, "d", "")
	PipeRecord(d, lefts, Record[string, string]{Key: "e", NoValue: true})
	PipeRecord(d, lefts, Record[string, string]{NoKey: true, Value: "x"})
	if row, ok := GetGlobal(d, table, "x"); row != "1" || !ok {
		t.Errorf("the table says %q, %v of x", row, ok)
	}
	PipeRecord(d, rights, Record[string, string]{Key: "x", NoValue: true})
	Pipe(d, lefts, "late", "x")
	expect(t, texts(d, results), "a=x1", "c=empty", "=x1")
	expect(t, texts(d, words), "early=x-", "a=x1", "b=nobody-", "c=empty", "d=-", "=x1", "late=x-")
	if n := d.tasks[0].Dropped(); n != 3 { // b by the inner join, e by both
		t.Errorf("%d records were dropped", n)
	}
}

func TestGlobalJoinsLeaveRecordsWhereTheyAre(t *testing.T) {
	b := NewBuilder("app")
	moved := SelectKey(From(b, lefts), func(_, v string) string { return v })
	Count(GroupByKey(JoinGlobal(moved, GlobalTableFrom(b, rights), named, func(v, _ string) string { return v })), "n")
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	expect(t, topology.Globals, "rights")
	expect(t, topology.Parts[0].Sources, "lefts")
	expect(t, topology.Parts[0].Sinks, "app-n-repartition")
	if text := topology.String(); !strings.Contains(text, "\n  global table rights\n") || !strings.Contains(text, "2 join global -> 3 (global table: rights)") {
		t.Error(text)
	}
	if chart := topology.Mermaid(); !strings.Contains(chart, "topic_rights --> global_rights") || !strings.Contains(chart, "global_rights -.- n2") {
		t.Error(chart)
	}
}

func TestAGlobalRowThatCannotBeReadEndsWhoNeedsIt(t *testing.T) {
	b := NewBuilder("app")
	To(JoinGlobal(From(b, lefts), GlobalTableFrom(b, in), named, func(v string, _ int64) string { return v }), results)
	d := onePartition(b)
	Pipe(d, Topic[string, string]{Name: in.Name}, "x", "no number")
	Pipe(d, in, "y", 1)
	Pipe(d, lefts, "a", "y")
	expect(t, texts(d, results), "a=y")
	var e *RecordError
	if err := d.Step(Input{Topic: lefts.Name, Value: []byte("x")}); !errors.As(err, &e) || e.Unread || !strings.Contains(err.Error(), "global table in: the value for key x is not a valid int64") {
		t.Errorf("it says %v", err)
	}
}

func TestAGlobalTableOfAnotherApplicationIsRefused(t *testing.T) {
	b := NewBuilder("app")
	JoinGlobal(From(b, lefts), GlobalTableFrom(NewBuilder("other"), rights), named,
		func(v, _ string) string { return v })
	if _, err := b.Build(); err == nil || !strings.Contains(err.Error(), "global table rights does not belong to application app") {
		t.Errorf("it says %v", err)
	}
}
