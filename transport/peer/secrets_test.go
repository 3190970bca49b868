package peer

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

func TestOnlyConfiguredSecretsAreAccepted(t *testing.T) {
	for _, c := range []struct {
		secret, accepted string
		client, want     bool
	}{
		{"s", "t", false, true}, {"t", "t", false, true}, {"", "", false, true},
		{"", "t", false, false}, {"u", "t", false, false}, {"t", "t", true, false}, {"", "", true, false},
	} {
		w := sim.NewWorld(1, nil)
		start(t, w, 2, func(to *Config) { to.Accepted = []string{c.accepted} })
		a := start(t, w, 1, func(from *Config) {
			from.Secret, from.Accepted = c.secret, []string{"s"} // never used to dial
			if c.client {
				from.Self.Client, from.Self.Node = true, protocol.NoNode
			}
		})
		a.links.Connect(2, "n2:9")
		w.RunFor(time.Second)
		if a.lanesUp() > 0 != c.want {
			t.Errorf("%+v: %+v", c, a.changes)
		}
	}
}
