package shell

import (
	"log/slog"
	"strings"
	"testing"
)

func TestEveryLoggedCauseHasTheKeyError(t *testing.T) {
	for want, args := range map[string][]any{
		`"node":1}`:                       nil,
		`"node":1,"error":"a"}`:           {"error", "a"},
		`"node":1,"err":"a","error":"a"}`: {"err", "a"},
		`"node":1,"err":"a","error":"b"}`: {"err", "a", "error", "b"},
	} {
		var line strings.Builder
		slog.New(withErrorKey{slog.NewJSONHandler(&line, nil)}).With("node", 1).Warn("failed", args...)
		if !strings.HasSuffix(line.String(), want+"\n") {
			t.Errorf("got %s, want it to end with %s", &line, want)
		}
	}
}
