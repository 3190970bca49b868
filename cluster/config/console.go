package config

import (
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	consoleListener = "console.listener"
	oidcIssuer      = "console.oidc.issuer.url"
)

var (
	pathPrefix = Valid{Rule: "a path such as /kafka, outside /api and /assets", ok: func(v value) bool {
		first, _, _ := strings.Cut(strings.TrimPrefix(v.text, "/"), "/")
		plain, _ := regexp.MatchString(`^(/[\w~-][\w.~-]*)*/?$`, v.text)
		return plain && first != "api" && first != "assets"
	}}
	issuerURL = Valid{Rule: "an https URL without a query, or an http URL on loopback", ok: func(v value) bool {
		u, err := url.Parse(v.text)
		return err == nil && webAddress.ok(v) && u.RawQuery == "" && u.User == nil &&
			!OAuth{KeysURL: v.text}.KeysInCleartext()
	}}
	oidcParameters = Valid{Rule: "NAME=VALUE&..., without the parameters of the flow itself", ok: func(v value) bool {
		query, err := url.ParseQuery(v.text)
		own := "client_id client_secret scope state redirect_uri response_type response_mode code_challenge " +
			"code_challenge_method"
		for name, values := range query {
			if len(values) > 1 || slices.Contains(strings.Fields(own), name) {
				return false
			}
		}
		return err == nil
	}}
)

// ConsoleListeners returns the listener of the web console, or none.
func (b *Broker) ConsoleListeners() []Listener {
	host, port, err := splitHostPort(b.String(consoleListener))
	if err != nil { // empty; NewBroker has refused other errors
		return nil
	}
	return []Listener{{Name: "CONSOLE", Protocol: b.String("console.security.protocol"), Host: host, Port: port}}
}

// ConsoleTarget returns the Kafka listener that the console connects to. If any listener authenticates its clients,
// that is a SASL listener, preferably with TLS: the console has a user's password or token, but no certificate.
func (b *Broker) ConsoleTarget() (target Listener, found bool) {
	secured := slices.ContainsFunc(b.Listeners, func(l Listener) bool {
		return l.Authenticates() || b.requestsCertificates(l)
	})
	for _, l := range b.Listeners {
		_, mode := b.SSL(l)(sslClientAuth)
		usable := l.Authenticates() == secured && (!l.Encrypts() || !strings.EqualFold(mode, "required"))
		if usable && (!found || secured && l.Encrypts() && !target.Encrypts()) {
			target, found = l, true
		}
	}
	return target, found
}

// checkConsole refuses a console that has no safe way to authenticate its users.
func (b *Broker) checkConsole() error {
	for _, l := range b.ConsoleListeners() {
		target, found := b.ConsoleTarget()
		address, _ := netip.ParseAddr(l.Host)
		private := l.Encrypts() || l.Host == "localhost" || address.IsLoopback()
		switch {
		case !found:
			return unhonoured(consoleListener, "the console cannot present a user's client certificate: add a SASL "+
				"listener that requires none, or run 'troupe console --tls-cert FILE' on your own machine")
		case target.Authenticates() && !private && !b.Bool("sasl.secrets.without.tls"):
			return unhonoured(consoleListener, "the console would receive passwords in cleartext: set "+
				"console.security.protocol=SSL, bind it to localhost, or set sasl.secrets.without.tls=true")
		}
		if err := b.checkOIDC(target); err != nil {
			return err
		}
	}
	return nil
}

func (b *Broker) checkOIDC(target Listener) error {
	switch issuer, client := b.String(oidcIssuer), b.String("console.oidc.client.id"); {
	case issuer == "" && client == "":
	case issuer == "" || client == "":
		return unhonoured(oidcIssuer, "sign-in by redirect needs both this and console.oidc.client.id")
	case !target.Authenticates() || !slices.Contains(b.SaslMechanisms(target.Name), SaslOAuthBearer):
		return unhonoured(oidcIssuer, "the console presents tokens to the listener "+target.Name+
			", which does not accept them: add OAUTHBEARER to its sasl.enabled.mechanisms")
	}
	return nil
}
