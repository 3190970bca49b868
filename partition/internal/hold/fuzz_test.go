package hold

import (
	"bytes"
	"math"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func FuzzRestore(f *testing.F) {
	policy := func(protocol.TopicID) Policy { return Policy{} }
	seed := New(policy)
	tp := protocol.TopicPartition{Topic: protocol.TopicID{1}}
	seed.queues[tp] = queue{{Before: 5, Since: 1}, {Before: 9, Since: 2}}
	f.Add(seed.Save(math.MaxInt64))
	fuzztest.Run(f, func(t *testing.T, content []byte) {
		h, again := New(policy), New(policy)
		if h.Restore(content) != nil {
			return
		}
		saved := h.Save(math.MaxInt64)
		err := again.Restore(saved)
		if err != nil || !bytes.Equal(again.Save(math.MaxInt64), saved) {
			t.Errorf("%s is read again as %s, %v", saved, again.Save(math.MaxInt64), err)
		}
		for _, q := range h.queues {
			q.above(3).want(3, 7, 1000, 10).overdue(1000, 10)
		}
		h.Active(1000)
	})
}
