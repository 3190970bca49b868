package diagnose

import (
	"testing"

	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestHealthFailsForABackupProblemOrAHeldUpRestore(t *testing.T) {
	for _, c := range []struct {
		report           admin.BackupReport
		findings, faults int
	}{
		{admin.BackupReport{}, 0, 0},
		{admin.BackupReport{Enabled: true}, 1, 0},
		{admin.BackupReport{Enabled: true, Problems: []string{"overdue"}}, 1, 1},
		{admin.BackupReport{Restores: []backup.Progress{{Independent: true}, {Phase: "copying"}}}, 1, 0},
		{admin.BackupReport{Restores: []backup.Progress{{Problem: "the object is missing"}}}, 1, 1},
	} {
		var h Report
		h.noteBackup(c.report)
		if len(h.Findings) != c.findings || h.Faults() != c.faults {
			t.Errorf("%+v: %+v", c.report, h.Findings)
		}
	}
}
