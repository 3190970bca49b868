package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oiweiwei/gokrb5.fork/v9/iana/flags"
	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/types"

	"github.com/troupe-broker/troupe/cluster/config"
)

const inActiveDirectory = " (in Active Directory: msDS-SupportedEncryptionTypes)"

const enableAES = "enable an AES type in the KDC that the broker's permitted_enctypes includes" + inActiveDirectory

// ErrListener marks the failure of a listener to offer GSSAPI.
var ErrListener = errors.New("cannot use Kerberos")

// Host is what the listeners of one broker share.
type Host struct {
	Getenv  func(string) string
	Now     func() time.Time
	Log     *slog.Logger
	Replays *Replays
}

// Server accepts the tickets of one listener's clients.
type Server struct {
	Host
	site       *site
	rules      *rules
	keytab     string
	serves     func(principal) bool
	name       string      // describes the principals that it serves
	unreadable atomic.Bool // the keytab's failure has been logged
}

// NewServer checks a listener's settings, the Kerberos configuration and the keytab.
func NewServer(settings config.Kerberos, host Host) (*Server, error) {
	login, err := ParseLogin(settings.Options)
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	service := cmp.Or(login.Service, settings.Service)
	switch {
	case !login.UseKeytab || login.Principal == "":
		return nil, errors.New(`sasl.jaas.config: a broker needs useKeyTab=true, keyTab="FILE" and principal="NAME"`)
	case settings.Service != "" && settings.Service != service:
		return nil, errors.New("serviceName in sasl.jaas.config differs from sasl.kerberos.service.name: remove one")
	case login.Principal == "*" && service == "":
		return nil, errors.New(`principal="*" needs sasl.kerberos.service.name`)
	}
	s := &Server{Host: host}
	s.site, err = loadSite(host.Getenv)
	if err != nil {
		return nil, err
	}
	s.keytab, s.name = keytabPath(login, s.site, host.Getenv), service+"/*"
	s.serves = func(p principal) bool { return len(p.parts) > 0 && strings.EqualFold(p.parts[0], service) }
	if login.Principal != "*" {
		own, err := parsePrincipal(login.Principal, s.site.realm)
		if err != nil {
			return nil, fmt.Errorf("sasl.jaas.config: %w", err)
		}
		if service != "" && !s.serves(own) {
			host.Log.Warn("sasl.kerberos.service.name differs from the broker's principal; clients must use the latter",
				"service", service, "principal", own.String())
		}
		s.name, s.serves = own.String(), own.equal
	}
	usable, err := s.keys()
	if err != nil {
		return nil, err
	}
	s.rules, err = parseRules(settings.Rules, cmp.Or(s.site.realm, usable[0].Principal.Realm))
	if err != nil {
		return nil, fmt.Errorf("sasl.kerberos.principal.to.local.rules: %w", err)
	}
	return s, nil
}

// Check returns why no client can authenticate now. It reads the keytab.
func (s *Server) Check() error {
	_, err := s.keys()
	return err
}

func (s *Server) keys() (keys, error) {
	all, err := readKeytab(s.keytab)
	if err != nil {
		return nil, err
	}
	if all, err = all.usable(s.serves, s.name, s.site.permitted); err != nil {
		return nil, fmt.Errorf("%s: %w", s.keytab, err)
	}
	return all, nil
}

// decrypt opens a ticket. Like Java it tries other key versions too, because Active Directory's keytabs often have a
// wrong number. The ticket's service name only explains a failure: it is not authenticated, and all names of an
// Active Directory account share its key.
func (s *Server) decrypt(ticket *messages.Ticket) error {
	if !slices.Contains(s.site.permitted, ticket.EncPart.EType) {
		return fmt.Errorf("the ticket uses %s, which is not permitted: "+enableAES,
			typeName(ticket.EncPart.EType))
	}
	usable, err := s.keys()
	if logged := s.unreadable.Swap(err != nil); err != nil {
		if !logged {
			s.Log.Error("Kerberos clients cannot authenticate", "error", err)
		}
		return errors.New("the broker cannot use its keytab: see its log")
	}
	for _, e := range usable {
		if e.Key.KeyType == ticket.EncPart.EType && ticket.Decrypt(e.Key) == nil {
			return nil
		}
	}
	service := principal{ticket.SName.NameString, ticket.Realm}
	if !s.serves(service) {
		return fmt.Errorf("the ticket is for another service than %s: check the client's sasl.kerberos.service.name, "+
			"and the host name in its bootstrap.servers and in advertised.listeners", s.name)
	}
	return fmt.Errorf("no key in the broker's keytab decrypts the ticket (key version %d, %s): "+
		"get a new ticket, or update the keytab", ticket.EncPart.KVNO, typeName(ticket.EncPart.EType))
}

// verify checks an AP-REQ, and decrypts it in place. It returns the client as soon as the ticket proves its name.
func (s *Server) verify(request *messages.APReq) (client principal, err error) {
	if err := s.decrypt(&request.Ticket); err != nil {
		return client, err
	}
	ticket, proof := &request.Ticket.DecryptedEncPart, &request.Authenticator
	client = principal{ticket.CName.NameString, ticket.CRealm}
	if err := client.check(); err != nil {
		return principal{}, fmt.Errorf("the client's principal is not supported: %w", err)
	}
	if request.DecryptAuthenticator(ticket.Key) != nil ||
		!client.equal(principal{proof.CName.NameString, proof.CRealm}) {
		return client, errors.New("the authenticator does not belong to the ticket")
	}
	now, skew := s.Now(), s.site.skew
	switch key := sessionKey(request); {
	case !slices.Contains(among(aes, s.site.permitted), key.KeyType):
		return client, fmt.Errorf("the session key uses %s, which is not permitted: "+enableAES, typeName(key.KeyType))
	case proof.Cksum.CksumType != checksumType || len(proof.Cksum.Checksum) < checksumSize:
		return client, errors.New("the authenticator has no GSS-API checksum")
	case now.Sub(ticket.EndTime) > skew:
		return client, errors.New("the ticket has expired: get a new one, and check the clocks")
	case now.Sub(proof.CTime).Abs() > skew:
		return client, fmt.Errorf("clock skew too great: the client's clock differs from the broker's by %v, and "+
			"krb5.conf allows %v", now.Sub(proof.CTime).Abs().Round(time.Second), skew)
	case ticket.StartTime.Sub(now) > skew || types.IsFlagSet(&ticket.Flags, flags.Invalid):
		return client, errors.New("the ticket is not valid yet: check the clocks")
	}
	return client, s.Replays.add(client.String(), request.EncryptedAuthenticator.Cipher, now, proof.CTime.Add(skew))
}

// sessionKey returns the key that the client has chosen for its messages.
func sessionKey(request *messages.APReq) types.EncryptionKey {
	if key := request.Authenticator.SubKey; len(key.KeyValue) > 0 {
		return key
	}
	return request.Ticket.DecryptedEncPart.Key
}
