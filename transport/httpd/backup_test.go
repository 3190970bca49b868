package httpd

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/partition/backup"
)

func TestBackupMetricsNeedABackupOrARestore(t *testing.T) {
	for _, c := range []struct {
		status   backup.Status
		restores []backup.Progress
		series   int
	}{
		{},
		{restores: make([]backup.Progress, 3), series: 2},
		{status: backup.Status{Enabled: true, Requests: map[string]int64{"put": 1}}, series: 7},
	} {
		out := make(chan prometheus.Metric, 100)
		backupMetrics(out, c.status)
		restoreMetrics(out, c.restores)
		if len(out) != c.series {
			t.Errorf("%+v: %d series", c, len(out))
		}
	}
}
