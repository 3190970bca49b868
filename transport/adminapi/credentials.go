package adminapi

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// credentials are a user name and password, or a token. They are empty without Config.SignIn.
type credentials struct {
	User     string `json:"user,omitempty"`
	Password string `json:"password,omitempty"`
	Token    string `json:"token,omitempty" doc:"An OAuth access token, instead of user and password."`
}

func headerCredentials(r *http.Request) credentials {
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return credentials{Token: token}
	}
	user, password, _ := r.BasicAuth()
	return credentials{User: user, Password: password}
}

// valid also refuses the bytes that separate the fields of SASL messages.
func (c credentials) valid() bool {
	password := c.Token == ""
	return (c.User != "") == password && (c.Password != "") == password &&
		!strings.ContainsAny(c.User+c.Password+c.Token, "\x00\x01")
}

// sameUser is also true for two tokens of one subject, so that a user cannot displace the sessions of others.
func (c credentials) sameUser(other credentials) bool {
	subject := tokenUser(c.Token, "sub")
	return c == other || subject != "" && subject == tokenUser(other.Token, "sub")
}

func (c credentials) mechanisms() []sasl.Mechanism {
	if c.Token != "" {
		return []sasl.Mechanism{oauth.Auth{Token: c.Token}.AsMechanism()}
	}
	hashed, clear := scram.Auth{User: c.User, Pass: c.Password}, plain.Auth{User: c.User, Pass: c.Password}
	return []sasl.Mechanism{hashed.AsSha256Mechanism(), hashed.AsSha512Mechanism(), clear.AsMechanism()}
}

// dial connects with the first mechanism for which the broker accepts the credentials.
func (c credentials) dial(ctx context.Context, config admin.Config) (client *admin.Client, err error) {
	if c == (credentials{}) {
		return admin.Connect(ctx, config)
	}
	for _, mechanism := range c.mechanisms() {
		config.User, config.SASL = c.User, mechanism
		if client, err = admin.Connect(ctx, config); err == nil || problem.Explain(err).Kind != problem.Auth {
			break
		}
	}
	return client, signInError(err)
}

// signInError turns the broker's rejection of credentials into a 401. A lost connection is no rejection.
func signInError(err error) error {
	if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return refuse(http.StatusUnauthorized, "the broker rejected the credentials",
			"check the user name and password, or the token")
	}
	return err
}

func unauthenticated(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.Status == http.StatusUnauthorized
}

// authorizing adds credentials to the requests for an Upstream.
type authorizing struct {
	next    http.RoundTripper
	user    credentials
	trusted bool
}

func (a authorizing) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	switch host := r.URL.Hostname(); {
	case !a.trusted && r.URL.Scheme != "https" && host != "localhost" && !net.ParseIP(host).IsLoopback():
	case a.user.Token != "":
		r.Header.Set("Authorization", "Bearer "+a.user.Token)
	case a.user.User != "":
		r.SetBasicAuth(a.user.User, a.user.Password)
	}
	return a.next.RoundTrip(r)
}
