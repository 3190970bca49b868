package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/cluster/acl"
)

// StandardAuthorizer is the authorizer.class.name that holds clients to the ACLs.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// rights reads what clients are held to; nil without an authorizer. Who may do everything, or that not everybody may, is then said for nothing, and
// refused: its owner counts on it.
func (b *Broker) rights() error {
	const authorizer, supers, open = "authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found"
	users := b.String(supers)
	if b.String(authorizer) == "" {
		for key, count := range map[string]bool{supers: users != "", open: !b.Bool(open)} {
			if _, set := Find(b.values.Static, key); set && count {
				return unhonoured(key, fmt.Sprintf("%s cannot be enforced without an authorizer: anyone who reaches a listener has full access; add %s=%s, or remove the setting", key, authorizer, StandardAuthorizer))
			}
		}
		return nil
	}
	b.Rights = &acl.Policy{SuperUsers: map[string]bool{}, Open: b.Bool(open)}
	names, err := parsePrincipals(users)
	for _, name := range names {
		b.Rights.SuperUsers[name] = true
	}
	return err // checked before, like any other
}

// Protects reports whether listeners at which nobody says who he is serve this machine alone: protected.mode, unless ACLs say what he may do.
func (b *Broker) Protects() bool { return b.Bool("protected.mode") && !b.HoldsStrangers() }

// HoldsStrangers reports whether who does not say who he is may do only what a rule allows him.
func (b *Broker) HoldsStrangers() bool {
	return b.Rights != nil && !b.Rights.Open && !b.Rights.SuperUsers[acl.Anonymous]
}

var errPrincipal = errors.New("must be principals like User:admin, separated by semicolons")

// parsePrincipals reads a list of type:name.
func parsePrincipals(text string) (out []string, err error) {
	for name := range strings.SplitSeq(text, ";") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		if kind, of, ok := strings.Cut(name, ":"); !ok || kind == "" || of == "" {
			return nil, errPrincipal
		}
		out = append(out, name)
	}
	return out, nil
}
