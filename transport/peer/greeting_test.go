package peer

import (
	"fmt"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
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
		g := &greeting{self: &Identity{Cluster: "c", Node: 1}, secret: []byte("of nodes"), dialed: dialed, wanted: 2}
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

// NATS's CVE-2026-58250 and -58253: a word said twice ended the server, and a short way let a client in as a node. Whatever somebody without the secret says,
// in whichever order and however often, to a node that dials or to one that accepts, he is not through.
func TestNoOrderOfWordsLetsAnybodyIn(t *testing.T) {
	other := Identity{Cluster: "c", Node: 1, Incarnation: [16]byte{1}}
	words := []any{
		&hello{Oldest: 1, Newest: 1, Identity: other}, &hello{Oldest: 1, Newest: 1, Identity: other, Seeking: true},
		&hello{Oldest: 1, Newest: 1, Identity: Identity{Node: protocol.NoNode, Client: true}},
		&challenge{Version: 1}, &welcome{other}, &proof{}, nil, &turnedAway{},
	}
	proofs := 0
	var say func(g greeting, before string)
	say = func(g greeting, before string) {
		for _, word := range words {
			next := g
			next.said, next.out = slices.Clone(g.said), nil
			if word == nil { // the best that he can prove
				forger := next
				forger.secret = nil
				word = &proof{forger.sign(map[bool]string{true: "acceptor", false: "dialer"}[g.dialed])}
			}
			said := fmt.Sprintf("%s %T", before, word)
			switch done, err := next.hear(word, greet(word)[headSize:]); {
			case err != nil && done:
				proofs++
			case err != nil:
			case done || next.heard > 3:
				t.Fatalf("dialed %v:%s", g.dialed, said)
			default:
				say(next, said)
			}
		}
	}
	for _, g := range []greeting{{dialed: true, wanted: 1}, {}} {
		g.self, g.secret = &Identity{Cluster: "c", Node: 2, Incarnation: [16]byte{2}}, []byte("s")
		say(g, "")
	}
	if proofs == 0 {
		t.Error("nobody came as far as to a proof")
	}
}
