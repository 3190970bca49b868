package ssl

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Stores are the key store and the trust store of one listener, or of a client, as their files were read last. Safe on any goroutine.
type Stores struct {
	settings Settings
	listens  bool
	connects bool  // to listeners with the same settings
	rules    rules // of names in certificates of clients

	mu      sync.Mutex // of who reads files
	seen    files      // guarded by mu: those that were read, or tried, last
	stale   atomic.Bool
	current atomic.Pointer[read]
}

// read is what came of the files.
type read struct {
	server   *tls.Config // of a listener
	client   *tls.Config // of connections that are made
	own      keys
	revoked  revoked
	expires  time.Time // of the first certificate to expire; zero: there is none
	warnings []string
}

// files are those of the stores as they were found; nil: it is not there.
type files [2]os.FileInfo

// same reports that none has changed: it is the same file, with the same size and time. One that is put in the place of another may have its size,
// and the time of a clock that has not gone on.
func (f files) same(now files) bool {
	for i, before := range f {
		after := now[i]
		if (before == nil) != (after == nil) || before != nil && !(os.SameFile(before, after) && before.Size() == after.Size() && before.ModTime().Equal(after.ModTime())) {
			return false
		}
	}
	return true
}

// Open reads the stores, of a listener or for connections alone that are made. The error is an *Invalid.
func Open(s Settings, listener bool) (*Stores, error) { return open(s, listener, false) }

// OpenPeer is Open for a listener whose certificate also authenticates this node to the same listener of others.
func OpenPeer(s Settings) (*Stores, error) { return open(s, true, true) }

func open(s Settings, listener, connects bool) (*Stores, error) {
	const names = "ssl.principal.mapping.rules"
	out := &Stores{settings: s, listens: listener, connects: connects}
	var err error
	if out.rules, err = parseRules(s.value(names)); err != nil {
		return nil, s.invalid(names, err.Error(), "use DEFAULT, or comma-separated rules such as RULE:^CN=(.*?),.*$/$1/L")
	}
	verifies := !listener || connects || s.clientAuth() != tls.NoClientCert
	if err := s.check(verifies); err != nil {
		return nil, err
	}
	out.seen = out.find()
	r := newReader(s)
	own, err := r.keystore()
	if err != nil {
		return nil, err
	}
	if !listener && len(own) > 1 {
		r.warn("ssl.keystore.location", fmt.Sprintf("the store has %d keys; troupe presents the first by alias whose CA "+
			"the server accepts, and Java may choose another", len(own)), "keep only the key of this client")
	}
	now, err := out.read(keys{own, r.warnings, r.partial})
	if err != nil {
		return nil, err
	}
	out.current.Store(now)
	return out, nil
}

// Renew reads the stores again if their files have changed since, or in any case. After an error, an *Invalid, the certificate is as before; so are the
// authorities, unless it was the key store alone that could not be used. The same files are tried again, and the error is not repeated: a
// certificate becomes valid, and a file readable, without a change that shows.
func (s *Stores) Renew(always bool) (renewed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	seen := s.find()
	same := s.seen.same(seen) && !always
	if same && !s.Stale() {
		return false, nil
	}
	s.seen = seen
	err = s.renew()
	s.stale.Store(err != nil)
	if same {
		return err == nil, nil
	}
	return err == nil, err
}

// renew takes the authorities also beside the certificate from before: one that was taken out must not be believed for another file's fault. With mu.
func (s *Stores) renew() error {
	own, r := s.current.Load().own, newReader(s.settings)
	next, refused := r.keystore()
	if refused == nil && r.partial && !own.partial { // clients would miss a CA in the chain
		refused = r.invalid("ssl.keystore.location", "the file has an incomplete or corrupt PEM block",
			"write it under another name, and rename it")
	}
	if refused == nil {
		refused = s.settings.replaces(own.all, next)
	}
	roots := s.Client().RootCAs
	if refused == nil && s.rejection(own.all, roots) == nil && time.Now().Before(s.Expires()) {
		refused = s.rejection(next, roots)
	}
	if refused == nil {
		own = keys{next, r.warnings, r.partial}
	}
	now, err := s.read(own)
	if err == nil {
		s.current.Store(now)
	}
	return errors.Join(refused, err)
}

