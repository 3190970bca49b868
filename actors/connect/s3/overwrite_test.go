package s3

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestARestartedTaskKeepsTheObjectsOfARecreatedTopic(t *testing.T) {
	for name, old := range map[string][]connect.Record{"single": largeRecords(0, 1), "multipart": largeRecords(0, 3)} {
		b := newBucket(t)
		b.put(b.sink(multipart(len(old))), old)
		before := b.contents()
		recreated := largeRecords(0, 1)
		recreated[0].Timestamp++
		recreated[0].Value.Value = []byte("new")
		err := b.sink(multipart(1)).Put(t.Context(), recreated)
		if !strings.Contains(fmt.Sprint(err), "topics.dir") || errors.Is(err, connect.ErrRetriable) {
			t.Errorf("%s: got %v", name, err)
		}
		if !maps.Equal(before, b.contents()) {
			t.Errorf("%s: the old object changed", name)
		}
	}
}

func TestASinkThatMayNotReadWritesAndWarns(t *testing.T) {
	for _, denied := range []bool{true, false} {
		b := guardedBucket(t, func(w http.ResponseWriter, r *http.Request) bool {
			return denied && r.Method != http.MethodPut && refuse(w, r, http.StatusForbidden, "AccessDenied")
		})
		var log strings.Builder
		task := b.sink(connect.Config{"flush.size": "1"}).task
		task.Log = slog.New(slog.NewTextHandler(&log, nil))
		s := &sink{}
		t.Cleanup(s.Stop)
		if err := s.Start(t.Context(), task); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Open(t.Context(), []connect.Partition{zero}); err != nil {
			t.Fatal(err)
		}
		b.put(s, records(0, 1))
		b.safe(s, 1)
		if strings.Contains(log.String(), "s3:GetObject") != denied {
			t.Errorf("reads denied: %t, but the log is %q", denied, log.String())
		}
	}
}
