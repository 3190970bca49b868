package oauth

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// Name of the mechanism.
const Name = "OAUTHBEARER"

// tokenMax bounds what a client shows, in bytes.
const tokenMax = 64 << 10

// Rules say which tokens are good.
type Rules struct {
	Keys     *Keys
	Audience []string      // one of which a token must be for; none: it may be for anybody
	Issuer   string        // who must have made it; empty: anybody whose key is there
	Subject  string        // the claim that holds who the client is: sub
	Skew     time.Duration // by which clocks may differ
	Now      func() time.Time

	ScopeClaim string // the claim with scopes, which grant nothing; empty: scope
	// IrregularScope, if not nil, is called for each token with an empty or repeated scope, which Kafka refuses.
	IrregularScope func()

	GroupsClaim     string // name or dotted path of the claim with the client's groups; empty: clients have none
	GroupsDelimiter string // separates groups if that claim is a string; empty: the string is one group
	// GroupsClaimMissing, if not nil, is called for each accepted token that lacks GroupsClaim.
	GroupsClaimMissing func()
}

// Mechanism lets clients in that show a good token. Source: OAuthBearerSaslServer, BrokerJwtValidator.
func (r *Rules) Mechanism() sasl.Mechanism {
	return func(*image.Image, string) sasl.Exchange { return &exchange{rules: r} }
}

type exchange struct {
	rules *Rules // nil after the only message
	identity
	done bool
}

// identity is what a valid token says about its client.
type identity struct {
	user   string
	groups []string
	until  time.Time
}

func (x *exchange) Done() bool       { return x.done }
func (x *exchange) User() string     { return x.user }
func (x *exchange) Until() time.Time { return x.until }

// Groups returns the names of the authenticated client's groups, sorted and without a principal type.
func (x *exchange) Groups() []string { return x.groups }

// Step takes the only message.
func (x *exchange) Step(message []byte) ([]byte, error) {
	r := x.rules
	if x.rules = nil; r == nil || len(message) > tokenMax {
		return nil, sasl.ErrCredentials
	}
	authorization, token, ok := parse(string(message))
	if !ok {
		return nil, fmt.Errorf("%w: the message does not conform to RFC 7628", sasl.ErrCredentials)
	}
	who, err := r.check(token)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sasl.ErrCredentials, err)
	}
	if x.user = who.user; authorization != "" && authorization != who.user {
		return nil, sasl.ErrOther
	}
	x.identity, x.done = who, true
	return []byte{}, nil
}

// parse reads n,[a=authorization id],^Akey=value^A...^A^A with the key auth among the others, whose meaning nobody asks for.
func parse(message string) (authorization, token string, ok bool) {
	head, rest, ok := strings.Cut(message, "\x01")
	flag, who, comma := strings.Cut(head, ",")
	who, last, commas := strings.Cut(who, ",")
	if !ok || !comma || !commas || last != "" || flag != "n" && flag != "y" || who != "" && !strings.HasPrefix(who, "a=") {
		return "", "", false
	}
	pairs, whole := strings.CutSuffix(rest, "\x01\x01")
	if !whole {
		return "", "", false
	}
	for pair := range strings.SplitSeq(pairs, "\x01") {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" || key == "auth" && token != "" {
			return "", "", false
		}
		if key == "auth" {
			scheme, rest, _ := strings.Cut(value, " ")
			if token = strings.TrimSpace(rest); !strings.EqualFold(scheme, "bearer") {
				return "", "", false
			}
		}
	}
	return strings.NewReplacer("=2C", ",", "=3D", "=").Replace(strings.TrimPrefix(who, "a=")), token, token != ""
}

// check returns whose a token is, and until when.
func (r *Rules) check(text string) (identity, error) {
	token, err := parseToken(text)
	if err != nil {
		return identity{}, err
	}
	var payload []byte
	verify := func() bool {
		payload, err = token.verify(r.Keys.load())
		return err == nil
	}
	if !verify() && (errors.Is(err, errSignature) || !r.Keys.await(verify)) {
		return identity{}, err
	}
	return r.identify(payload)
}
