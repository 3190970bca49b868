package file

import (
	"log/slog"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestLostAndSkippedLinesShowInTheStatus(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	appendTo(t, path, "\xff\nvalid\n")
	var log strings.Builder
	s := &source{}
	defer s.Stop()
	err := s.Start(t.Context(), connect.SourceTask{
		Config: Source.Settings.Filled(connect.Config{"file": path, "topic": "t", "errors.tolerance": "all"}),
		Log:    slog.New(slog.NewTextHandler(&log, nil)),
		Offset: func(connect.Position) connect.Position {
			return connect.Position{positionField: int64(100), headField: "a deleted file"}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Poll(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, warning := range []string{"possible data loss", "skipped"} {
		if !regexp.MustCompile(warning + ".* " + connect.StatusAttribute + "=true").MatchString(log.String()) {
			t.Errorf("%q is not marked for the status:\n%s", warning, &log)
		}
	}
}
