package image

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// A controller that began with a snapshot decides like one that has folded the whole log.
func TestSizesFollowFromWhatAnImageHolds(t *testing.T) {
	user := protocol.QuotaEntity{User: protocol.QuotaName{Name: "user"}}
	rapid.Check(t, func(t *rapid.T) {
		m := Empty()
		for i, batch := range append(history(t),
			[]Record{&ACLAdded{protocol.ACL{Name: "a"}}, &QuotaChanged{user, 0, 1}, &TokenSet{protocol.DelegationToken{ID: "t", Renewers: []string{"r"}}}},
			[]Record{&QuotaChanged{user, 0, 2}, &TokenSet{protocol.DelegationToken{ID: "t"}}, &ConfigChanged{Resource: protocol.ResourceMetrics, Name: "m", Key: "k"}},
			[]Record{&ACLRemoved{protocol.ACL{Name: "a"}}, &QuotaChanged{user, 0, 0}, &QuotaChanged{user, 1, 0}, &TokenRemoved{"t"}},
		) {
			if m, _ = m.Apply(int64(i), batch); m.Sizes() != refold(m).Sizes() {
				t.Fatalf("%v after batch %d, %v from a snapshot", m.Sizes(), i, refold(m).Sizes())
			}
		}
	})
}
