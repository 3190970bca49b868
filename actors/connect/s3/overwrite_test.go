package s3

import (
	"errors"
	"fmt"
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

func TestASinkNeedsNoPermissionToRead(t *testing.T) {
	b := guardedBucket(t, func(w http.ResponseWriter, r *http.Request) bool {
		return r.Method != http.MethodPut && refuse(w, r, http.StatusForbidden, "AccessDenied")
	})
	s := b.sink(connect.Config{"flush.size": "1"})
	b.put(s, records(0, 1))
	b.safe(s, 1)
}
