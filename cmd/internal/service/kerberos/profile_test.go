package kerberos

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

const siteText = `# comment
includedir DIR/conf.d/
[logging]
 default = FILE:/var/log/krb5libs.log
[libdefaults]
 dns_canonicalize_hostname = fallback
 default_realm = "A.EXAMPLE"
 clockskew = 2m
 default_ccache_name = KEYRING:persistent:%{uid}
[realms]
 A.EXAMPLE =
 {
  kdc = one.example tcp/two.example:750
  kdc = [::1]
  auth_to_local_names = {
   kdc = nobody
  }
 }
[domain_realm]
 .b.example = B.EXAMPLE
 example = A.EXAMPLE
`

func siteOf(t *testing.T, files map[string]string, variable, value string) (*site, error) {
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "conf.d"), 0o700))
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
	}
	value = strings.ReplaceAll(value, "DIR", dir)
	return loadSite(func(name string) string { return map[string]string{variable: value}[name] })
}

func TestADistributionsConfigurationIsRead(t *testing.T) {
	for _, ending := range []string{"\n", "\r\n"} {
		s, err := siteOf(t, map[string]string{
			"krb5.conf":              strings.ReplaceAll(siteText, "\n", ending),
			"conf.d/crypto-policies": "[libdefaults]\npermitted_enctypes = aes256-sha2, rc4 aes256-cts camellia\n",
			"conf.d/b.conf":          "[realms]\nB.EXAMPLE = {\nkdc = b.example\n}\n",
			"conf.d/b.conf.rpmsave":  "[libdefaults]\nnonsense\n",
		}, "KAFKA_OPTS", "-Xmx1g -Djava.security.krb5.conf=DIR/krb5.conf")
		must(t, err)
		c, err := s.clientConfig()
		must(t, err)
		var kdcs []string
		for _, realm := range c.Realms {
			kdcs = append(kdcs, fmt.Sprint(realm.Realm, realm.KDC))
		}
		slices.Sort(kdcs)
		got := fmt.Sprintln(s.realm, s.skew == 2*time.Minute, s.permitted, kdcs, s.realmOf("k.b.example"),
			s.realmOf("b.example"), s.realmOf("other") == "")
		if want := "A.EXAMPLE true [20 18] [A.EXAMPLE[one.example:88 two.example:750 [::1]:88] " +
			"B.EXAMPLE[b.example:88]] B.EXAMPLE A.EXAMPLE true\n"; got != want {
			t.Errorf("got  %swant %s", got, want)
		}
		if _, err := ticketCachePath(Login{}, s, func(string) string { return "" }); err == nil {
			t.Error("a keyring is taken for a file")
		}
	}
}

func TestABadConfigurationIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"[libdefaults]\ndefault_realm":               "krb5.conf:2",
		"[realms]\nA = {\nkdc = a":                   "not closed",
		"[realms]\nA = { kdc = a }":                  "new line",
		"include DIR/krb5.conf":                      "include itself",
		"include DIR/none":                           "no such file",
		"[libdefaults]\nclockskew = soon":            "clockskew",
		"[libdefaults]\npermitted_enctypes = rc4":    "no AES",
		"[libdefaults]\npermitted_enctypes = - -aes": "no AES",
	} {
		_, err := siteOf(t, map[string]string{"krb5.conf": text}, "KRB5_CONFIG", "DIR/none:DIR/krb5.conf")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	if _, err := siteOf(t, nil, "KRB5_CONFIG", "DIR/none"); err == nil {
		t.Error("a missing file that was named is ignored")
	}
}

func FuzzProfile(f *testing.F) {
	f.Add(siteText)
	f.Add("[libdefaults]\nallow_weak_crypto = yes\npermitted_enctypes = DEFAULT -des3 +rc4")
	fuzztest.Run(f, func(t *testing.T, text string) {
		p := profile{}
		if p.parse("fuzz", text, func(_, _ string) error { return nil }) != nil {
			return
		}
		if s, err := newSite(p); err == nil {
			_, _ = s.clientConfig()
			if s.skew <= 0 || len(among(s.permitted, slices.Concat(aes, weak))) != len(s.permitted) {
				t.Fatalf("clock skew %v, encryption types %v", s.skew, s.permitted)
			}
		}
	})
}
