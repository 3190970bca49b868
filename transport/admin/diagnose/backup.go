package diagnose

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// backup reports the backup and the running restores. A cluster without either gets no finding.
func (h *Report) backup(ctx context.Context, c *admin.Client, gone []int32) {
	if r, err := c.DescribeBackup(ctx, gone...); err == nil {
		h.noteBackup(r)
	} else if h.Faults() == 0 { // otherwise the cluster is unhealthy already, and may have no backup
		h.unknown("backup", "cannot read the status", err)
	}
}

func (h *Report) noteBackup(r admin.BackupReport) {
	const next = "troupe backup status"
	switch {
	case len(r.Problems) > 0:
		h.note("backup", StatusFail, strings.Join(abridge(r.Problems), "; "), next)
	case r.Latest != nil:
		h.note("backup", StatusOK, fmt.Sprintf("restore point %d was made %s", r.Latest.Point, display.Ago(r.Age)), "")
	case r.Enabled:
		h.note("backup", StatusOK, "the first restore point is not overdue yet", "")
	}
	if r.Enabled {
		for _, n := range r.Missing {
			h.unknown("backup", fmt.Sprintf("the status of node %d", n.ID), errors.New(n.Error))
		}
	}
	for _, p := range r.Restores {
		if name := admin.RestoreName(p); p.Problem != "" {
			h.note("restore", StatusFail, "the restore of "+name+" is held up: "+p.Problem, next)
		} else if !p.Independent {
			h.note("restore", StatusOK, fmt.Sprintf("the restore of %s is %s; %s are still only in the backup",
				name, p.Phase, display.Bytes(p.RemainingBytes)), "")
		}
	}
}
