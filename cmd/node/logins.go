package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/kerberos"
	"github.com/troupe-broker/troupe/cmd/node/internal/optional"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/oauth"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// authenticator builds the SASL mechanisms of a node's listeners, and keeps what they share. The zero value has none.
type authenticator struct {
	*optional.Host
	log         *slog.Logger
	expectsUser bool        // Config.ExpectsUser
	serving     func() bool // the Kafka listeners are open

	passwords sync.Mutex // one is salted at a time
	replays   kerberos.Replays
	keytabs   sync.Map       // *kerberos.Server by listener name
	signers   []listenerKeys // of tokens
}

// authentication is what a listener wants of its clients; nil is nothing.
func (a *authenticator) authentication(l config.Listener) (*api.Authentication, error) {
	if !l.Authenticates() {
		return nil, nil
	}
	out := &api.Authentication{FailureDelay: a.Settings.Duration("connection.failed.authentication.delay.ms")}
	passwords := false
	names := a.Settings.SaslMechanisms(l.Name)
	login, _ := a.Settings.Kerberos(l.Name) // checked if it is required
	if login.Options != nil && !slices.Contains(names, config.SaslGSSAPI) {
		a.log.Warn("the Krb5LoginModule is unused: sasl.enabled.mechanisms does not list GSSAPI", "listener", l.Name)
	}
	for _, name := range names {
		begin, err := a.mechanism(l.Name, name)
		if errors.Is(err, kerberos.ErrListener) && !login.Required {
			a.log.Warn("GSSAPI is not offered, because the Krb5LoginModule is unusable: correct or remove it",
				"listener", l.Name, "error", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		out.Mechanisms = append(out.Mechanisms,
			api.Mechanism{Name: name, Begin: begin, SessionMax: a.Settings.SessionMax(l.Name, name)})
		passwords = passwords || name != config.SaslOAuthBearer && name != config.SaslGSSAPI
	}
	set, _ := a.Settings.PlainPasswords(l.Name)
	if passwords && !a.expectsUser && len(set)+len(a.Images.Load().ScramUsers()) == 0 {
		a.log.Warn("no users exist for password authentication: create the first one over a PLAINTEXT listener "+
			"with troupe user create", slog.String("listener", l.Name))
	}
	return out, nil
}

// mechanism is one that a listener offers.
func (a *authenticator) mechanism(listener, name string) (sasl.Mechanism, error) {
	switch name {
	case config.SaslPlain:
		passwords, err := a.Settings.PlainPasswords(listener)
		return sasl.Plain(passwords, &a.passwords), err
	case config.SaslOAuthBearer:
		o := a.Settings.OAuth(listener)
		keys, err := a.signersAt(listener, o)
		if err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url of listener %s: %w", listener, err)
		}
		rules := &oauth.Rules{Keys: keys, Audience: o.Audience, Issuer: o.Issuer, Subject: o.Subject, Skew: o.Skew,
			Now: a.Env.Clock.Now}
		rules.ScopeClaim, rules.GroupsClaim, rules.GroupsDelimiter = o.ScopeClaim, o.GroupsClaim, o.GroupsDelimiter
		rules.IrregularScope = sync.OnceFunc(func() {
			a.log.Info("accepting a token with an empty or repeated scope, which Apache Kafka refuses",
				"listener", listener, "claim", o.ScopeClaim)
		})
		rules.GroupsClaimMissing = sync.OnceFunc(func() {
			a.log.Warn("a token lacks the groups claim, so no ACL of a group applies to its client; if that is "+
				"unexpected, check sasl.oauthbearer.groups.claim.name", "listener", listener, "claim", o.GroupsClaim)
		})
		return rules.Mechanism(), nil
	case config.SaslGSSAPI:
		return a.kerberos(listener)
	case protocol.ScramSHA512.String():
		return sasl.Scram(protocol.ScramSHA512, a.tokens()), nil
	}
	return sasl.Scram(protocol.ScramSHA256, a.tokens()), nil
}

func (a *authenticator) kerberos(listener string) (sasl.Mechanism, error) {
	settings, err := a.Settings.Kerberos(listener)
	if err != nil {
		return nil, err
	}
	server, err := kerberos.NewServer(settings, kerberos.Host{
		Getenv: os.Getenv, Now: a.Env.Clock.Now, Log: a.log.With("listener", listener), Replays: &a.replays,
	})
	if err != nil {
		return nil, fmt.Errorf("%w: GSSAPI on listener %s: %w", kerberos.ErrListener, listener, err)
	}
	a.keytabs.Store(listener, server)
	return server.Mechanism(), nil
}

// keytabProblems returns the errors of the listeners that cannot use their keytabs, by listener.
func (a *authenticator) keytabProblems() map[string]error {
	out := map[string]error{}
	for listener, server := range a.keytabs.Range {
		if err := server.(*kerberos.Server).Check(); err != nil {
			out[listener.(string)] = fmt.Errorf("listener %s refuses every Kerberos ticket: %w", listener, err)
		}
	}
	return out
}

func (a *authenticator) checkKeytabs() error {
	return errors.Join(slices.Collect(maps.Values(a.keytabProblems()))...)
}

// brokenLogins names no file or URL, because any principal may read it.
func (n *Node) brokenLogins() (out []string) {
	for listener := range n.logins.keytabProblems() {
		out = append(out, "listener "+listener+" refuses every Kerberos ticket: it cannot use its keytab")
	}
	for _, keys := range n.logins.signingKeys() {
		if keys.Usable == 0 {
			out = append(out, "listener "+keys.Listener+" refuses every OAuth token: it has no signing keys (JWKS)")
		}
	}
	return append(out, n.certificates.expired(time.Now())...)
}

// ignoredGroups names the OAuth listeners without a groups claim, if a DENY rule depends on a group.
func (a *authenticator) ignoredGroups() (out []string) {
	for _, l := range a.Settings.Listeners {
		if l.Authenticates() && slices.Contains(a.Settings.SaslMechanisms(l.Name), config.SaslOAuthBearer) &&
			a.Settings.OAuth(l.Name).GroupsClaim == "" {
			out = append(out, l.Name)
		}
	}
	if len(out) == 0 || !a.Images.Load().ACLs().DeniesGroups() {
		return nil
	}
	return out
}

// tokens are delegation tokens; nil without the secret that proves them.
func (a *authenticator) tokens() *sasl.Tokens {
	secret := a.Settings.String("delegation.token.secret.key")
	if secret == "" {
		return nil
	}
	return &sasl.Tokens{Secret: protocol.Secret(secret), Now: a.Env.Clock.Now, Turns: &a.passwords}
}

// signersAt returns a listener's signing keys. Listeners with the same URL and JAAS options share them.
func (a *authenticator) signersAt(listener string, o config.OAuth) (keys *oauth.Keys, err error) {
	var options map[string]string
	if strings.HasPrefix(strings.ToLower(o.KeysURL), "https:") {
		if options, err = a.Settings.OAuthOptions(listener); err != nil {
			return nil, err
		}
	}
	if o.KeysInCleartext() {
		a.log.Warn("token signing keys are fetched without TLS: an attacker on the network can forge tokens",
			slog.String("listener", listener), slog.String("next",
				"use https:// in sasl.oauthbearer.jwks.endpoint.url"))
	}
	source := fmt.Sprintf("%s %q %v %v %v", o.KeysURL, options, o.Refresh, o.Backoff, o.BackoffMax)
	for _, other := range a.signers {
		if other.source == source {
			a.signers = append(a.signers, listenerKeys{other.Keys, listener, source})
			return other.Keys, nil
		}
	}
	transport, err := ssl.JaasTransport(options)
	if err != nil {
		return nil, err
	}
	for _, text := range ssl.TransportWarnings(transport) {
		a.log.Warn(text, slog.String("listener", listener))
	}
	keys, err = oauth.OpenKeys(oauth.Source{
		URL: o.KeysURL, Refresh: o.Refresh, Backoff: o.Backoff, MaxPause: o.BackoffMax,
		Logger: a.log, Transport: transport,
	})
	if err != nil {
		return nil, err
	}
	a.signers = append(a.signers, listenerKeys{keys, listener, source})
	return keys, nil
}

// listenerKeys are the token signing keys of a listener.
type listenerKeys struct {
	*oauth.Keys
	listener, source string
}

// servedSigners is a.signers for other goroutines. The list is complete once the node serves.
func (a *authenticator) servedSigners() []listenerKeys {
	if a.serving == nil || !a.serving() {
		return nil
	}
	return a.signers
}

// FirstUser makes a user with a password, unless somebody can log in already. It returns when the user can.
func (n *Node) FirstUser(ctx context.Context, name, password string) error {
	if len(n.images.Load().ScramUsers()) > 0 {
		return nil
	}
	return n.setPasswords(ctx, protocol.ScramSHA256, map[string]string{name: password})
}

// FirstUsers is like FirstUser for several users, by name, and for both SCRAM mechanisms.
func (n *Node) FirstUsers(ctx context.Context, passwords map[string]string) error {
	if len(n.images.Load().ScramUsers()) > 0 {
		return nil
	}
	if err := n.setPasswords(ctx, protocol.ScramSHA256, passwords); err != nil {
		return err
	}
	return n.setPasswords(ctx, protocol.ScramSHA512, passwords)
}

// AcceptsPassword reports whether it is a user's password for SCRAM-SHA-256.
func (n *Node) AcceptsPassword(name, password string) bool {
	has, ok := n.images.Load().Scram(protocol.ScramSHA256, name)
	return ok && sasl.Matches(has, password)
}

// SetPassword sets a user's password for SCRAM-SHA-256.
func (n *Node) SetPassword(ctx context.Context, name, password string) error {
	return n.setPasswords(ctx, protocol.ScramSHA256, map[string]string{name: password})
}

func (n *Node) setPasswords(ctx context.Context, m protocol.ScramMechanism, passwords map[string]string) error {
	var request protocol.AlterScramCredentials
	for _, name := range slices.Sorted(maps.Keys(passwords)) {
		salt := binary.BigEndian.AppendUint64(nil, n.env.Rand.Uint64())
		c, err := sasl.NewCredential(m, name, passwords[name], binary.BigEndian.AppendUint64(salt, n.env.Rand.Uint64()))
		if err != nil {
			return err
		}
		request.Changes = append(request.Changes, protocol.ScramChange{User: name, Mechanism: m,
			Iterations: c.Iterations, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey})
	}
	reply, err := n.system.AskWait(ctx, n.commands, &request)
	if err != nil {
		return err
	}
	made, ok := reply.(*protocol.ScramCredentialsAltered)
	for i := range len(passwords) {
		if !ok || i >= len(made.Users) || made.Users[i].Failed() {
			return fmt.Errorf("the controller responded with %+v", reply)
		}
	}
	return nil
}
