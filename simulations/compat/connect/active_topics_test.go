package connect_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/file"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// As in Kafka Connect, a running task records its topic again with the first record after a reset.
func TestActiveTopicsReturnAfterAReset(t *testing.T) {
	for _, exactlyOnce := range []string{"disabled", "enabled"} {
		t.Run("exactly-once "+exactlyOnce, func(t *testing.T) {
			settings := connect.Config{"exactly.once.source.support": exactlyOnce}
			plugins := []connect.Plugin{file.Source, file.Sink}
			w := interview(t, startWorker(t, troupetest.Start(t).Bootstrap(), plugins, settings))
			put := func(path, body string) {
				t.Helper()
				response := w.ask(question{ask: "PUT /connectors/" + path, body: body})
				if response.Status >= http.StatusMultipleChoices {
					t.Fatalf("PUT %s: %d %s", path, response.Status, response.Answer)
				}
			}
			input, err := os.OpenFile(filepath.Join(w.dir, "in.txt"), os.O_WRONLY|os.O_APPEND, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = input.Close() }()

			put("source/config", `{"connector.class":"file-source","topic":"rows","file":"DIR/in.txt"}`)
			w.await("source uses rows")
			put("sink/config", "{"+sinkConfig+"}")
			w.await("sink uses rows")
			for _, lines := range []int{2, 3} {
				testkit.Until(t, "the sink has written every line", func() bool {
					output, err := os.ReadFile(filepath.Join(w.dir, "out.txt"))
					return err == nil && bytes.Count(output, []byte("\n")) == lines
				})
				put("source/topics/reset", "")
				put("sink/topics/reset", "")
				w.await("source uses")
				w.await("sink uses")

				if _, err := input.WriteString("more\n"); err != nil {
					t.Fatal(err)
				}
				w.await("source uses rows")
				w.await("sink uses rows")
			}
		})
	}
}
