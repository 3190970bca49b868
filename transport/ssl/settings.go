package ssl

import (
	"crypto/tls"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/transport/ssl/internal/pkcs"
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

// reader reads the stores and the other settings once.
type reader struct {
	Settings
	pkcs     pkcs.Reader
	warnings []string
	// partial is set if a PEM text has an incomplete block.
	partial bool
	revoked revoked
}

func newReader(s Settings) *reader {
	return &reader{Settings: s, pkcs: pkcs.Reader{Rounds: pkcs.FileRounds}}
}

// warningsMax bounds the warnings of one reader.
const warningsMax = 20

// warn notes a part of a setting that is left out.
func (r *reader) warn(name, what, next string) {
	text := r.invalid(name, what, next).Error()
	if len(r.warnings) < warningsMax && !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}

func list(text string) (out []string) {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			out = append(out, item)
		}
	}
	return out
}

var clientAuths = map[string]tls.ClientAuthType{
	"": tls.NoClientCert, "none": tls.NoClientCert,
	"requested": tls.VerifyClientCertIfGiven, "required": tls.RequireAndVerifyClientCert,
}

// clientAuth is ssl.client.auth.
func (s Settings) clientAuth() tls.ClientAuthType {
	return clientAuths[strings.ToLower(s.value("ssl.client.auth"))]
}

// check refuses settings with which others could be trusted than their owner expects.
// A trust manager matters only to a side that verifies certificates.
func (s Settings) check(verifies bool) error {
	if _, ok := clientAuths[strings.ToLower(s.value("ssl.client.auth"))]; !ok {
		return s.invalid("ssl.client.auth", "unknown value", "use required, requested or none")
	}
	const trust = "ssl.trustmanager.algorithm"
	standard := []string{"", "pkix", "sunpkix", "sunx509", "x509", "x.509", "ibmpkix", "ibmx509"}
	if verifies && !slices.Contains(standard, strings.ToLower(s.value(trust))) {
		return s.invalid(trust, "a custom trust manager cannot be loaded, so its checks would not apply",
			"remove the setting, and put the CAs to trust into ssl.truststore.location")
	}
	return nil
}

// VerifyServers sets how a client checks certificates against c.RootCAs: ssl.endpoint.identification.algorithm and
// ssl.allow.common.name. Call it again after a change of c.RootCAs. The error is an *Invalid.
func (s Settings) VerifyServers(c *tls.Config) error {
	const key = "ssl.endpoint.identification.algorithm"
	v := hostname.Verifier{Roots: c.RootCAs}
	switch strings.ToLower(s.value(key)) {
	case "https":
	case "", "none": // the latter is librdkafka's word
		v.AnyName = true
	default:
		return s.invalid(key, "unknown host name verification algorithm",
			"use https, or an empty value to disable host name verification")
	}
	switch strings.ToLower(s.value(hostname.Setting)) {
	case "true":
		v.CommonName = true
	case "", "false":
	default:
		return s.invalid(hostname.Setting, "unknown value", "use true or false")
	}
	if v.AnyName || v.CommonName {
		c.InsecureSkipVerify, c.VerifyConnection = true, v.Verify
	}
	return nil
}