// replaces refuses a certificate that is for somebody else than the one before: then most likely the wrong file was put there.
// Source: SslFactory.CertificateEntries.ensureCompatible.
func (s Settings) replaces(was, is []tls.Certificate) error {
	const names, alternatives = "ssl.allow.dn.changes", "ssl.allow.san.changes"
	if was == nil || is == nil {
		return nil
	}
	before, after := was[0].Leaf, is[0].Leaf
	if !strings.EqualFold(Name(before), Name(after)) && s.value(names) != "true" {
		return s.invalid(names, fmt.Sprintf("the new certificate is for %q, the previous one for %q", Name(after), Name(before)), "install a matching certificate, or set "+names+"=true and restart")
	}
	for _, name := range alternativesOf(before) {
		if !slices.Contains(alternativesOf(after), name) && s.value(alternatives) != "true" {
			return s.invalid(alternatives, "the new certificate does not cover "+name+", unlike the previous one", "install a matching certificate, or set "+alternatives+"=true and restart")
		}
	}
	return nil
}

// alternativesOf are the names and addresses by which clients find what they trust in a certificate.
func alternativesOf(c *x509.Certificate) []string {
	out := slices.Concat(c.DNSNames, c.EmailAddresses)
	for _, ip := range c.IPAddresses {
		out = append(out, ip.String())
	}
	for _, uri := range c.URIs {
		out = append(out, uri.String())
	}
	return out
}

func (s *Stores) find() (out files) {
	for i, name := range []string{"ssl.keystore.location", "ssl.truststore.location"} {
		if info, err := os.Stat(s.settings.value(name)); err == nil {
			out[i] = info
		}
	}
	return out
}

// keys are the usable entries of a key store.
type keys struct {
	all      []tls.Certificate // the preferred one first
	warnings []string
	partial  bool // as in reader
}

// read adds the trust store and the other settings to the keys.
func (s *Stores) read(own keys) (*read, error) {
	r := newReader(s.settings)
	authorities, err := r.truststore()
	if err != nil {
		return nil, err
	}
	// Records as large as they may be: who fetches gets megabytes, and a small first one would only cost.
	c := &tls.Config{DynamicRecordSizingDisabled: true, SessionTicketsDisabled: true, Certificates: own.all}
	if err := r.speak(c); err != nil {
		return nil, err
	}
	out := &read{server: c, own: own, revoked: r.revoked, warnings: slices.Concat(own.warnings, r.warnings)}
	for _, one := range own.all {
		if end := firstExpiry(one, authorities).NotAfter; out.expires.IsZero() || end.Before(out.expires) {
			out.expires = end
		}
	}
	if err := s.rejection(own.all, authorities); err != nil {
		out.warnings = append(out.warnings, err.Error())
	}
	out.client = c.Clone()
	out.client.RootCAs = authorities
	if err = s.settings.VerifyServers(out.client); err == nil && s.listens {
		err = s.settings.listen(out.server, authorities)
	}
	out.revoked.enforce(out.client)
	out.revoked.enforce(out.server)
	return out, err
}

// listen completes the configuration of a listener.
func (s Settings) listen(c *tls.Config, authorities *x509.CertPool) error {
	c.ClientCAs, c.ClientAuth = authorities, s.clientAuth()
	c.VerifyConnection = checkClient
	switch {
	case len(c.Certificates) == 0:
		return s.invalid("ssl.keystore.location", "a TLS listener needs a certificate and its key",
			"provide a file with both: JKS, PKCS12 or PEM (ssl.keystore.type=PEM)")
	case c.ClientAuth != tls.NoClientCert && authorities == nil:
		return s.invalid("ssl.client.auth", "no trust store is configured, so certificates from any public CA would be accepted", "add ssl.truststore.location")
	case len(c.Certificates) > 1:
		c.GetCertificate = pickCertificate(c.Certificates)
	}
	return s.checkSuites(c)
}

// Server is the configuration of a listener, for as long as that is open: each connection gets what was read last.
func (s *Stores) Server() *tls.Config {
	return &tls.Config{
		SessionTicketsDisabled: true,
		ClientAuth:             s.settings.clientAuth(), // for who wants to know: what counts for a connection is below
		GetConfigForClient:     func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.current.Load().server, nil },
	}
}

// Client is the configuration of the next connection to be made, for hostname.Bind. Not to be changed.
func (s *Stores) Client() *tls.Config { return s.current.Load().client }

// Warnings say what was left out of the settings and the stores in use. Not to be changed.
func (s *Stores) Warnings() []string { return s.current.Load().warnings }

// Stale reports that the files hold something else that could not be used.
func (s *Stores) Stale() bool { return s.stale.Load() }

// Expires is when the certificate or an intermediate CA of it does; zero if there is none.
func (s *Stores) Expires() time.Time { return s.current.Load().expires }
