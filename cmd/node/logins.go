package node

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/oauth"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// authentication is what a listener wants of its clients; nil is nothing.
func (n *Node) authentication(l config.Listener) (*api.Authentication, error) {
	if !l.Authenticates() {
		return nil, nil
	}
	out := &api.Authentication{FailureDelay: n.settings.Duration("connection.failed.authentication.delay.ms")}
	passwords := false
	for _, name := range n.settings.SaslMechanisms(l.Name) {
		begin, err := n.mechanism(l.Name, name)
		if err != nil {
			return nil, err
		}
		out.Mechanisms = append(out.Mechanisms, api.Mechanism{Name: name, Begin: begin, SessionMax: n.settings.SessionMax(l.Name, name)})
		passwords = passwords || name != config.SaslOAuthBearer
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
		keys, err := n.signersAt(o)
		if err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url=%s: %w", o.KeysURL, err)
		}
		rules := &oauth.Rules{Keys: keys, Audience: o.Audience, Issuer: o.Issuer, Subject: o.Subject, Skew: o.Skew, Now: n.env.Clock.Now}
		return rules.Mechanism(), nil
	case protocol.ScramSHA512.String():
		return sasl.Scram(protocol.ScramSHA512, n.tokens()), nil
	}
	return sasl.Scram(protocol.ScramSHA256, n.tokens()), nil
}

// tokens are delegation tokens; nil without the secret that proves them.
func (n *Node) tokens() *sasl.Tokens {
	secret := n.settings.String("delegation.token.secret.key")
	if secret == "" {
		return nil
	}
	return &sasl.Tokens{Secret: protocol.Secret(secret), Now: n.env.Clock.Now, Turns: &n.passwords}
}

// signersAt are the keys that are found somewhere, fetched once for all listeners.
func (n *Node) signersAt(o config.OAuth) (*oauth.Keys, error) {
	if keys := n.signers[o.KeysURL]; keys != nil {
		return keys, nil
	}
	keys, err := oauth.OpenKeys(oauth.Source{URL: o.KeysURL, Refresh: o.Refresh, Backoff: o.Backoff, MaxPause: o.BackoffMax, Logger: n.log})
	if err != nil {
		return nil, err
	}
	if n.signers == nil {
		n.signers = map[string]*oauth.Keys{}
	}
	n.signers[o.KeysURL] = keys
	return keys, nil
}

// FirstUser makes a user with a password, unless somebody can log in already. It returns when the user can.
func (n *Node) FirstUser(ctx context.Context, name, password string) error {
	if len(n.images.Load().ScramUsers()) > 0 {
		return nil
	}
	salt := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, n.env.Rand.Uint64()), n.env.Rand.Uint64())
	c, err := sasl.NewCredential(protocol.ScramSHA256, name, password, salt)
	if err != nil {
		return err
	}
	change := protocol.ScramChange{User: name, Mechanism: c.Mechanism, Iterations: c.Iterations, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey}
	reply, err := n.system.AskWait(ctx, n.commands, &protocol.AlterScramCredentials{Changes: []protocol.ScramChange{change}})
	if err != nil {
		return err
	}
	if made, ok := reply.(*protocol.ScramCredentialsAltered); !ok || len(made.Users) != 1 || made.Users[0].Failed() {
		return fmt.Errorf("the controller responded with %+v", reply)
	}
	return nil
}
