package replication

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// The leader's epoch 1 ends at offset 10, and it has no records of epoch 2.
func TestFollowerWithAnEpochThatTheLeaderLacksDiverges(t *testing.T) {
	for lastEpoch, want := range map[protocol.LeaderEpoch]bool{1: false, 2: true} {
		var job feedJob
		job.at.End = 8
		job.at.LastEpoch = lastEpoch
		if got := job.diverges(&view.View{}, 1, 10); got != want {
			t.Errorf("last epoch %d: diverges is %v, want %v", lastEpoch, got, want)
		}
	}
}
