package ssl

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// Settings finds the value of one of Kafka's ssl. settings, empty if there is none, and the key that gave it, for messages: that of one listener
// has another name.
type Settings func(name string) (key, value string)

// value is the value alone.
func (s Settings) value(name string) string {
	_, value := s(name)
	return value
}

// invalid says what is wrong with a setting.
func (s Settings) invalid(name, what, next string) error {
	key, _ := s(name)
	return &Invalid{Key: key, What: what, Next: next}
}

// Invalid is a setting with which there can be no TLS.
type Invalid struct {
	Key  string
	What string // is wrong
	Next string // what to do about it
}

func (e *Invalid) Error() string { return e.Key + ": " + e.What + ": " + e.Next }

var versions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// suites13 are the cipher suites of TLS 1.3. Go takes them all.
var suites13 = []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"}

// speak sets versions and cipher suites: ssl.enabled.protocols and ssl.cipher.suites.
func (s Settings) speak(c *tls.Config) error {
	const protocols = "ssl.enabled.protocols"
	low, high := uint16(0), uint16(0)
	for _, name := range list(s.value(protocols)) {
		v, ok := versions[name]
		if !ok {
			return s.invalid(protocols, fmt.Sprintf("%q is not supported", name), "use TLSv1.2 or TLSv1.3")
		}
		if low == 0 || v < low {
			low = v
		}
		high = max(high, v)
	}
	if low == 0 {
		low, high = tls.VersionTLS12, tls.VersionTLS13
	}
	c.MinVersion, c.MaxVersion = low, high
	return s.choose(c)
}

// choose sets the cipher suites, and leaves out the version of which none is named, as Java does.
func (s Settings) choose(c *tls.Config) error {
	const key = "ssl.cipher.suites"
	names := list(s.value(key))
	if len(names) == 0 {
		return nil
	}
	newer := 0
	for _, name := range names {
		if slices.Contains(suites13, name) {
			newer++
			continue
		}
		i := slices.IndexFunc(tls.CipherSuites(), func(known *tls.CipherSuite) bool { return known.Name == name })
		if i < 0 {
			return s.invalid(key, fmt.Sprintf("%q is not supported", name), "remove the setting, or choose from "+strings.Join(suiteNames(), ", "))
		}
		c.CipherSuites = append(c.CipherSuites, tls.CipherSuites()[i].ID)
	}
	if newer == 0 {
		c.MaxVersion = tls.VersionTLS12
	} else if newer < len(suites13) && c.MaxVersion >= tls.VersionTLS13 {
		return s.invalid(key, "TLS 1.3 cipher suites cannot be enabled individually", "list all of "+strings.Join(suites13, ", ")+", or none of them")
	}
	if len(c.CipherSuites) == 0 {
		c.MinVersion = tls.VersionTLS13
	}
	if c.MinVersion > c.MaxVersion {
		return s.invalid(key, "none of these suites belongs to a version in ssl.enabled.protocols", "remove one of the two settings")
	}
	return nil
}

func suiteNames() (out []string) {
	for _, s := range tls.CipherSuites() {
		out = append(out, s.Name)
	}
	return out
}

func list(text string) (out []string) {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			out = append(out, item)
		}
	}
	return out
}

// clientAuth is ssl.client.auth.
func (s Settings) clientAuth() tls.ClientAuthType {
	switch s.value("ssl.client.auth") {
	case "required":
		return tls.RequireAndVerifyClientCert
	case "requested":
		return tls.VerifyClientCertIfGiven
	}
	return tls.NoClientCert
}
