package mysql

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestAnInvalidChunkSizeIsAWarning(t *testing.T) {
	for value, want := range map[string]int{"7": 7, "0": chunkDefault, "many": chunkDefault} {
		var log bytes.Buffer
		config := connect.Config{chunkSetting: value}
		if refused := Plugin.Settings.Check(config)[chunkSetting]; refused != nil {
			t.Errorf("%s: %v", value, refused)
		}
		rows := chunkRowsOf(connect.SourceTask{Config: config, Log: slog.New(slog.NewTextHandler(&log, nil))})
		if rows != want || (log.Len() > 0) != (want == chunkDefault) {
			t.Errorf("%s: %d rows, and the log has %q", value, rows, log.String())
		}
	}
}
