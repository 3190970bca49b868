package iceberg

import "testing"

func TestPartitionsThatDuckDBSkipsHaveAHint(t *testing.T) {
	for partitioning, warnings := range map[string][]string{
		"day(at)": {"before 1970"}, "bucket(4, id), month(at)": {"before 1970"},
		"year(at)": nil, "hour(at)": nil, "day(on)": nil, "truncate(10, id)": nil,
		"truncate(1, s)": nil, "truncate(2, s)": {"combined characters"}, "truncate(4, s)": nil,
	} {
		t.Run(partitioning, func(t *testing.T) {
			w := newWorld(t, 1, jsonFormat, partitionBy+"="+partitioning)
			w.plain(`{"id":1,"at":"1970-01-01T00:00:00Z","on":"1970-01-01","s":"été"}`, `{"id":2}`)
			w.sync()
			w.expectWarnings()
			w.plain(`{"id":-1,"at":"1969-12-31T23:30:00Z","on":"1969-12-31","s":"ae\u0301x"}`)
			w.sync()
			w.expectWarnings(warnings...)
		})
	}
}
