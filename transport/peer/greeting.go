package peer

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/codec"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Versions of what follows the greeting. A release speaks those from oldest to newest; two nodes take the newest that both know.
const (
	versionOldest = 1
	versionNewest = 1
)

// The messages of a greeting, in their order:
//
//	dialer                     acceptor
//	hello   ->
//	                        <- challenge
//	proof   ->                              of the secret, over everything said so far
//	                        <- welcome
//	                        <- proof        likewise
//
// Either side may say turnedAway instead, and closes. Who cannot prove the secret is told nothing about the cluster. The secret itself never
// travels; without one the key is empty, and the conversation the same. It keeps strangers out: against those who can change bytes under
// way there is TLS.
//
// A client (Identity.Client) has authenticated on a Kafka listener, and greets with the empty key.
type (
	hello struct {
		Oldest, Newest uint16
		Lane           Lane
		Identity       Identity
		Nonce          [32]byte
		Seeking        bool // the dialer only wants to know who is there
	}
	challenge struct {
		Version uint16
		Nonce   [32]byte
	}
	welcome    struct{ Identity Identity }
	proof      struct{ MAC [32]byte }
	turnedAway struct {
		End    End
		Reason string
	}
)

var greetings = codec.NewTable(
	codec.Entry{ID: 1, Message: &hello{}},
	codec.Entry{ID: 2, Message: &challenge{}},
	codec.Entry{ID: 3, Message: &proof{}},
	codec.Entry{ID: 4, Message: &welcome{}},
	codec.Entry{ID: 5, Message: &turnedAway{}},
)

// greeting is the conversation as one side has it. It decides who is let in, and does no I/O: what it wants to say is in out.
type greeting struct {
	self   *Identity
	secret []byte // empty for a client and its session
	nonce  [32]byte
	dialed bool
	wanted protocol.NodeID // the node that was dialed; NoNode: whoever is there

	accepted []string // of an accepted connection: Config.Accepted
	seeking  bool     // of an accepted connection: the dialer only wants to know who is there

	switched bool // of an accepted connection: it came by a Kafka listener

	heard int      // messages of the other side so far
	lane  Lane     // of an accepted connection: what the dialer asked for
	peer  Identity // known after hello or welcome, true after the proof
	said  []byte   // every message of both, in order: what the proofs are over
	out   []byte   // frames to send
}

// say adds a message of this side.
func (g *greeting) say(msg any) {
	frame, err := greetings.Encode(nil, msg, 0)
	if err != nil {
		panic(err) // the table lists all of them
	}
	g.said = append(g.said, frame...)
	at := len(g.out)
	g.out = finish(append(begin(g.out, kindGreeting), frame...), at)
}

// begin is the dialer's first word.
func (g *greeting) begin(lane Lane) {
	self := *g.self
	if g.seeksForRestore() {
		self.Reached = "" // or the other node would dial back before this one has checked it
	}
	g.say(&hello{versionOldest, versionNewest, lane, self, g.nonce, g.wanted == protocol.NoNode})
}

// hear takes a message of the other side, and its frame. done: the other node has proved who it is; the acceptor must still welcome it. After
// an error out may hold what the other side should know.
func (g *greeting) hear(msg any, frame []byte) (done bool, err error) {
	g.heard++
	switch m := msg.(type) {
	case *turnedAway:
		return false, &EndError{known(m.End), "rejected by the peer: " + m.Reason}
	case *hello:
		if !g.dialed && g.heard == 1 {
			g.said = append(g.said, frame...)
			g.peer, g.lane, g.seeking = m.Identity, m.Lane, m.Seeking
			if g.peer.Client && (g.peer.Node != protocol.NoNode || g.peer.Reached != "") {
				return false, fmt.Errorf("%w: an application with the node.id %d and the address %q", codec.ErrMalformed, g.peer.Node, g.peer.Reached)
			}
			if g.switched && !g.peer.Client {
				return false, g.refuse(errNodeAtListener)
			}
			if !g.switched && g.peer.Client {
				return false, g.refuse(errClientAtPeerPort)
			}
			return false, g.challenge(m)
		}
	case *challenge:
		if g.dialed && g.heard == 1 && m.Version >= versionOldest && m.Version <= versionNewest {
			g.said = append(g.said, frame...)
			g.say(&proof{g.sign("dialer")})
			return false, nil
		}
	case *welcome:
		if g.dialed && g.heard == 2 {
			g.said = append(g.said, frame...)
			g.peer = m.Identity
			return false, nil
		}
	case *proof:
		if g.dialed && g.heard == 3 || !g.dialed && g.heard == 2 {
			err := g.judge(m)
			g.said = append(g.said, frame...)
			return true, err
		}
	}
	return false, fmt.Errorf("%w: unexpected %T during the handshake", codec.ErrMalformed, msg)
}

// challenge answers hello with the version that both know.
func (g *greeting) challenge(m *hello) error {
	if m.Newest < versionOldest || m.Oldest > versionNewest || m.Lane >= lanes {
		return g.refuse(&EndError{EndedVersion, fmt.Sprintf("one node supports peer protocol versions %d to %d, the other %d to %d: "+
			"upgrade the older one via a release that supports both", m.Oldest, m.Newest, versionOldest, versionNewest)})
	}
	g.say(&challenge{min(m.Newest, versionNewest), g.nonce})
	return nil
}

// judge checks the proof of the other side, and whether it may have a link.
func (g *greeting) judge(p *proof) error {
	by := "acceptor"
	if !g.dialed {
		by = "dialer"
	}
	if !g.verify(by, p) {
		return g.refuse(&EndError{EndedSecret, g.unproved()})
	}
	if err := cmp.Or(g.self.meet(&g.peer), g.checkEmptyPeer()); err != nil {
		return g.refuse(err)
	}
	if g.dialed && g.wanted != protocol.NoNode && g.peer.Node != g.wanted {
		return g.refuse(&EndError{EndedStranger,
			fmt.Sprintf("expected node %d but reached node %d: the address is out of date", g.wanted, g.peer.Node)})
	}
	return nil
}

// verify checks a proof against each secret. The one that matches is used for the rest of the greeting.
func (g *greeting) verify(side string, p *proof) bool {
	trial := *g
	for _, secret := range append([]string{string(g.secret)}, g.accepted...) {
		trial.secret = []byte(secret)
		if want := trial.sign(side); hmac.Equal(want[:], p.MAC[:]) {
			g.secret = trial.secret
			return true
		}
	}
	return false
}

// unproved is what to do about a wrong secret.
func (g *greeting) unproved() string {
	if g.switched {
		return "a Kafka listener takes no shared secret: authenticate with SASL or a certificate"
	}
	return "the two nodes have different secrets: give all nodes of a cluster the same peer.secret; " +
		"to change it node by node, use peer.secret.accepted"
}

// welcome is the acceptor's last word.
func (g *greeting) welcome() {
	self := *g.self
	if g.peer.clientID() != "" {
		self.Features = append(slices.Clip(self.Features), ClientIDFeature)
	}
	g.say(&welcome{self})
	g.say(&proof{g.sign("acceptor")})
}

// refuse tells the other side why, and returns it.
func (g *greeting) refuse(err error) error {
	end := endOf(err)
	g.say(&turnedAway{end.End, end.Reason})
	return err
}

// sign is the proof of one side over what was said. The side is part of it, so that nobody can send a proof back to who made it.
func (g *greeting) sign(side string) (out [32]byte) {
	mac := hmac.New(sha256.New, g.secret)
	mac.Write([]byte(side))
	mac.Write(g.said)
	return [32]byte(mac.Sum(nil))
}
