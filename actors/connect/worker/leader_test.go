package worker

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestAConnectorWhoseTasksAreTooLargeFails(t *testing.T) {
	h := open(t)
	w := h.start(restartLimit, "0")
	defer w.stop(t)
	large := h.plugin()
	large.Class, large.Tasks = "large", func(context.Context, connect.Config, int) ([]connect.Config, error) {
		return []connect.Config{{"tables": strings.Repeat("x", 2<<20)}}, nil
	}
	w.learn(large)
	if _, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "large"}, StateRunning); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it says why it has failed", func() bool {
		e, _ := w.known("a")
		return e.status.State == StateFailed && strings.Contains(e.status.Trace, kerr.MessageTooLarge.Message)
	})
}
