package sasl

import (
	"crypto/hmac"
	"time"

	"github.com/troupe-broker/troupe/cluster/image"
)

// Exchange is one attempt of a client to say who it is, by one mechanism.
type Exchange interface {
	// Step takes a message and returns the answer. After an error, which may be or wrap ErrCredentials or ErrOther, and after Done there is nothing to
	// come: any further message is an error. What wraps them says why, for the client and for logs.
	Step(token []byte) (answer []byte, err error)
	// Done reports whether the client has shown that it is User.
	Done() bool
	// User is who the client is. Before Done it is only what it says.
	User() string
	// Until is when that ends to be true, by the wall clock; the zero value: never by itself.
	Until() time.Time
}

// Mechanism begins exchanges. Credentials are those of the image, until Conversation.Recheck. The nonce is ours: printable, without commas, never used
// before and not to be guessed. It may be called on any thread.
type Mechanism func(img *image.Image, nonce string) Exchange

// Proof reports whether an image still has the credential or the token that a client authenticated with.
type Proof func(*image.Image) bool

// ProofOf returns that of a finished exchange; nil if the cluster's metadata cannot revoke it.
func ProofOf(x Exchange) Proof {
	if with, ok := x.(interface{ proof() Proof }); ok {
		return with.proof()
	}
	return nil
}

// credentialProof holds until the user is deleted or gets another password.
func credentialProof(c *image.ScramCredential) Proof {
	return func(img *image.Image) bool {
		now, ok := img.Scram(c.Mechanism, c.User)
		return ok && hmac.Equal(now.StoredKey, c.StoredKey)
	}
}

// GroupsOf returns the groups that a finished exchange has established for its user, if its mechanism has any.
func GroupsOf(x Exchange) []string {
	if with, ok := x.(interface{ Groups() []string }); ok {
		return with.Groups()
	}
	return nil
}

// SubjectOf returns the name that the client authenticated with, if its mechanism maps that to the user's name.
func SubjectOf(x Exchange) string {
	if with, ok := x.(interface{ Subject() string }); ok {
		return with.Subject()
	}
	return ""
}
