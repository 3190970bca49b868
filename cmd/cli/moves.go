package cli

import (
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func movesTable(all admin.Moves) [][]string {
	if len(all) == 0 {
		return [][]string{{"nothing to move"}}
	}
	out := [][]string{{"TOPIC", "PARTITION", "REPLICAS", "TARGET", "TO COPY", "STATE"}}
	for _, m := range all {
		out = append(out, []string{m.Topic, display.Decimal(m.Partition), display.List(m.Replicas), display.List(m.Target), display.Bytes(m.Bytes), m.State})
	}
	return append(out, nil, []string{display.Count(len(all), "partition") + ", " + display.Bytes(all.Bytes()) + " to copy"})
}
