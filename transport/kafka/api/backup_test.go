package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

func TestBackupStatusHidesNamesButNoProblems(t *testing.T) {
	shared := []string{"secret"}
	r := tagged.BackupResult{
		Status:   backup.Status{URL: "secret", Failure: "secret", Problem: "secret"},
		Restores: []backup.Progress{{Topic: "secret", URL: "secret", Problem: "secret", Warnings: shared}},
	}
	redactBackup(&r)
	if strings.Contains(fmt.Sprint(r), "secret") || r.Status.Problem == "" || r.Restores[0].Problem == "" {
		t.Errorf("%+v", r)
	}
	if shared[0] != "secret" {
		t.Error("the warnings in the metadata have changed")
	}
}
