package ensemble

import (
	"errors"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestOnlyADeadLetterThatIsTooLargeLosesItsCopy(t *testing.T) {
	for code, want := range map[protocol.Code]bool{protocol.MessageTooLarge: true, protocol.InvalidRecord: false} {
		running, letter := &task{Config: &Config{keyed: &Keyed{}}}, &Call{status: exhausted}
		letter.Failure.Cause = errors.New("poison")
		continues := running.keyedRejected(1, protocol.Fault{Code: code}, 1, letter)
		if continues != want || letter.oversized != want {
			t.Errorf("%s: continues %v, without its copy %v", code.Name(), continues, letter.oversized)
		}
	}
}
