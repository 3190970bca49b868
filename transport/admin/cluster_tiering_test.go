package admin

import (
	"testing"

	"github.com/troupe-broker/troupe/partition"
)

func TestEveryTieringProblemHasANextStep(t *testing.T) {
	for _, kind := range partition.RemoteProblemKinds() {
		if tieringAdvice[kind] == "" {
			t.Errorf("no advice for %s", kind)
		}
	}
}
