package cli

import (
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func positionsTable(rows admin.Positions) [][]string {
	out := [][]string{{"TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "WAITING", "MEMBER", ""}}
	for _, p := range rows {
		out = append(out, []string{p.Topic, display.Decimal(p.Partition), maybe(p.Committed), known(p.End), maybe(p.Lag), display.Age(p.Age), display.OrDash(p.Member), p.Error})
	}
	return out
}

func maybe(n *int64) string {
	if n == nil {
		return "-"
	}
	return display.Decimal(*n)
}

func known(offset int64) string {
	if offset < 0 {
		return "-"
	}
	return display.Decimal(offset)
}
