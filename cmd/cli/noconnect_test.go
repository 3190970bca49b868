//go:build noconnect

package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestNoconnectRefusesConnect(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"connect"},
		{"connect", "list", "-o", "json"},
		{"start", "--set", "connect.enable=true", "--set", "log.dirs=" + t.TempDir()},
		{"dev", "--set", "connect.enable=true", "--data", t.TempDir()},
	} {
		var stderr strings.Builder
		term := shell.HostTerminal()
		term.Out, term.Err = io.Discard, &stderr
		exit := run(t.Context(), term, args)
		if exit != shell.ExitUsage || !strings.Contains(stderr.String(), "noconnect") {
			t.Errorf("%v: exit status %d, %q", args, exit, &stderr)
		}
	}
}
