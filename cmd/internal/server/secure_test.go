package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/ssl"
	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

// A certificate is made anew before it ends, and when the broker has another address.
func TestCertificatesAreRenewed(t *testing.T) {
	s := &Secured{Dir: t.TempDir(), hosts: []string{"localhost", "10.0.0.5"}}
	if err := MakeAuthority(s.Dir); err != nil {
		t.Fatal(err)
	}
	if err := s.Read(); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	serial := func(at time.Time) string {
		if err := s.certify(at); err != nil {
			t.Fatal(err)
		}
		text, _ := os.ReadFile(filepath.Join(s.Dir, brokerFile))
		c, err := authority.Read(text, text)
		if err != nil {
			t.Fatal(err)
		}
		return c.Leaf.SerialNumber.String()
	}
	first := serial(now)
	if serial(now.Add(300*24*time.Hour)) != first {
		t.Error("renewed too early")
	}
	second := serial(now.Add(370 * 24 * time.Hour))
	if second == first {
		t.Error("not renewed a month before its end")
	}
	if s.hosts = append(s.hosts, "kafka.example"); serial(now.Add(371*24*time.Hour)) == second {
		t.Error("not for a new host")
	}
}

// A running broker refuses a certificate that lacks a name of the one before, and would show that until it ends.
func TestARenewedCertificateIsTakenAfterAnAddressHasGone(t *testing.T) {
	s := &Secured{Dir: t.TempDir(), hosts: []string{"10.0.0.5", "localhost"}}
	if err := MakeAuthority(s.Dir); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Read(), s.certify(time.Now())); err != nil {
		t.Fatal(err)
	}
	s.hosts = []string{"localhost"} // at the next start
	if err := s.certify(time.Now()); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(s.Dir, brokerFile)
	stores, err := ssl.Open(func(name string) (string, string) {
		return name, map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": file}[name]
	}, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Remove(file), s.certify(time.Now())); err != nil { // as before its end
		t.Fatal(err)
	}
	if _, err := stores.Renew(true); err != nil {
		t.Error(err)
	}
}
