package streams

import (
	"testing"
	"time"
)

func TestARowThatIsNotThereGivesAJoinNoTime(t *testing.T) {
	type table = *Table[string, string]
	for name, without := range map[string]func(table) table{
		"filtered":  func(rows table) table { return FilterTable(rows, func(_, _ string) bool { return false }) },
		"joined":    func(rows table) table { return JoinTables(rows, TableFrom(rows.b, words, "empty"), concat) },
		"held back": func(rows table) table { return UntilTimeLimit(rows, "held", time.Hour) },
	} {
		b := NewBuilder("app")
		To(Updates(LeftJoinTables(TableFrom(b, lefts, "lefts"), without(TableFrom(b, rights, "rights")), orNobody)), results)
		d := onePartition(b)
		PipeRecord(d, rights, Record[string, string]{Key: "k", Value: "b", Timestamp: 9})
		PipeRecord(d, lefts, Record[string, string]{Key: "k", Value: "a", Timestamp: 1})
		if got := Read(d, results); len(got) != 1 || got[0].Value != "a-" || got[0].Timestamp != 1 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
