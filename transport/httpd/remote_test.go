package httpd

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/partition"
)

func TestRemoteMetricsNeedAStoreOrAProblem(t *testing.T) {
	kinds := len(partition.RemoteProblemKinds())
	for series, s := range map[int]partition.RemoteStatus{
		0:          {},
		kinds:      {Problems: []partition.RemoteProblem{{Kind: "unconfigured"}}},
		kinds + 11: {Configured: true, Requests: map[string]int64{"put": 1}},
	} {
		out := make(chan prometheus.Metric, 100)
		remoteMetrics(out, s)
		if len(out) != series {
			t.Errorf("%+v: %d series, want %d", s, len(out), series)
		}
	}
}
