package backup

import (
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestStatusSucceedsOnlyWithAHealthyBackupOrRestore(t *testing.T) {
	point, held := &backup.Ref{Point: 1}, []backup.Progress{{Problem: "p"}}
	for _, c := range []struct {
		report admin.BackupReport
		exit   int
	}{
		{admin.BackupReport{Enabled: true, Latest: point}, 0},
		{admin.BackupReport{Restores: []backup.Progress{{Phase: "copying"}}}, 0},
		{admin.BackupReport{}, shell.ExitUnhealthy},
		{admin.BackupReport{Enabled: true}, shell.ExitUnhealthy},
		{admin.BackupReport{Enabled: true, Latest: point, Problems: []string{"p"}}, shell.ExitUnhealthy},
		{admin.BackupReport{Enabled: true, Latest: point, Restores: held}, shell.ExitUnhealthy},
		{admin.BackupReport{Restores: held}, shell.ExitUnhealthy},
	} {
		if got := shell.ExitCode(t.Context(), statusError(c.report, true)); got != c.exit {
			t.Errorf("%+v: exit %d, want %d", c.report, got, c.exit)
		}
	}
}

func TestWaitEndsWithTheSecondPointAfterItsStart(t *testing.T) {
	var f freshPoint
	// The point at 90 is heard of late, and the attempt for the one at 110 may have begun before 100.
	for i, at := range []int64{80, 90, 110, 110, 120} {
		r := admin.BackupReport{Enabled: true, Time: 100 + 10*int64(i), Latest: &backup.Ref{Point: at, Time: at}}
		f.observe(r)
		if (f.awaited(r) == nil) != (at == 120) {
			t.Errorf("at the point of %d: %v", at, f.awaited(r))
		}
	}
	copying := admin.BackupReport{Restores: []backup.Progress{{Phase: "copying"}}}
	if code := shell.ExitCode(t.Context(), f.awaited(copying)); code != shell.ExitTimeout {
		t.Errorf("exit %d while a restore needs the backup", code)
	}
}
