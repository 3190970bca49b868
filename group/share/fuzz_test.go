package share

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

func FuzzReplay(f *testing.F) {
	g := New("g", Config{})
	for _, r := range []step.Record{g.groupRecord(1, 2), g.memberRecord(&member{id: "m"}), g.stateRecord(&protocol.ShareState{}), g.forget(protocol.TopicPartition{})} {
		f.Add(r.Key, r.Value)
	}
	fuzztest.Run(f, func(_ *testing.T, key, value []byte) {
		if id, ok, err := GroupOfKey(key); ok && err == nil {
			_ = New(id, Config{}).Replay(key, value)
		}
	})
}
