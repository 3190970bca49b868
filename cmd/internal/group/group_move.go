package group

import (
	"cmp"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func moveRowsTable(rows admin.OffsetChanges) [][]string {
	out := [][]string{{"GROUP", "TOPIC", "PARTITION", "BEFORE", "AFTER", ""}}
	for _, r := range rows {
		out = append(out, []string{r.Group, r.Topic, display.Decimal(r.Partition), shell.Maybe(r.Before), shell.Maybe(r.After), moveRowResult(r)})
	}
	return out
}

// moveRowResult is what became of r besides its offsets.
func moveRowResult(r admin.OffsetChange) string {
	switch {
	case r.Error != "" || !r.DryRun:
		return cmp.Or(shell.Outcome("", r.Error, r.DryRun), r.Note)
	case r.Note != "":
		return shell.Outcome("moved", "", true) + "; " + r.Note
	}
	return shell.Outcome("moved", "", true)
}
