package workerhealth

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/cluster/condition"
)

func TestAWorkerThatIsStartingIsNotHealthy(t *testing.T) {
	found := (&Watcher{}).Conditions(1, time.Now())
	if len(found) != 1 || found[0].Condition != condition.WorkerDown.Name {
		t.Errorf("got %+v", found)
	}
}
