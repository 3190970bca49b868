package kerberos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/oiweiwei/gokrb5.fork/v9/iana/nametype"
	"github.com/oiweiwei/gokrb5.fork/v9/types"
)

// principal is a Kerberos name: its components, as in kafka/host, and its realm.
type principal struct {
	parts []string
	realm string
}

// parsePrincipal reads NAME[/INSTANCE][@REALM].
func parsePrincipal(text, defaultRealm string) (principal, error) {
	name, realm, qualified := strings.Cut(text, "@")
	if !qualified {
		realm = defaultRealm
	}
	p := principal{strings.Split(name, "/"), realm}
	if realm == "" {
		return p, fmt.Errorf("principal %q has no realm: add @REALM, or set default_realm in krb5.conf", text)
	}
	if err := p.check(); err != nil {
		return p, fmt.Errorf("principal %q: %w", text, err)
	}
	return p, nil
}

// check refuses a name that Kafka cannot parse, or whose text would be ambiguous.
func (p principal) check() error {
	special := func(r rune) bool { return r == '/' || r == '@' || r == '\\' || unicode.IsControl(r) }
	for _, part := range append([]string{p.realm}, p.parts...) {
		if part == "" || len(part) > nameMax || !utf8.ValidString(part) || strings.ContainsFunc(part, special) {
			return errors.New(`a part of the name is empty, too long, or contains /, @, \ or a control character`)
		}
	}
	if len(p.parts) == 0 || len(p.parts) > 2 {
		return errors.New("the name must have one or two components")
	}
	return nil
}

func (p principal) String() string { return strings.Join(p.parts, "/") + "@" + p.realm }

func (p principal) equal(q principal) bool {
	return p.realm == q.realm && slices.Equal(p.parts, q.parts)
}

func (p principal) name() types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: p.parts}
}

// ticketService returns the principal in realm from that issues tickets for realm to.
func ticketService(from, to string) principal { return principal{[]string{"krbtgt", to}, from} }
