package admin

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/partition/backup"
)

func backupOf(node int32, s backup.Status, restores ...backup.Progress) *backupResponse {
	r := &backupResponse{node: node}
	r.Status, r.Restores = s, restores
	return r
}

func TestBackupReportHasTheNewestPointAndNamesNodesThatDiffer(t *testing.T) {
	r := mergeBackup([]*backupResponse{
		backupOf(1, backup.Status{Enabled: true, PendingBytes: 1}),
		backupOf(2, backup.Status{Enabled: true, Series: "s", Latest: backup.Ref{Point: 7, Time: 9}, PendingBytes: 2}),
		backupOf(3, backup.Status{}),
		{node: 4, err: errBackupUnsupported},
		{node: 5, err: errNodeFenced},
	})
	if r.Series != "s" || r.Latest.Point != 7 || r.Pending != 3 || len(r.Missing) != 1 || r.Unknown() != nil {
		t.Errorf("%+v", r)
	}
	if len(r.Problems) != 1 || !strings.HasSuffix(r.Problems[0], "off on node 3,4") {
		t.Errorf("problems %q", r.Problems)
	}
}

func TestRestoresHaveTheEarliestPhaseAndAnyNodesProblem(t *testing.T) {
	done := backup.Progress{ID: "a", Phase: "done", Independent: true, Warnings: []string{"w"}}
	held := backup.Progress{ID: "a", Phase: "copying", RemainingBytes: 5, Problem: "p"}
	r := mergeBackup([]*backupResponse{
		backupOf(1, backup.Status{}, done, backup.Progress{ID: "b", Phase: "loading"}),
		backupOf(2, backup.Status{}, held),
		{node: 3, err: errors.New("connection refused")},
	})
	a, b := r.Restores[0], r.Restores[1]
	if a.Phase != "copying" || a.Independent || a.Problem != "p" || a.RemainingBytes != 5 || len(a.Warnings) != 1 {
		t.Errorf("%+v", a)
	}
	if b.Problem != "node 3 does not respond" || !slices.Equal(r.unseen, []string{"b"}) || len(r.Problems) > 0 {
		t.Errorf("%+v", r)
	}
}
