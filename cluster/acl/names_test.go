package acl

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// CVE-2026-128424: a rule came to be about more than it named. No character means anything in a name, but for a star that is all of a literal one.
func TestNamesHaveNoSeparators(t *testing.T) {
	var names []string
	for _, c := range []string{"*", ".", ".*", `\`, `\.`, ":", ",", ";", "/", "|", "?", "[a]", "%", "=", "+", " ", "\t", "\n", "\x00", "\x02", "\xff", "é"} {
		names = append(names, "a"+c, c+"a", "a"+c+"a", "a"+c+c)
	}
	names = append(names, "a", "aa", "aaa")
	for _, pattern := range []protocol.ACLPattern{protocol.ACLLiteral, protocol.ACLPrefixed} {
		for _, named := range names {
			rules := NewRules()
			rules.Add(protocol.ACL{Resource: protocol.ACLGroup, Name: named, Pattern: pattern, Principal: "User:" + named, Host: "*", Operation: protocol.ACLRead, Permission: protocol.ACLAllow})
			for _, other := range names {
				may := func(user, group string) bool {
					return new(Policy).Decide(rules, Client{Principal: "User:" + user}, Action{Operation: protocol.ACLRead, Resource: protocol.ACLGroup, Name: group}).Allowed
				}
				about := other == named || pattern == protocol.ACLPrefixed && len(other) > len(named) && other[:len(named)] == named
				if may(named, other) != about || may(other, named) != (other == named) {
					t.Errorf("a rule about %q (%v) and the name %q: as a group %v, as a user %v", named, pattern, other, may(named, other), may(other, named))
				}
			}
		}
	}
}
