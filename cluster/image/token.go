package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Token finds a delegation token by its id. It must not be changed.
func (m *Image) Token(id string) (*protocol.DelegationToken, bool) { return treesOf(m).tokens.Get(id) }

// Tokens is how many there are.
//
//go:noinline
func (m *Image) Tokens() int { return treesOf(m).tokens.Len() }

// EachToken calls f with every delegation token, in order of their ids, until it returns false.
func (m *Image) EachToken(f func(*protocol.DelegationToken) bool) {
	treesOf(m).tokens.Scan(func(_ string, t *protocol.DelegationToken) bool { return f(t) })
}

func (r *TokenSet) apply(f *fold) {
	t := r.DelegationToken
	before, _ := treesOf(&f.img).tokens.Set(t.ID, &t)
	f.img.sizes[PartTokens] += tokenSize(&t) - tokenSize(before)
	f.delta.Tokens = true
}

func (r *TokenRemoved) apply(f *fold) {
	before, there := treesOf(&f.img).tokens.Delete(r.ID)
	invariant.Check(there, "record at metadata offset %d removes a delegation token that is not there", f.offset)
	f.img.sizes[PartTokens] -= tokenSize(before)
	f.delta.Tokens = true
}

func (h *hasher) token(t *protocol.DelegationToken) bool {
	for _, s := range slices.Concat([]string{t.ID, t.Owner, t.Requester}, t.Renewers) {
		h.text(s)
	}
	h.numbers(t.Issued, t.Expiry, t.Max)
	return true
}
