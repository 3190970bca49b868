package oauth

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4/json"
)

// secondsMax is the latest time that fits into milliseconds. A later expiry means the same: never.
const secondsMax = math.MaxInt64 / 1000

// Why a token's claims are refused. The client and the audit trail get these texts, so they quote nothing.
var (
	errClaims  = errors.New("the token's claims do not conform to RFC 7519")
	errSubject = errors.New("the token has no subject: check sasl.oauthbearer.sub.claim.name")
	errEnd     = errors.New("the token lacks an issue time or an expiry time (iat, exp)")
	errFuture  = errors.New("the token's issue time is in the future: " +
		"correct the clocks, or raise sasl.oauthbearer.clock.skew.seconds")
)

// identify validates the payload of a verified token. Source: BrokerJwtValidator, jose4j's JwtConsumer.
func (r *Rules) identify(payload []byte) (who identity, err error) {
	m := &members{}
	if json.Unmarshal(payload, &m.object) != nil {
		return who, errClaims
	}
	issuer, user := m.text("iss"), m.text(r.Subject)
	m.text("sub")
	m.text("jti")
	if m.err != nil {
		return who, fmt.Errorf("%w: %w", errClaims, m.err)
	}
	who.until, err = r.checkTimes(m.object)
	if err != nil {
		return who, err
	}
	audience, ok := texts(m.object["aud"])
	expected := func(name string) bool { return slices.Contains(r.Audience, name) }
	switch {
	case r.Issuer != "" && (issuer == nil || *issuer != r.Issuer):
		return who, errors.New("the token has the wrong issuer")
	case len(r.Audience) > 0 && !ok:
		return who, fmt.Errorf("%w: aud must be a string or an array of strings", errClaims)
	case len(r.Audience) > 0 && !slices.ContainsFunc(audience, expected):
		return who, errors.New("the token has the wrong audience")
	case user == nil || trim(*user) == "":
		return who, errSubject
	}
	if r.IrregularScope != nil && !validScope(m.object[cmp.Or(r.ScopeClaim, "scope")]) {
		r.IrregularScope()
	}
	who.user = *user // not trimmed as in Kafka, where " admin" becomes admin
	who.groups, err = r.groups(m.object)
	return who, err
}

// checkTimes returns when the token expires.
func (r *Rules) checkTimes(claims map[string]any) (until time.Time, err error) {
	if claims["exp"] == nil || claims["iat"] == nil {
		return until, errEnd
	}
	var seconds [3]int64
	for i, name := range []string{"exp", "iat", "nbf"} {
		value, ok := claims[name].(float64)
		if claims[name] != nil && !ok || math.Abs(value) >= 1<<62 {
			return until, fmt.Errorf("%w: %s is not a time in seconds", errClaims, name)
		}
		seconds[i] = min(int64(value), secondsMax)
	}
	expires, issued, valid := seconds[0], seconds[1], seconds[2]
	now, skew := r.Now().Unix(), int64(r.Skew/time.Second)
	switch {
	case now-skew >= expires:
		return until, errors.New("the token has expired")
	case now+skew < valid:
		return until, errors.New("the token is not valid yet")
	case now+skew < issued:
		return until, errFuture
	case expires < max(issued, valid):
		return until, errors.New("the token expires before it is issued or valid (exp, iat, nbf)")
	}
	return time.Unix(expires, 0), nil
}

// texts reads a claim that is absent, a string or an array of strings.
func texts(value any) (out []string, ok bool) {
	list, isList := value.([]any)
	if !isList && value != nil {
		list = []any{value}
	}
	for _, element := range list {
		text, ok := element.(string)
		if !ok {
			return nil, false
		}
		out = append(out, text)
	}
	return out, true
}

// validScope is Kafka's check of a claim that is not used otherwise. Source: ClaimValidationUtils.validateScopes.
func validScope(value any) bool {
	scopes, ok := texts(value)
	if _, isList := value.([]any); !ok {
		return !isList
	}
	seen := map[string]bool{"": true}
	for _, scope := range scopes {
		if seen[trim(scope)] {
			return false
		}
		seen[trim(scope)] = true
	}
	return true
}

// trim is Java's String.trim.
func trim(text string) string { return strings.TrimFunc(text, func(r rune) bool { return r <= ' ' }) }
