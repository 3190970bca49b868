package instance

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// TestAQuestionDoesNotTakeBackWhatTheLastOneFound, which may be more than a question can have.
func TestAQuestionDoesNotTakeBackWhatTheLastOneFound(t *testing.T) {
	t.Parallel()
	b := streams.NewBuilder("asking")
	table := streams.UntilTimeLimit(streams.TableFrom(b, words, "rows"), "held", time.Hour)
	topology, _ := b.Build()
	there := &work{part: topology.Parts[0], backend: state.NewMemory()}
	task, _ := there.part.NewTask(there.backend, nil)
	if _, err := task.Step(0, &streams.Input{Topic: words.Name, Key: []byte("k"), Value: []byte(strings.Repeat("v", 900_000))}); err != nil || task.Commit(nil) != nil {
		t.Fatal(err)
	}
	answer := others(func(w http.ResponseWriter, r *http.Request) {
		e := &excerpt{}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, excerptMost)).Decode(e); err != nil || e.fill(there) != nil {
			t.Fatal(err)
		}
		serveJSON(w, e)
	})
	i, s := &Instance{Topology: topology, site: &site{}, transport: answer, doors: []*door{{}}}, newSeat()
	i.site.layout.Store(&layout{words.Name: 1})
	i.doors[0].seat.Store(s)
	s.route(map[taskID]string{{}: "a:80"})
	if _, ok, err := Get(t.Context(), i, table, "k"); ok || err != nil {
		t.Errorf("of a row that is held back it says %v, %v", ok, err)
	}
}
