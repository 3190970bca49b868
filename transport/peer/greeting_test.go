package peer

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzGreeting: whatever three messages a stranger says to a node that dialed it or that it dialed, it is not let in.
func FuzzGreeting(f *testing.F) {
	frame := func(msg any) []byte { return greet(msg)[len(begin(nil, kindGreeting)):] }
	other := Identity{Node: 2, Incarnation: [16]byte{2}}
	f.Add(false, frame(&hello{Oldest: versionOldest, Newest: versionNewest, Identity: other}), frame(&proof{}), frame(&proof{}))
	f.Add(false, frame(&hello{Newest: versionNewest, Identity: Identity{Node: -1, Client: true}}), frame(&proof{}), []byte(nil))
	f.Add(true, frame(&challenge{Version: versionNewest}), frame(&welcome{other}), frame(&proof{}))
	f.Add(true, frame(&turnedAway{EndedSecret, "no"}), []byte(nil), []byte(nil))
	fuzztest.Run(f, func(t *testing.T, dialed bool, first, second, third []byte) {
		g := &greeting{self: &Identity{Cluster: "c", Node: 1}, secret: []byte("of nodes"), clients: []byte("of applications"), dialed: dialed, wanted: 2}
		if dialed {
			g.begin(Bulk)
		}
		for _, said := range [][]byte{first, second, third} {
			msg, err := greetings.Decode(said, greetingFrameMax, 0)
			if err != nil {
				return
			}
			done, err := g.hear(msg, said)
			if err != nil {
				return
			}
			if done {
				t.Fatalf("let in after %+v", msg)
			}
		}
	})
}
