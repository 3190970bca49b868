package postgres

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestASignalWithoutEffectShowsInTheStatus(t *testing.T) {
	const execute, orders = "execute-snapshot", `{"data-collections": ["public.orders"]`
	for _, c := range []struct{ kind, data, warning string }{
		{execute, orders + `}`, ""},
		{"exceute-snapshot", orders + `}`, signalIgnored},
		{execute, orders, signalIgnored},
		{execute, `{}`, signalIgnored},
		{execute, `{"data-collections": ["orders"]}`, signalIgnored},
		{"stop-snapshot", `{"data-collections": ["("]}`, signalIgnored},
		{execute, orders + `, "surrogate-key": "absent"}`, snapshotSkipped("public.orders")},
	} {
		s := offline(t, connect.Config{})
		s.db = cataloged(func(string) {})
		var log strings.Builder
		s.task.Log = slog.New(slog.NewTextHandler(&log, nil))
		if err := s.signaled(t.Context(), c.kind, c.data); err != nil {
			t.Fatal(err)
		}
		if err := s.readPiece(t.Context()); err != nil {
			t.Fatal(err)
		}
		warned := strings.Contains(log.String(), connect.StatusAttribute+"=true")
		if warned != (c.warning != "") || warned && !strings.Contains(log.String(), `msg="`+c.warning) {
			t.Errorf("%s %s: the log has %s", c.kind, c.data, log.String())
		}
	}
}
