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
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/oauth"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// authentication is what a listener wants of its clients; nil is nothing.
func (n *Node) authentication(l config.Listener) (*api.Authentication, error) {
	if !l.Authenticates() {
		return nil, nil
	}
	out := &api.Authentication{FailureDelay: n.settings.Duration("connection.failed.authentication.delay.ms")}
	passwords := false
	names := n.settings.SaslMechanisms(l.Name)
	login, _ := n.settings.Kerberos(l.Name) // checked if it is required
	if login.Options != nil && !slices.Contains(names, config.SaslGSSAPI) {
		n.log.Warn("the Krb5LoginModule is unused: sasl.enabled.mechanisms does not list GSSAPI", "listener", l.Name)
	}
	for _, name := range names {
		begin, err := n.mechanism(l.Name, name)
		if errors.Is(err, kerberos.ErrListener) && !login.Required {
			n.log.Warn("GSSAPI is not offered, because the Krb5LoginModule is unusable: correct or remove it",
				"listener", l.Name, "error", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		out.Mechanisms = append(out.Mechanisms, api.Mechanism{Name: name, Begin: begin, SessionMax: n.settings.SessionMax(l.Name, name)})
		passwords = passwords || name != config.SaslOAuthBearer && name != config.SaslGSSAPI
	}
	if set, _ := n.settings.PlainPasswords(l.Name); passwords && !n.config.ExpectsUser && len(set)+len(n.images.Load().ScramUsers()) == 0 {
		n.log.Warn("no users exist for password authentication: create the first one over a PLAINTEXT listener with troupe user create", slog.String("listener", l.Name))
	}
	return out, nil
}

// mechanism is one that a listener offers.
func (n *Node) mechanism(listener, name string) (sasl.Mechanism, error) {
	switch name {
	case config.SaslPlain:
		passwords, err := n.settings.PlainPasswords(listener)
		return sasl.Plain(passwords, &n.passwords), err
	case config.SaslOAuthBearer:
		o := n.settings.OAuth(listener)
		keys, err := n.signersAt(listener, o)
		if err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url of listener %s: %w", listener, err)
		}
		rules := &oauth.Rules{Keys: keys, Audience: o.Audience, Issuer: o.Issuer, Subject: o.Subject, Skew: o.Skew, Now: n.env.Clock.Now}
		rules.ScopeClaim, rules.GroupsClaim, rules.GroupsDelimiter = o.ScopeClaim, o.GroupsClaim, o.GroupsDelimiter
		rules.IrregularScope = sync.OnceFunc(func() {
			n.log.Info("accepting a token with an empty or repeated scope, which Apache Kafka refuses",
				"listener", listener, "claim", o.ScopeClaim)
		})
		rules.GroupsClaimMissing = sync.OnceFunc(func() {
			n.log.Warn("a token lacks the groups claim, so no ACL of a group applies to its client; if that is "+
				"unexpected, check sasl.oauthbearer.groups.claim.name", "listener", listener, "claim", o.GroupsClaim)
		})
		return rules.Mechanism(), nil
	case config.SaslGSSAPI:
		return n.kerberos(listener)
	case protocol.ScramSHA512.String():
		return sasl.Scram(protocol.ScramSHA512, n.tokens()), nil
	}
	return sasl.Scram(protocol.ScramSHA256, n.tokens()), nil
}

func (n *Node) kerberos(listener string) (sasl.Mechanism, error) {
	settings, err := n.settings.Kerberos(listener)
	if err != nil {
		return nil, err
	}
	server, err := kerberos.NewServer(settings, kerberos.Host{
		Getenv: os.Getenv, Now: n.env.Clock.Now, Log: n.log.With("listener", listener), Replays: &n.replays,
	})
	if err != nil {
		return nil, fmt.Errorf("%w: GSSAPI on listener %s: %w", kerberos.ErrListener, listener, err)
	}
	n.keytabs.Store(listener, server)
	return server.Mechanism(), nil
}

// keytabProblems returns the errors of the listeners that cannot use their keytabs, by listener.
func (n *Node) keytabProblems() map[string]error {
	out := map[string]error{}
	for listener, server := range n.keytabs.Range {
		if err := server.(*kerberos.Server).Check(); err != nil {
			out[listener.(string)] = fmt.Errorf("listener %s refuses every Kerberos ticket: %w", listener, err)
		}
	}
	return out
}

func (n *Node) checkKeytabs() error {
	return errors.Join(slices.Collect(maps.Values(n.keytabProblems()))...)
}

// brokenLogins names no file or URL, because any principal may read it.
func (n *Node) brokenLogins() (out []string) {
	for listener := range n.keytabProblems() {
		out = append(out, "listener "+listener+" refuses every Kerberos ticket: it cannot use its keytab")
	}
	for _, keys := range n.signingKeys() {
		if keys.Usable == 0 {
			out = append(out, "listener "+keys.Listener+" refuses every OAuth token: it has no signing keys (JWKS)")
		}
	}
	return append(out, n.certificates.expired(time.Now())...)
}

// ignoredGroups names the OAuth listeners without a groups claim, if a DENY rule depends on a group.
func (n *Node) ignoredGroups() (out []string) {
	for _, l := range n.settings.Listeners {
		if l.Authenticates() && slices.Contains(n.settings.SaslMechanisms(l.Name), config.SaslOAuthBearer) &&
			n.settings.OAuth(l.Name).GroupsClaim == "" {
			out = append(out, l.Name)
		}
	}
	if len(out) == 0 || !n.images.Load().ACLs().DeniesGroups() {
		return nil
	}
	return out
}

// tokens are delegation tokens; nil without the secret that proves them.
func (n *Node) tokens() *sasl.Tokens {
	secret := n.settings.String("delegation.token.secret.key")
	if secret == "" {
		return nil
	}
	return &sasl.Tokens{Secret: protocol.Secret(secret), Now: n.env.Clock.Now, Turns: &n.passwords}
}

// signersAt returns a listener's signing keys. Listeners with the same URL and JAAS options share them.
func (n *Node) signersAt(listener string, o config.OAuth) (keys *oauth.Keys, err error) {
	var options map[string]string
	if strings.HasPrefix(strings.ToLower(o.KeysURL), "https:") {
		if options, err = n.settings.OAuthOptions(listener); err != nil {
			return nil, err
		}
	}
	if o.KeysInCleartext() {
		n.log.Warn("token signing keys are fetched without TLS: an attacker on the network can forge tokens",
			slog.String("listener", listener), slog.String("next",
				"use https:// in sasl.oauthbearer.jwks.endpoint.url"))
	}
	source := fmt.Sprintf("%s %q %v %v %v", o.KeysURL, options, o.Refresh, o.Backoff, o.BackoffMax)
	for _, other := range n.signers {
		if other.source == source {
			n.signers = append(n.signers, listenerKeys{other.Keys, listener, source})
			return other.Keys, nil
		}
	}
	transport, err := ssl.JaasTransport(options)
	if err != nil {
		return nil, err
	}
	for _, text := range ssl.TransportWarnings(transport) {
		n.log.Warn(text, slog.String("listener", listener))
	}
	keys, err = oauth.OpenKeys(oauth.Source{
		URL: o.KeysURL, Refresh: o.Refresh, Backoff: o.Backoff, MaxPause: o.BackoffMax,
		Logger: n.log, Transport: transport,
	})
	if err != nil {
		return nil, err
	}
	n.signers = append(n.signers, listenerKeys{keys, listener, source})
	return keys, nil
}

// listenerKeys are the token signing keys of a listener.
type listenerKeys struct {
	*oauth.Keys
	listener, source string
}

// servedSigners is n.signers for other goroutines. The list is complete once the node serves.
func (n *Node) servedSigners() []listenerKeys {
	if !n.serving.Load() {
		return nil
	}
	return n.signers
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
