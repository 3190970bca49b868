package worker

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestALateStatusOfAFormerOwnerIsCorrected(t *testing.T) {
	for _, stale := range []State{StateUnassigned, StateFailed} {
		t.Run(string(stale), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, h *hall) {
				owner := h.start()
				create(t, "a", 1, owner)
				running := func() bool {
					s, err := owner.Status("a")
					return err == nil && s.Connector.State == StateRunning && len(s.Tasks) == 1 &&
						s.Tasks[0].State == StateRunning
				}
				testkit.Until(t, "it runs", running)

				for _, key := range []string{connectorStatusKey + "a", taskStatusKey + "a-0"} {
					owner.notes.tell(activityRecord(key, Activity{State: stale, WorkerID: "former:8083"}, 1000))
				}
				if err := owner.notes.client.Flush(t.Context()); err != nil {
					t.Fatal(err)
				}
				if err := owner.notes.catchUp(t.Context(), owner.notes.statuses); err != nil {
					t.Fatal(err)
				}
				testkit.Until(t, "its status says that it runs", running)
				owner.stop(t)
			})
		})
	}
}
