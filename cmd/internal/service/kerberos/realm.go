package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	krbconfig "github.com/oiweiwei/gokrb5.fork/v9/config"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/etypeID"
)

// aes are the encryption types of session keys, in order of preference. The tokens of older types have another format.
var aes = []int32{
	etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96,
	etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
}

// weak are the types that long-term keys may have with allow_weak_crypto, as in Java 17.
var weak = []int32{etypeID.DES3_CBC_SHA1_KD, etypeID.RC4_HMAC}

// site is the Kerberos configuration of this machine.
type site struct {
	profile
	realm     string        // default_realm; may be empty
	skew      time.Duration // clockskew
	permitted []int32       // encryption types
}

func loadSite(getenv func(string) string) (*site, error) {
	p, err := loadProfile(getenv)
	if err != nil {
		return nil, err
	}
	return newSite(p)
}

func newSite(p profile) (*site, error) {
	s := &site{profile: p, realm: p.get("default_realm")}
	skew := cmp.Or(p.get("clockskew"), "300")
	if _, err := strconv.Atoi(skew); err == nil {
		skew += "s"
	}
	var err error
	s.skew, err = time.ParseDuration(skew)
	if err != nil || s.skew <= 0 || s.skew > 24*time.Hour {
		return nil, errors.New("clockskew in krb5.conf must be between 1 and 86400 seconds")
	}
	s.permitted = s.encryptionTypes("permitted_enctypes")
	if len(among(s.permitted, aes)) == 0 {
		return nil, errors.New("permitted_enctypes in krb5.conf has no AES type: add aes256-cts-hmac-sha1-96")
	}
	return s, nil
}

// encryptionTypes reads a list such as "DEFAULT -aes128-cts rc4". It leaves out the types that are not supported.
func (s *site) encryptionTypes(relation string) (out []int32) {
	supported := aes
	if s.enabled("allow_weak_crypto", false) {
		supported = slices.Concat(aes, weak)
	}
	families := map[string][]int32{
		"default": supported, "aes": aes, "des3": weak[:1], "rc4": weak[1:], "aes256-cts": aes[:1],
		"aes128-cts": aes[1:2],
	}
	list := cmp.Or(s.get(relation), s.get("permitted_enctypes"), "default")
	for _, word := range strings.Fields(strings.ToLower(strings.ReplaceAll(list, ",", " "))) {
		name := strings.TrimLeft(word, "+-")
		named, ok := families[name]
		if !ok {
			named = []int32{etypeID.ETypesByName[name]}
		}
		out = slices.DeleteFunc(out, func(t int32) bool { return slices.Contains(named, t) })
		if word[0] != '-' {
			out = append(out, among(named, supported)...)
		}
	}
	return out
}

// among returns the types that are also in allowed.
func among(types, allowed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(types), func(t int32) bool { return !slices.Contains(allowed, t) })
}

// realmOf returns the realm that [domain_realm] gives a host, or "".
func (s *site) realmOf(host string) string {
	for name := host; name != ""; _, name, _ = strings.Cut(name, ".") {
		if name != host {
			if realm := cmp.Or(s.all("domain_realm", "."+name)...); realm != "" {
				return realm
			}
		}
		if realm := cmp.Or(s.all("domain_realm", name)...); realm != "" {
			return realm
		}
	}
	return ""
}

// clientConfig returns the library's configuration for requests to KDCs.
func (s *site) clientConfig() (*krbconfig.Config, error) {
	c := krbconfig.New()
	d := &c.LibDefaults
	d.DefaultRealm, d.Clockskew = s.realm, s.skew
	d.DNSLookupKDC = s.enabled("dns_lookup_kdc", s.enabled("dns_fallback", true))
	d.DefaultTktEnctypeIDs = s.encryptionTypes("default_tkt_enctypes")
	d.DefaultTGSEnctypeIDs = among(s.encryptionTypes("default_tgs_enctypes"), aes)
	if len(d.DefaultTGSEnctypeIDs) == 0 {
		return nil, errors.New("default_tgs_enctypes in krb5.conf has no AES type: add aes256-cts-hmac-sha1-96")
	}
	if limit, err := strconv.Atoi(s.get("udp_preference_limit")); err == nil {
		d.UDPPreferenceLimit = max(limit, 1) // 1 means TCP only
	}
	for key, values := range s.profile {
		path := strings.Split(key, "\n")
		if len(path) != 3 || path[0] != "realms" || path[2] != "kdc" {
			continue
		}
		realm := krbconfig.Realm{Realm: path[1]}
		for _, address := range strings.Fields(strings.Join(values, " ")) {
			if strings.Contains(address, "://") {
				continue // a KDC proxy
			}
			address = strings.TrimPrefix(strings.TrimPrefix(address, "tcp/"), "udp/") // Heimdal's syntax
			if _, _, err := net.SplitHostPort(address); err != nil {
				address = net.JoinHostPort(strings.Trim(address, "[]"), "88")
			}
			realm.KDC = append(realm.KDC, address)
		}
		c.Realms = append(c.Realms, realm)
	}
	return c, nil
}

// typeName returns the name of an encryption type, for messages.
func typeName(t int32) string {
	names := map[int32]string{
		aes[0]: "aes256-cts-hmac-sha1-96", aes[1]: "aes128-cts-hmac-sha1-96", aes[2]: "aes256-cts-hmac-sha384-192",
		aes[3]: "aes128-cts-hmac-sha256-128", weak[0]: "des3-cbc-sha1", weak[1]: "arcfour-hmac",
	}
	return cmp.Or(names[t], fmt.Sprint("encryption type ", t))
}
