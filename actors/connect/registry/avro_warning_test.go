package registry

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/schema"
)

func TestAvroWarnsOnceOfTrailingBytes(t *testing.T) {
	s, err := schema.Parse(schema.Avro, `"int"`, nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := newFormat(7, s)
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	c := &converter{}
	c.WarnTo(slog.New(slog.NewTextHandler(&log, nil)))
	for i, payload := range [][]byte{{2}, {2, 4}, {2, 6}} {
		if d, err := c.decode(f, payload); err != nil || d.Value != int32(1) ||
			strings.Count(log.String(), "schema 7 have bytes after") != min(i, 1) {
			t.Errorf("%x: %v, %v, with the log %q", payload, d.Value, err, &log)
		}
	}
}
