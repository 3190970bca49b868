package ssl

import (
	"crypto/rsa"
	"crypto/tls"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const protocolsKey, suitesKey = "ssl.enabled.protocols", "ssl.cipher.suites"

var (
	versions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}
	// oldVersions are those that Java takes in the list, and has disabled.
	oldVersions = []string{"SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"}
	// suites13 are the cipher suites of TLS 1.3. Go takes them all.
	suites13 = []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}
	// javaSuite tells the name of a suite that Java may know from a typing error.
	javaSuite = regexp.MustCompile(`^(TLS|SSL)_(RSA|DHE?_(RSA|DSS|anon)|ECDHE?_(RSA|ECDSA|anon)|KRB5)(_EXPORT)?_WITH_` +
		`(AES_(128|256)_(GCM|CBC)|CHACHA20_POLY1305|3DES_EDE_CBC|DES(40)?_CBC|RC4_(128|40)|NULL)_(MD5|SHA(256|384)?)$`)
)

// speak sets versions and cipher suites. It enables nothing that is not listed, and nothing insecure.
func (r *reader) speak(c *tls.Config) error {
	var enabled []uint16
	var old []string
	for _, name := range list(r.value(protocolsKey)) {
		if v, ok := versions[name]; ok {
			enabled = append(enabled, v)
		} else {
			old = append(old, name)
			if !slices.Contains(oldVersions, name) {
				return r.invalid(protocolsKey, fmt.Sprintf("%q is not supported", name), "use TLSv1.2 or TLSv1.3")
			}
		}
	}
	switch {
	case len(old) > 0 && len(enabled) == 0:
		return r.invalid(protocolsKey, "it lists only insecure versions: "+strings.Join(old, ", "),
			"use TLSv1.2 or TLSv1.3")
	case len(old) > 0:
		r.warn(protocolsKey, "ignoring insecure versions: "+strings.Join(old, ", "), "remove them")
	case len(enabled) == 0:
		enabled = []uint16{tls.VersionTLS12, tls.VersionTLS13}
	}
	c.MinVersion, c.MaxVersion = slices.Min(enabled), slices.Max(enabled)
	if r.value(suitesKey) == "" {
		return nil
	}
	return r.choose(c)
}

// choose sets the cipher suites, and leaves out the version of which none is named, as Java does.
func (r *reader) choose(c *tls.Config) error {
	newer := map[string]bool{}
	var ignored []string
	for _, name := range list(r.value(suitesKey)) {
		i := slices.IndexFunc(tls.CipherSuites(), func(known *tls.CipherSuite) bool { return known.Name == name })
		switch {
		case slices.Contains(suites13, name):
			newer[name] = true
		case i >= 0:
			c.CipherSuites = append(c.CipherSuites, tls.CipherSuites()[i].ID)
		case javaSuite.MatchString(name):
			ignored = append(ignored, name)
		case name != "TLS_EMPTY_RENEGOTIATION_INFO_SCSV": // a signal, not a suite
			return r.invalid(suitesKey, fmt.Sprintf("%q is not supported", name), chooseSuites())
		}
	}
	if len(c.CipherSuites) == 0 {
		c.MinVersion = tls.VersionTLS13
	}
	partial := len(newer) > 0 && len(newer) < len(suites13) && c.MaxVersion == tls.VersionTLS13
	if len(newer) < len(suites13) {
		c.MaxVersion = tls.VersionTLS12
	}
	const individually = "TLS 1.3 cipher suites cannot be enabled individually"
	switch all13 := "list all of " + strings.Join(suites13, ", "); {
	case c.MinVersion <= c.MaxVersion && partial:
		r.warn(suitesKey, "TLS 1.3 is disabled, because "+individually, all13)
	case c.MinVersion <= c.MaxVersion:
	case partial:
		return r.invalid(suitesKey, individually, all13+", or add a TLS 1.2 suite")
	case len(ignored) > 0:
		return r.invalid(suitesKey, ignored[0]+" is not supported, and no usable suite is left", chooseSuites())
	default:
		return r.invalid(suitesKey, "none of these suites belongs to a version in "+protocolsKey,
			"remove one of the two settings")
	}
	if len(ignored) > 0 {
		r.warn(suitesKey, "ignoring insecure or unsupported suites: "+strings.Join(ignored, ", "), "remove them")
	}
	return nil
}

func chooseSuites() string {
	var names []string
	for _, s := range tls.CipherSuites() {
		names = append(names, s.Name)
	}
	return "remove the setting, or choose from " + strings.Join(names, ", ")
}

// checkSuites refuses a listener whose every handshake would fail, because its suites are for another type of key.
func (s Settings) checkSuites(c *tls.Config) error {
	if c.MaxVersion == tls.VersionTLS13 || len(c.CipherSuites) == 0 {
		return nil
	}
	var prefix string
	for _, own := range c.Certificates {
		prefix = "TLS_ECDHE_ECDSA_"
		if _, ok := own.PrivateKey.(*rsa.PrivateKey); ok {
			prefix = "TLS_ECDHE_RSA_"
		}
		fits := func(id uint16) bool { return strings.HasPrefix(tls.CipherSuiteName(id), prefix) }
		if slices.ContainsFunc(c.CipherSuites, fits) {
			return nil
		}
	}
	return s.invalid(suitesKey, "no usable suite fits the listener's key",
		"add "+prefix+"WITH_AES_256_GCM_SHA384, or remove the setting")
}
