package accessdiff

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

func pick[T any](t *rapid.T, from ...T) T { return rapid.SampledFrom(from).Draw(t, "choice") }

func anyACL(t *rapid.T) protocol.ACL {
	if pick(t, false, false, false, true) {
		return acl.Membership("r", pick(t, "User:a", "User:b", "Group:g"))
	}
	a := protocol.ACL{Resource: protocol.ACLGroup, Name: pick(t, "*", "x", "xy"), Pattern: protocol.ACLLiteral,
		Principal: pick(t, "User:*", "User:a", "Group:g", "Role:r"), Operation: protocol.ACLRead,
		Host:       pick(t, "*", "*", "10.0.0.0", "10.0.0.0/24", "10.0.0.0/8"),
		Permission: pick(t, protocol.ACLAllow, protocol.ACLDeny)}
	if a.Name != "*" {
		a.Pattern = pick(t, protocol.ACLLiteral, protocol.ACLPrefixed)
	}
	return a
}

func TestExamplesFindWhatAnExhaustiveSearchFinds(t *testing.T) {
	var clients []acl.Client
	for _, user := range []string{"User:a", "User:b", "User:c"} {
		for _, host := range []string{"10.0.0.0", "10.0.0.9", "10.9.0.0", "192.0.2.1"} {
			by := acl.ClientAt(user, host)
			clients = append(clients, by)
			by.Groups = acl.NewGroups([]string{"g"})
			clients = append(clients, by)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		common := rapid.SliceOfN(rapid.Custom(anyACL), 0, 6).Draw(t, "common")
		side := func() Authorizer {
			return Authorizer{append(slices.Clone(common), anyACL(t)), acl.Policy{Open: pick(t, false, false, true),
				SuperUsers: pick(t, nil, nil, nil, map[string]bool{"User:b": true}, map[string]bool{"Role:r": true})}}
		}
		before, after := side(), side()
		found := map[bool]bool{}
		for d := range Compare(before, after, Examples(nil, before.ACLs, after.ACLs)) {
			if d.Action.Resource == protocol.ACLGroup && d.Action.Operation == protocol.ACLRead {
				found[d.After.Allowed] = true
			}
		}
		was, is := before.Rules(), after.Rules()
		for _, name := range []string{"x", "xy", "xyz", "xz", "z"} {
			want := acl.Action{Operation: protocol.ACLRead, Resource: protocol.ACLGroup, Name: name}
			for _, by := range clients {
				allowed := after.Policy.Decide(is, by, want).Allowed
				if before.Policy.Decide(was, by, want).Allowed != allowed && !found[allowed] {
					t.Fatalf("missed %v on %s between %v and %v", by, name, before, after)
				}
			}
		}
	})
}
