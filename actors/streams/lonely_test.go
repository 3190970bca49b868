package streams

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// watched is a backend that counts the rows which scans are shown.
type watched struct {
	state.Backend
	state.Base
	shown *int
}

func (w watched) Open(s state.Spec) (_ state.Base, latest int64, err error) {
	w.Base, latest, err = w.Backend.Open(s)
	return w, latest, err
}

func (w watched) Scan(from, to []byte, show func([]byte, state.Row) bool) bool {
	return w.Base.Scan(from, to, func(k []byte, r state.Row) bool { *w.shown++; return show(k, r) })
}

// TestAJoinWithASilentStreamCostsWhatItsWindowHolds, in rows that are kept and in rows that are looked at for a record.
func TestAJoinWithASilentStreamCostsWhatItsWindowHolds(t *testing.T) {
	const window, records = 100, 2000
	for _, w := range []JoinWindow{Within(millis(window)), Within(0).Between(0, millis(window)), Within(time.Millisecond).Grace(millis(window))} {
		b, shown := NewBuilder("app"), 0
		To(LeftJoin(From(b, lefts), From(b, rights), w, "j", orNobody), results)
		topology, _ := b.Build()
		task, _ := topology.Parts[0].NewTask(watched{Backend: state.NewMemory(), shown: &shown}, nil)
		told, kept := 0, 0
		for i := range int64(records) {
			out, err := task.Step(0, &Input{Topic: lefts.Name, Timestamp: i, Key: fmt.Append(nil, i), Value: []byte("v")})
			if told += len(out); err != nil || task.Commit(nil) != nil {
				t.Fatal(err)
			}
		}
		looked := shown
		for range task.stores["j-alone"].Scan(nil, nil) {
			kept++
		}
		if told < records-window-2 || kept > 3*window || looked > 5*records {
			t.Errorf("%+v: of %d records %d are told; %d rows are kept, and %d were looked at", w, records, told, kept, looked)
		}
	}
}
