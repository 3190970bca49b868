package shell

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cmd/internal/service/mskiam"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// tlsFlags say whether and how to speak TLS.
type tlsFlags struct {
	On, Insecure  bool
	CA, Cert, Key string

	settings map[string]string // of ssl., by Kafka's names: what has no flag
	byKafka  bool              // errors call all of it by these names, for nobody has set a flag
	warner   *tlsWarner        // nil: silence
}

// tlsWarner reports what is left out of TLS settings. It says each warning once, since connectors open many clients.
type tlsWarner struct {
	terminal Terminal
	said     sync.Map
}

func (w *tlsWarner) warn(warnings []string) {
	if w == nil {
		return
	}
	for _, text := range warnings {
		if _, again := w.said.LoadOrStore(text, true); !again {
			w.terminal.Say("warning: %s", text)
		}
	}
}

func (t *tlsFlags) Register(f *pflag.FlagSet) {
	f.BoolVar(&t.On, "tls", false, "use TLS")
	f.StringVar(&t.CA, "tls-ca", "", "trust the CA certificates in this `FILE`: PEM, PKCS12 or JKS (implies --tls)")
	f.StringVar(&t.Cert, "tls-cert", "", "client certificate `FILE`: PEM, PKCS12 or JKS (implies --tls)")
	f.StringVar(&t.Key, "tls-key", "", "private key of --tls-cert, if it has its own PEM `FILE`")
	f.BoolVar(&t.Insecure, "tls-skip-verify", false, "skip server certificate verification (insecure; implies --tls)")
}

// set keeps an ssl. setting that has no flag.
func (t *tlsFlags) set(name, value string) {
	if t.settings == nil {
		t.settings = map[string]string{}
	}
	t.settings[name] = value
}

func (t *tlsFlags) Wanted() bool {
	return t.On || t.Insecure || t.CA+t.settings["ssl.truststore.certificates"] != "" || t.Cert+t.settings["ssl.keystore.certificate.chain"] != ""
}

// verifies reports whether a server must prove its name to a CA that this machine has.
func (t *tlsFlags) verifies() bool {
	check, set := t.settings["ssl.endpoint.identification.algorithm"]
	return t.Wanted() && !t.Insecure && (!set || strings.EqualFold(check, "https")) &&
		t.settings["ssl.truststore.certificates"] == ""
}

// Dialer returns the function that opens a connection, TLS included.
func (t *tlsFlags) Dialer(timeout time.Duration) (func(ctx context.Context, network, addr string) (net.Conn, error), error) {
	cfg := admin.Config{TLS: t.source()}
	if cfg.TLS != nil {
		if _, err := cfg.TLS(); err != nil {
			return nil, err
		}
	}
	return cfg.Dialer(timeout), nil
}

// source reads the certificates and returns admin.Config.TLS.
func (t *tlsFlags) source() func() (*tls.Config, error) {
	if !t.Wanted() {
		return nil
	}
	current, err := t.Config()
	return func() (*tls.Config, error) {
		if err != nil {
			return nil, err
		}
		return current(), nil
	}
}

// Config has the configuration of each connection, with the certificates that are in their files then: a worker runs for longer than they are valid.
func (t *tlsFlags) Config() (func() *tls.Config, error) {
	settings, err := t.given()
	if err != nil {
		return nil, err
	}
	stores, err := ssl.Open(settings, false)
	var invalid *ssl.Invalid
	switch {
	case errors.As(err, &invalid):
		return nil, problem.Usage(invalid.Next, "%s: %s", invalid.Key, invalid.What)
	case err != nil:
		return nil, err
	}
	t.warner.warn(stores.Warnings())
	return func() *tls.Config {
		if renewed, _ := stores.Renew(false); renewed { // what cannot be used changes nothing
			t.warner.warn(stores.Warnings())
		}
		if !t.Insecure {
			return stores.Client()
		}
		c := stores.Client().Clone()
		c.InsecureSkipVerify, c.VerifyConnection = true, nil
		return c
	}, nil
}

// Current is Config for a client that does not reload its certificates.
func (t *tlsFlags) Current() (*tls.Config, error) {
	current, err := t.Config()
	if err != nil {
		return nil, err
	}
	return current(), nil
}

// given are the flags as the settings of Kafka's clients that they stand for, over those. Stores need no type here: what a file is shows.
func (t *tlsFlags) given() (ssl.Settings, error) {
	const check = "ssl.endpoint.identification.algorithm"
	all, names := maps.Clone(t.settings), map[string]string{"ssl.truststore.location": "--tls-ca", "ssl.keystore.location": "--tls-cert"}
	if all == nil {
		all = map[string]string{}
	}
	if t.byKafka {
		names = nil
	}
	if _, ok := all[check]; !ok {
		all[check] = "https"
	}
	all["ssl.truststore.location"] = t.CA
	switch {
	case t.Key == "" || t.Key == t.Cert:
		all["ssl.keystore.location"] = t.Cert
	default:
		for name, file := range map[string]string{"ssl.keystore.certificate.chain": t.Cert, "ssl.keystore.key": t.Key} {
			text, err := os.ReadFile(file)
			if err == nil {
				all[name], err = textfile.DecodeLegacy(file, text)
			}
			if err != nil {
				return nil, problem.Usage("--tls-cert FILE --tls-key FILE", "%v", err)
			}
		}
	}
	return func(name string) (key, value string) { return cmp.Or(names[name], name), all[name] }, nil
}

