package httpd

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/kafka/api"
)

func TestRefusedAndBrokenConnectionsAreCounted(t *testing.T) {
	s := sources()
	for _, e := range []api.End{
		api.EndedByClient, api.EndedIdle, api.EndedStopping, api.EndedRefused, api.EndedMalformed, api.EndedLogin,
	} {
		s.Kafka.Ended(e)
	}
	_, body := get(t, New(Options{Metrics: NewMetrics(s).Handler()}), "/metrics")
	for _, want := range []string{"troupe_connections_refused_total 1\n", "troupe_connections_broken_total 2\n"} {
		if !strings.Contains(body, want) {
			t.Errorf("missing %q", want)
		}
	}
}
