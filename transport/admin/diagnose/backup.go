package diagnose

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// backup reports the backup and the running restores. A cluster without either gets no finding.
func (h *Report) backup(ctx context.Context, c *admin.Client, gone []int32) {
	if r, err := c.DescribeBackup(ctx, gone...); err == nil {
		h.noteBackup(r)
	} else if !h.unhealthy() { // otherwise the cluster is unhealthy already, and may have no backup
		h.unknown("backup", "cannot read the status", err)
	}
}

func (h *Report) noteBackup(r admin.BackupReport) {
	switch {
	case len(r.Problems) > 0:
		h.report(condition.BackupFails.On("", strings.Join(abridge(r.Problems), "; ")))
	case r.Latest != nil:
		h.pass("backup", fmt.Sprintf("restore point %d was made %s", r.Latest.Point, display.Ago(r.Age)))
	case r.Enabled:
		h.pass("backup", "the first restore point is not overdue yet")
	}
	if r.Enabled {
		for _, n := range r.Missing {
			h.unknownOn(n.ID, "backup", fmt.Sprintf("the status of node %d", n.ID), errors.New(n.Error))
		}
	}
	for _, p := range r.Restores {
		if name := admin.RestoreName(p); p.Problem != "" {
			h.report(restoreHeldUp(p, "the restore of "+name+" is held up: "+p.Problem))
		} else if !p.Independent && p.NoCopy {
			h.pass("restore", fmt.Sprintf("the branch reads %s from the backup", display.Bytes(p.RemainingBytes)))
		} else if !p.Independent {
			h.pass("restore", fmt.Sprintf("the restore of %s is %s; %s are still only in the backup",
				name, p.Phase, display.Bytes(p.RemainingBytes)))
		}
	}
}

func restoreHeldUp(p status.RestoreProgress, detail string) condition.Found {
	f := condition.RestoreHeldUp.On("", detail)
	if p.Topic == "" {
		return f
	}
	return f.Affecting(condition.Topic, p.Topic)
}
