package sasl

import (
	"crypto/hmac"
	"encoding/base64"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Why a login fails. What the client is told of ErrCredentials must not say more than that.
var (
	ErrCredentials = errors.New("invalid credentials")
	// ErrOther is one who knows a password and wants to be somebody else with it.
	ErrOther = errors.New("Authentication failed: Client requested an authorization id that is different from username")
)

// tokenMax is the longest message of a client, in bytes.
const tokenMax = 16 << 10

// plainHead is the head without authorization, which some clients repeat (c=biws) whatever head they sent. Kafka looks at none.
const plainHead = "n,,"

// Scram is the mechanism SCRAM-SHA-256 or SCRAM-SHA-512. With tokens it lets in who has a delegation token, too; nil: there are none.
func Scram(m protocol.ScramMechanism, tokens *Tokens) Mechanism {
	return func(img *image.Image, nonce string) Exchange {
		c := Begin(img, m, nonce)
		c.tokens = tokens
		return c
	}
}

// Conversation is one attempt to log in by SCRAM: an Exchange.
type Conversation struct {
	mechanism protocol.ScramMechanism
	image     *image.Image
	own       string // our nonce
	step      step

	first      clientFirst
	reply      string // server-first-message
	credential *image.ScramCredential
	known      bool // the credential is a user's

	tokens *Tokens                   // nil: there are none
	token  *protocol.DelegationToken // that the client logs in with; nil: it is the user itself
}

type step uint8

const (
	wantsFirst step = iota
	wantsFinal
	done
	failed
)

// Begin begins a conversation with a client that chose the mechanism. The nonce is ours: printable, without commas, never used before and
// not to be guessed. Credentials are those of the image, until Recheck.
func Begin(img *image.Image, mechanism protocol.ScramMechanism, nonce string) *Conversation {
	return &Conversation{mechanism: mechanism, image: img, own: nonce}
}

// Done reports whether the client has shown that it is User.
func (c *Conversation) Done() bool { return c.step == done }

// User is who the client is: with a delegation token, its owner. Before Done it is only what it says.
func (c *Conversation) User() string {
	if c.token != nil {
		return strings.TrimPrefix(c.token.Owner, "User:")
	}
	return c.first.user
}

// Until implements Exchange: a password holds until it is changed, a token as long as it says.
func (c *Conversation) Until() time.Time {
	if c.token != nil {
		return time.UnixMilli(c.token.Expiry)
	}
	return time.Time{}
}

// ByToken reports whether the client logged in with a delegation token. Such a one gets no other token.
func (c *Conversation) ByToken() bool { return c.token != nil }

// Recheck holds a conversation that waits for its last message to a newer image: it will fail like a wrong password if its credential or its token
// has ended or changed meanwhile. Kafka goes by what held at the first message.
func (c *Conversation) Recheck(img *image.Image) {
	switch {
	case c.step != wantsFinal:
	case c.first.token:
		c.token = c.tokens.holding(img, c.first.user)
		c.known = c.known && c.token != nil
	default:
		c.known = c.known && credentialProof(c.credential)(img)
	}
}

func (c *Conversation) proof() Proof {
	if c.token == nil {
		return credentialProof(c.credential)
	}
	id, expiry := c.token.ID, c.token.Expiry
	return func(img *image.Image) bool {
		now, ok := img.Token(id)
		return ok && now.Expiry >= expiry
	}
}

// Step takes a message and returns the answer. After an error, ErrCredentials or ErrOther, and after Done, there is nothing to come: any
// further message is an error.
func (c *Conversation) Step(token []byte) (answer []byte, err error) {
	text := ""
	if len(token) > tokenMax {
		c.step = failed
	} else {
		text = string(token)
	}
	switch c.step {
	case wantsFirst:
		text, err = c.begin(text)
	case wantsFinal:
		text, err = c.finish(text)
	default:
		err = ErrCredentials
	}
	if err != nil {
		c.step, c.credential, c.image = failed, nil, nil
		return nil, err
	}
	return []byte(text), nil
}

func (c *Conversation) begin(text string) (string, error) {
	var ok bool
	if c.first, ok = parseFirst(text); !ok {
		return "", ErrCredentials
	}
	if c.first.authorization != "" && c.first.authorization != c.first.user {
		return "", ErrOther
	}
	if c.first.token {
		if c.credential, c.token = c.tokens.find(c.image, c.mechanism, c.first.user, c.own); c.credential == nil {
			return "", ErrCredentials
		}
		c.known = c.token != nil
		return c.challenge(), nil
	}
	nobody := nobody(c.image, c.mechanism, c.first.user) // made in any case: it takes time
	if c.credential, c.known = c.image.Scram(c.mechanism, c.first.user); !c.known {
		c.credential = nobody
	}
	return c.challenge(), nil
}

func (c *Conversation) challenge() string {
	c.reply = "r=" + c.first.nonce + c.own + ",s=" + base64.StdEncoding.EncodeToString(c.credential.Salt) + ",i=" + strconv.Itoa(int(c.credential.Iterations))
	c.step = wantsFinal
	return c.reply
}

func (c *Conversation) finish(text string) (string, error) {
	last, ok := parseFinal(text)
	both := c.first.nonce + c.own
	if !ok || last.nonce != both && last.nonce != c.first.nonce+both || last.binding != c.first.head && last.binding != plainHead {
		return "", ErrCredentials
	}
	signed := []byte(c.first.bare + "," + c.reply + "," + last.bare)
	key := mac(c.mechanism, c.credential.StoredKey, signed)
	if len(last.proof) != len(key) {
		return "", ErrCredentials
	}
	for i := range key {
		key[i] ^= last.proof[i]
	}
	proved := hmac.Equal(digest(c.mechanism, key), c.credential.StoredKey)
	signature := mac(c.mechanism, c.credential.ServerKey, signed)
	if !proved || !c.known {
		return "", ErrCredentials
	}
	c.step, c.image = done, nil
	return "v=" + base64.StdEncoding.EncodeToString(signature), nil
}
