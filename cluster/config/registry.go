package config

import (
	"fmt"
	"slices"
	"strings"
)

// service is an HTTP API that the broker serves to its own users.
type service struct {
	title                string // in messages
	name                 string // of its listeners, as in listener.name.registry.ssl.keystore.location
	listeners, anonymous string // its settings
}

var (
	registry = service{"schema registry", "REGISTRY", "schema.registry.listeners", "schema.registry.allow.anonymous"}
	catalog  = service{"Iceberg catalog", "ICEBERG", "iceberg.catalog.listeners", "iceberg.catalog.allow.anonymous"}
)

// RegistryListeners are the listeners of the schema registry. Their protocol is PLAINTEXT for http and SSL for https.
func (b *Broker) RegistryListeners() []Listener { return b.serviceListeners(registry) }

// RegistryAllowsAnonymous reports whether the schema registry serves clients without credentials. Once any Kafka
// listener authenticates its clients, that needs an explicit setting.
func (b *Broker) RegistryAllowsAnonymous() bool { return b.allowsAnonymous(registry) }

// CatalogListeners is RegistryListeners for the built-in Iceberg catalog.
func (b *Broker) CatalogListeners() []Listener { return b.serviceListeners(catalog) }

// CatalogAllowsAnonymous is RegistryAllowsAnonymous for the built-in Iceberg catalog.
func (b *Broker) CatalogAllowsAnonymous() bool { return b.allowsAnonymous(catalog) }

func (b *Broker) serviceListeners(s service) []Listener {
	out, _ := s.parse(b.List(s.listeners)) // checked by NewBroker
	return out
}

func (b *Broker) allowsAnonymous(s service) bool {
	return b.Bool(s.anonymous) || !slices.ContainsFunc(b.Listeners, func(l Listener) bool {
		return l.Authenticates() || b.requestsCertificates(l)
	})
}

func (b *Broker) requestsCertificates(l Listener) bool {
	_, mode := b.SSL(l)(sslClientAuth)
	return l.Encrypts() && !strings.EqualFold(mode, "none")
}

func (s service) parse(urls []string) (out []Listener, err error) {
	for _, url := range urls {
		scheme, address, _ := strings.Cut(url, "://")
		l := Listener{Name: s.name, Protocol: "PLAINTEXT"}
		if strings.EqualFold(scheme, "https") {
			l.Protocol = "SSL"
		} else if !strings.EqualFold(scheme, "http") {
			return nil, fmt.Errorf("%q is not http://host:port or https://host:port", url)
		}
		l.Host, l.Port, err = splitHostPort(strings.TrimSuffix(address, "/"))
		if err != nil {
			return nil, err
		}
		out = append(out, l)
	}
	return out, nil
}

// checkService refuses a malformed listener, and one that requires authentication but offers no safe way to do it.
func (b *Broker) checkService(s service) error {
	listeners, err := s.parse(b.List(s.listeners))
	if err != nil {
		return &Invalid{Key: s.listeners, Value: b.String(s.listeners), Reason: err.Error()}
	}
	sasl := slices.ContainsFunc(b.Listeners, Listener.Authenticates)
	for _, l := range listeners {
		switch {
		case b.allowsAnonymous(s), b.requestsCertificates(l):
		case !sasl:
			return unhonoured(s.listeners, "the broker authenticates clients by certificate, but the "+s.title+
				" would not: use https with "+listenerPrefix(s.name)+"ssl.client.auth=required, or set "+
				s.anonymous+"=true")
		case !l.Encrypts() && !b.Bool("sasl.secrets.without.tls"):
			return unhonoured(s.listeners, "the "+s.title+" would receive passwords or tokens in "+
				"cleartext: use https, or set sasl.secrets.without.tls=true or "+s.anonymous+"=true")
		}
	}
	return nil
}
