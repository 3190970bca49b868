package shell

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// TokenURLProperty names the source of a client's OAUTHBEARER tokens.
const TokenURLProperty = "sasl.oauthbearer.token.endpoint.url"

const (
	oauthModule       = "OAuthBearerLoginModule"
	oauthPackage      = "org.apache.kafka.common.security.oauthbearer."
	oauthHandler      = "OAuthBearerLoginCallbackHandler"
	credentialsPrefix = "sasl.oauthbearer.client.credentials."
)

// Source: KIP-768, KIP-1139.
var oauthProperties = []property{
	{[]string{TokenURLProperty}, "OAUTHBEARER: the token endpoint, or file:///PATH of a token", (*Settler).setTokenURL},
	{[]string{credentialsPrefix + "client.id", "sasl.oauthbearer.client.id"}, "OAuth client ID", toOAuth("clientId")},
	{[]string{credentialsPrefix + "client.secret", "sasl.oauthbearer.client.secret"}, "OAuth client secret",
		toOAuth("clientSecret")},
	{[]string{"sasl.oauthbearer.scope"}, "OAuth scope to request", toOAuth("scope")},
	{[]string{"https.ca.location"}, "trust store for the token endpoint", toOAuth("ssl.truststore.location")},
	{[]string{"sasl.oauthbearer.method"}, "oidc", only("oidc")},
	{[]string{"sasl.login.callback.handler.class"}, "Kafka's " + oauthHandler + ", or that of Amazon MSK",
		toHandler(oauthPackage+oauthHandler, oauthPackage+"secured."+oauthHandler, iamBearerHandler)},
	{[]string{"sasl.client.callback.handler.class"}, "an IAM callback handler of Amazon MSK",
		toHandler(iamHandler, iamBearerHandler)},
}

// oauthSettings configure OAUTHBEARER. Both maps use the names of JAAS options; properties override jaas.
type oauthSettings struct {
	url              *url.URL
	jaas, properties map[string]string
	warner           *tlsWarner
}

func toOAuth(option string) func(*Settler, string) error {
	return func(s *Settler, v string) error {
		o := &s.App.SASL.oauth
		if o.properties == nil {
			o.properties = map[string]string{}
		}
		o.properties[option] = v
		return nil
	}
}

func (s *Settler) setTokenURL(v string) error {
	u, err := url.Parse(v)
	switch {
	case err != nil:
	case u.User != nil:
		return errors.New("a user in the URL is not supported: set " + credentialsPrefix + "client.id")
	case u.Scheme == "file" && u.Host == "" && u.Path != "",
		(u.Scheme == "https" || u.Scheme == "http") && u.Host != "":
		s.App.SASL.oauth.url = u
		return nil
	}
	return errors.New("this URL is not supported: use https://HOST/PATH, http://HOST/PATH or file:///PATH")
}

func (o oauthSettings) mechanism() (sasl.Mechanism, error) {
	token, err := o.source()
	if err != nil {
		return nil, err
	}
	extensions := map[string]string{}
	for option, value := range o.jaas {
		if name, ok := strings.CutPrefix(option, "extension_"); ok {
			extensions[name] = value
		}
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := token(ctx)
		if err != nil {
			return oauth.Auth{}, &problem.Error{
				What: "cannot get an OAuth token", Why: err.Error(), Kind: problem.Auth,
				Next: "check " + TokenURLProperty + ", the client credentials and https.ca.location",
			}
		}
		return oauth.Auth{Token: text, Extensions: extensions}, nil
	}), nil
}

// source returns the function that supplies the token for each authentication.
func (o oauthSettings) source() (func(context.Context) (string, error), error) {
	options := map[string]string{}
	maps.Copy(options, o.jaas)
	maps.Copy(options, o.properties)
	switch {
	case o.url == nil:
		return nil, problem.Usage("set it to a token endpoint or file:///PATH", "OAUTHBEARER needs "+TokenURLProperty)
	case o.url.Scheme == "file":
		return func(context.Context) (string, error) { return readToken(o.url.Path) }, nil
	case options["clientId"] == "" || options["clientSecret"] == "":
		return nil, problem.Usage("set "+credentialsPrefix+"client.id and "+credentialsPrefix+"client.secret",
			"OAUTHBEARER needs a client ID and a client secret")
	}
	transport, err := ssl.JaasTransport(options)
	if err != nil {
		return nil, problem.Usage("", "TLS settings for the token endpoint: %v", err)
	}
	o.warner.warn(ssl.TransportWarnings(transport))
	return newTokenCache(&clientcredentials.Config{
		TokenURL: o.url.String(), ClientID: options["clientId"], ClientSecret: options["clientSecret"],
		Scopes: strings.Fields(options["scope"]),
	}, transport).get, nil
}
