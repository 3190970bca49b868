package sasl

import (
	"crypto/pbkdf2"
	"crypto/subtle"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// passwordMax bounds a password, in bytes: what is longer is one no more.
const passwordMax = 4096

// Plain is the mechanism PLAIN (RFC 4616): the client sends its password. It is held against the user's SCRAM credential, of which mechanism it may be, or
// against the passwords that stand in the broker's settings, by user. Salting one takes milliseconds: turns lets one client at a time, so that those who
// guess do not keep the processors from the others; nil: all at once.
//
// Source: PlainSaslServer, PlainServerCallbackHandler.
func Plain(passwords map[string]protocol.Secret, turns sync.Locker) Mechanism {
	const mechanism = protocol.ScramSHA256
	set := map[string]*image.ScramCredential{} // salted like the others, or their names would be found out by how soon they are refused
	for user, password := range passwords {
		set[user], _ = NewCredential(mechanism, user, string(password), digest(mechanism, []byte(user)))
	}
	return func(img *image.Image, _ string) Exchange { return &plain{image: img, set: set, turns: turns} }
}

type plain struct {
	image *image.Image
	set   map[string]*image.ScramCredential // in the settings; never changed
	turns sync.Locker
	user  string
	done  bool
	// stored is the credential that the password was checked against, if that is one of the metadata.
	stored *image.ScramCredential
}

func (p *plain) proof() Proof {
	if p.stored == nil {
		return nil
	}
	return credentialProof(p.stored)
}

func (p *plain) Done() bool       { return p.done }
func (p *plain) User() string     { return p.user }
func (p *plain) Until() time.Time { return time.Time{} }

// Step takes the only message: [authorization id] NUL user NUL password.
func (p *plain) Step(token []byte) ([]byte, error) {
	img := p.image
	if p.image = nil; img == nil || len(token) > tokenMax {
		return nil, ErrCredentials
	}
	parts := strings.Split(string(token), "\x00")
	if len(parts) != 3 || parts[1] == "" || parts[2] == "" || len(parts[2]) > passwordMax {
		return nil, ErrCredentials
	}
	if p.user = parts[1]; parts[0] != "" && parts[0] != p.user {
		return nil, ErrOther
	}
	if p.done = p.knows(img, parts[2]); !p.done {
		return nil, ErrCredentials
	}
	return []byte{}, nil
}

// knows reports whether the password is the user's. One that is not there takes as long.
func (p *plain) knows(img *image.Image, password string) bool {
	c, ok := p.set[p.user]
	for _, m := range []protocol.ScramMechanism{protocol.ScramSHA256, protocol.ScramSHA512} {
		if !ok {
			c, ok = img.Scram(m, p.user)
			p.stored = c
		}
	}
	if !ok {
		c = nobody(img, protocol.ScramSHA256, p.user)
	}
	if p.turns != nil {
		p.turns.Lock()
		defer p.turns.Unlock()
	}
	stored, _, err := keysOf(c, password)
	return err == nil && ok && subtle.ConstantTimeCompare(stored, c.StoredKey) == 1
}

// NewCredential is what is stored of a password, with the iterations that Kafka's tools ask for.
func NewCredential(m protocol.ScramMechanism, user, password string, salt []byte) (c *image.ScramCredential, err error) {
	c = &image.ScramCredential{User: user, Mechanism: m, Iterations: iterations, Salt: salt}
	c.StoredKey, c.ServerKey, err = keysOf(c, password)
	return c, err
}

// Matches reports whether c was made from a password.
func Matches(c *image.ScramCredential, password string) bool {
	stored, _, err := keysOf(c, password)
	return err == nil && subtle.ConstantTimeCompare(stored, c.StoredKey) == 1
}

// keysOf are the keys of a password with the salt and the iterations of c.
func keysOf(c *image.ScramCredential, password string) (stored, server protocol.Secret, err error) {
	salted, err := pbkdf2.Key(hasher(c.Mechanism), password, c.Salt, int(c.Iterations), hasher(c.Mechanism)().Size())
	stored, server = Keys(c.Mechanism, salted)
	return stored, server, err
}