// SaslFlags say who the client is.
type SaslFlags struct {
	Name, User, Password, File string
	// ForConnectors says that connectors can choose the brokers: see mskiam.Confined.
	ForConnectors bool

	iam      iamSettings
	oauth    oauthSettings
	kerberos kerberosSettings
	token    bool
}

// UsesToken reports whether User is the ID of a delegation token.
func (s *SaslFlags) UsesToken() bool { return s.token }

// Wanted reports whether the client authenticates with SASL.
func (s *SaslFlags) Wanted() bool {
	return s.User != "" || s.bearer() || s.oauth.url != nil || s.gssapi() || s.usesIAM()
}

func (s *SaslFlags) bearer() bool { return strings.EqualFold(s.Name, "OAUTHBEARER") }

// gssapi reports whether the client uses Kerberos. As in Java, its settings alone select it.
func (s *SaslFlags) gssapi() bool {
	return strings.EqualFold(s.Name, "GSSAPI") || s.kerberos != kerberosSettings{} && s.User == "" && !s.bearer()
}

func (s *SaslFlags) Register(f *pflag.FlagSet) {
	f.StringVar(&s.User, "user", "", "authenticate as this user")
	f.StringVar(&s.Password, "password", "", "password of --user (default $TROUPE_PASSWORD, which other users cannot see)")
	f.StringVar(&s.File, "password-file", "", "read the password of --user from the first line of this `FILE`")
	f.StringVar(&s.Name, "sasl-mechanism", "SCRAM-SHA-256",
		"PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or AWS_MSK_IAM")
}

// Mechanism returns the SASL mechanism, or nil without SASL. On a terminal it prompts for a missing password.
func (a *App) Mechanism() (sasl.Mechanism, error) {
	if !a.SASL.bearer() && !a.SASL.gssapi() && !a.SASL.usesIAM() {
		if err := a.AskPassword(); err != nil {
			return nil, err
		}
	}
	a.SASL.oauth.warner = a.TLS.warner
	m, err := a.SASL.mechanism(a.Getenv)
	if m != nil && a.SASL.ForConnectors {
		m = mskiam.Confined{Mechanism: m, VerifiedTLS: a.TLS.verifies()}
	}
	return m, err
}

func (a *App) AskPassword() error {
	if a.SASL.User == "" || a.SASL.Password != "" || a.SASL.File != "" || a.Getenv("TROUPE_PASSWORD") != "" || a.Cmd != nil && a.Cmd.Flags().Changed("password") {
		return nil
	}
	in, ok := a.terminalInput()
	if !ok || a.Completing {
		return problem.Usage("--password-file FILE, or $TROUPE_PASSWORD",
			"no password for user %q, and no terminal for a prompt", a.SASL.User)
	}
	var err error
	a.SASL.Password, err = a.typed(in, "Password of "+a.SASL.User+": ")
	return err
}

// mechanism is how to authenticate; nil without SASL.
func (s *SaslFlags) mechanism(getenv func(string) string) (sasl.Mechanism, error) {
	switch {
	case s.usesIAM():
		return s.iamMechanism()
	case s.bearer() && s.User != "":
		return nil, problem.Usage("remove the user, or choose another SASL mechanism", "OAUTHBEARER takes no user")
	case s.gssapi() && s.User != "":
		return nil, problem.Usage("set sasl.kerberos.principal instead, or run kinit", "GSSAPI takes no user")
	case s.gssapi():
		return s.kerberos.mechanism(getenv)
	case s.bearer():
		return s.oauth.mechanism()
	case s.User == "" && s.oauth.url != nil:
		return nil, problem.Usage("set it, or remove "+TokenURLProperty, "tokens need sasl.mechanism=OAUTHBEARER")
	case s.User == "":
		return nil, nil
	}
	password, err := s.Secret(getenv)
	if err != nil {
		return nil, err
	}
	switch strings.ToUpper(s.Name) {
	case "PLAIN":
		return plain.Auth{User: s.User, Pass: password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return scram.Auth{User: s.User, Pass: password, IsToken: s.token}.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return scram.Auth{User: s.User, Pass: password, IsToken: s.token}.AsSha512Mechanism(), nil
	}
	return nil, problem.Usage("--sasl-mechanism PLAIN|SCRAM-SHA-256|SCRAM-SHA-512|OAUTHBEARER|GSSAPI|AWS_MSK_IAM",
		"no SASL mechanism %q", s.Name)
}

// Secret is the password of the user.
func (s *SaslFlags) Secret(getenv func(string) string) (string, error) {
	switch {
	case s.Password != "":
		return s.Password, nil
	case s.File != "":
		return PasswordFile(s.File)
	}
	return getenv("TROUPE_PASSWORD"), nil
}
