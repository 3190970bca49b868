package mskiam

import (
	"context"
	"encoding/base64"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// IsToken reports whether text is exactly one OAUTHBEARER token for MSK.
func IsToken(text string) bool {
	signed, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || strings.ContainsAny(text, "\r\n") || !strings.HasPrefix(string(signed), "https://") {
		return false
	}
	query := queryOf(string(signed))
	return query.Get("Action") == action && query.Has("X-Amz-Signature")
}

// Confined is for a client whose brokers a user of Connect's REST API can choose. It sends a message that MSK would
// accept only to MSK. It examines the message, so that a token from a file or an endpoint is covered too.
type Confined struct {
	sasl.Mechanism
	VerifiedTLS bool
}

// Authenticate implements sasl.Mechanism.
func (c Confined) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	session, message, err := c.Mechanism.Authenticate(ctx, address)
	_, bearer, _ := strings.Cut(string(message), "\x01auth=Bearer ")
	bearer, _, _ = strings.Cut(bearer, "\x01")
	token, toMSK := IsToken(bearer), regionOf(address) != ""
	switch {
	case token && !toMSK:
		return nil, nil, &problem.Error{What: "a worker sends IAM tokens only to MSK's host names", Kind: problem.Auth,
			Why: address + " could reuse the token; set sasl.mechanism=" + Mechanism + ", with IAMLoginModule"}
	case toMSK && !c.VerifiedTLS && (token || c.Name() == Mechanism):
		return nil, nil, &problem.Error{What: "a worker uses IAM only over verified TLS", Kind: problem.Auth,
			Why: "set security.protocol=SASL_SSL, leave verification on, and remove ssl.truststore.certificates"}
	}
	return session, message, err
}
