package ssl

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

var httpsOptions = strings.Fields(`ssl.truststore.location ssl.truststore.password ssl.truststore.type
ssl.truststore.certificates ssl.keystore.location ssl.keystore.password ssl.keystore.type ssl.keystore.key
ssl.keystore.certificate.chain ssl.key.password ssl.protocol ssl.enabled.protocols ssl.cipher.suites
ssl.endpoint.identification.algorithm ssl.allow.common.name ssl.trustmanager.algorithm ssl.keymanager.algorithm`)

// JaasTransport returns the transport for requests to an identity provider, as the ssl. options of a JAAS login
// module configure it; http.DefaultTransport if there are none. The error is an *Invalid.
// Source: JaasOptionsUtils.createSSLSocketFactory.
func JaasTransport(options map[string]string) (http.RoundTripper, error) {
	settings := Settings(func(name string) (key, value string) {
		value, set := options[name]
		if !set && name == "ssl.endpoint.identification.algorithm" {
			value = "https"
		}
		return "sasl.jaas.config option " + name, value
	})
	names := slices.Sorted(maps.Keys(options))
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "ssl.") })
	if len(names) == 0 {
		return httpclient.Shared(), nil
	}
	for _, name := range names {
		if !slices.Contains(httpsOptions, name) {
			return nil, settings.invalid(name, "not supported", "check its spelling, or remove it")
		}
		if strings.HasSuffix(name, ".location") {
			if err := bounded.Check(options[name]); err != nil {
				return nil, settings.invalid(name, err.Error(), "check the path")
			}
		}
	}
	stores, err := Open(settings, false)
	if err != nil {
		return nil, err
	}
	return httpsTransport{stores}, nil
}

// httpsTransport opens a connection for each request, with the stores as they are then. Requests are rare.
type httpsTransport struct{ stores *Stores }

// TransportWarnings is Stores.Warnings for the result of JaasTransport.
func TransportWarnings(t http.RoundTripper) []string {
	if t, ok := t.(httpsTransport); ok {
		return t.stores.Warnings()
	}
	return nil
}

func (t httpsTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	_, _ = t.stores.Renew(false) // an unusable file leaves the previous stores in effect
	once := httpclient.ForHost(r.URL.Hostname(), httpclient.Network{TLS: t.stores.Client(), SingleUse: true})
	return once.RoundTrip(r)
}
