package records

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAMemberThatAsksOneBrokerAtATimeWaitsBrieflyAtEach(t *testing.T) {
	for _, f := range []ConsumeFlags{{share: "g", ack: "accept", exec: "cat"}, {share: "g", ack: "accept", num: 5}} {
		opts, err := f.shareOptions([]string{"t"})
		if err != nil {
			t.Fatal(err)
		}
		c, err := kgo.NewClient(append(opts, kgo.SeedBrokers("127.0.0.1:1"))...)
		if err != nil {
			t.Fatal(err)
		}
		if wait := c.OptValue(kgo.FetchMaxWait); wait != strictWait {
			t.Errorf("--exec %q -n %d: %v", f.exec, f.num, wait)
		}
		c.Close()
	}
}
