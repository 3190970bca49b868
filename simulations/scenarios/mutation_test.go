//go:build mutate

package scenarios

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/mutation"
)

// survivors are the planted bugs that the simulator does not find soon, and why.
var survivors = map[mutation.Mutation]string{
	mutation.DrainAlone:           "it takes a sync that fails, or a power loss, in the moment between a drain and a sync beside it",
	mutation.StrangeEpochAgrees:   "it takes two leaders with tails of their own at the same offsets, and the older one back in the lead",
	mutation.ProgressOfAnyEpoch:   "a word of a follower has to be under way while its leader is replaced, cut and elected again",
	mutation.AnswerOfAnyQuestion:  "a refusal has to be overtaken by another decision and the next question; TestAnAnswerIsNotThatToTheNextQuestion of partition/replica finds it",
	mutation.WatermarkAfterShrink: "after every decision the feeder says again how far followers are, which moves the high watermark, too",

	mutation.RemoteUnfenced: "a deposed leader uploads only committed records, and only at the head's end: " +
		"they differ from its successor's only if it still runs after an unclean election",
}

// TestMutationsAreKilled plants every known bug and expects the scenarios to see it soon. go test -tags "mutate invariants".
func TestMutationsAreKilled(t *testing.T) {
	for _, e := range mutation.Table {
		t.Run(e.Name, func(t *testing.T) {
			if k := Kill(e.Mutation, 30); k.By == "" && survivors[e.Mutation] != "" {
				t.Skipf("survived %d runs: %s", k.Seeds, survivors[e.Mutation])
			} else if k.By == "" {
				t.Errorf("survived %d runs: %s", k.Seeds, e.Bug)
			} else {
				t.Logf("after %d runs by %s", k.Seeds, k.By)
			}
		})
	}
}
