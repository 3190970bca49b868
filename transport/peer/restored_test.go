package peer

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestARestoringNodeMeetsOnlyItsOwnRestore(t *testing.T) {
	random := strings.Repeat("r", restoredIDEnd)
	plain, branch := &protocol.Restore{Series: "s"}, &protocol.Restore{Series: "s", Branch: true}
	self := &Identity{Cluster: RestoringID(branch), Node: 1, Incarnation: [16]byte{1}}
	for cluster, want := range map[string]bool{
		RestoringID(branch): true, RestoredID(branch, random): true, RestoringID(plain): true,
		random: false, RestoredID(plain, random): false,
		RestoredID(&protocol.Restore{Series: "t", Branch: true}, random): false,
	} {
		other := &Identity{Cluster: cluster, Node: 2}
		if (self.meet(other) == nil) != want || (other.meet(self) == nil) != want {
			t.Errorf("%s and %s: want %v", self.Cluster, cluster, want)
		}
	}
}
