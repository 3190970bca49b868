package sasl

import (
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Tokens lets in who has a delegation token: its id is the user, and what ProofOf makes of it, in base64, the password. Source: KIP-48, TokenCache.
type Tokens struct {
	Secret protocol.Secret // delegation.token.secret.key, the same on all nodes
	Now    func() time.Time
	Turns  sync.Locker // as of Plain: salting takes a millisecond; nil: all at once
}

// ProofOf is what only a node and who was given the token know of it. Source: DelegationTokenManager.createHmac.
func (t *Tokens) ProofOf(id string) []byte {
	h := hmac.New(sha512.New, t.Secret)
	_, _ = h.Write([]byte(id))
	return h.Sum(nil)
}

// find is the credential of a token, with a salt for this one conversation; the token is nil if there is none of the id, or no more, which takes the client as long to find
// out as a wrong proof. Without tokens there is no credential either.
func (t *Tokens) find(img *image.Image, m protocol.ScramMechanism, id, nonce string) (*image.ScramCredential, *protocol.DelegationToken) {
	if t == nil {
		return nil, nil
	}
	if t.Turns != nil {
		t.Turns.Lock()
		defer t.Turns.Unlock()
	}
	c, err := NewCredential(m, id, base64.StdEncoding.EncodeToString(t.ProofOf(id)), digest(m, []byte(nonce+id))[:saltSize])
	if err != nil {
		return nil, nil
	}
	return c, t.holding(img, id)
}

// holding is the token of an id; nil if there is none, or it has ended.
func (t *Tokens) holding(img *image.Image, id string) *protocol.DelegationToken {
	if found, ok := img.Token(id); ok && t.Now().UnixMilli() <= found.Expiry {
		return found
	}
	return nil
}
