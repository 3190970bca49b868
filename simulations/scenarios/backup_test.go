package scenarios

import "testing"

func TestBackup(t *testing.T) { each(t, "backup", 16) }

func TestBackupRestore(t *testing.T) { each(t, "backup-restore", 8) }
