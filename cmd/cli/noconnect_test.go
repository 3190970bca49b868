//go:build noconnect

package cli

import (
	"io"
	"strings"
	"testing"
)

func TestNoconnectRefusesConnect(t *testing.T) {
	for _, args := range [][]string{
		{"connect"},
		{"connect", "list", "-o", "json"},
		{"start", "--set", "connect.enable=true", "--set", "log.dirs=" + t.TempDir()},
		{"dev", "--set", "connect.enable=true", "--data", t.TempDir()},
	} {
		var stderr strings.Builder
		shell := hostTerminal()
		shell.out, shell.err = io.Discard, &stderr
		if exit := run(t.Context(), shell, args); exit != exitUsage || !strings.Contains(stderr.String(), "noconnect") {
			t.Errorf("%v: exit status %d, %q", args, exit, &stderr)
		}
	}
}
