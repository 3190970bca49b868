package acl

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// flatten returns the ACLs with every group and role of the client replaced by the client's own principal.
func (f facts) flatten(by Client) (out facts) {
	mine := []string{by.Principal, everybody}
	for _, group := range by.Groups.Names() {
		mine = append(mine, "Group:"+group, "Group:*")
	}
	for _, a := range f {
		member := a.Resource == protocol.ACLUser && a.Host == "*" && a.Permission == protocol.ACLAllow &&
			a.Pattern == protocol.ACLLiteral && a.Operation == protocol.ACLAll
		if member && slices.Contains(mine, a.Principal) && !strings.HasPrefix(a.Principal, "Role:") {
			mine = append(mine, a.Name, "Role:*")
		}
	}
	for _, a := range f {
		if slices.Contains(mine, a.Principal) {
			a.Principal = by.Principal
		}
		out = append(out, a)
	}
	return out
}

func TestGroupsAndRolesDecideLikeTheirMembers(t *testing.T) {
	principals := []string{"User:x", "User:y", "User:*", "Group:x", "Group:g", "Group:*", "Role:r", "Role:x", "Role:*"}
	for seed := range uint64(300) {
		r, rules := rand.New(rand.NewPCG(seed, 0)), NewRules()
		for range 30 {
			a := anyRule(r)
			a.Principal = draw(r, principals...)
			if r.IntN(3) == 0 {
				a = Membership(draw(r, "r", "x"), a.Principal)
				switch r.IntN(8) { // what an earlier release may have stored
				case 0:
					a.Permission = protocol.ACLDeny
				case 1:
					a.Pattern = protocol.ACLPrefixed
				case 2:
					a.Host = "10.0.0.1"
				}
			}
			if !rules.Add(a) {
				rules.Remove(a)
			}
			by := Client{
				Principal: draw(r, "User:x", "User:y", "User:Role:r"), Address: netip.MustParseAddr("10.0.0.1"),
				Groups: NewGroups(draw(r, nil, []string{"g"}, []string{"z", "x", "a"}, []string{"Role:r"})),
			}
			want := Action{draw(r, protocol.ACLRead, protocol.ACLDescribe), protocol.ACLTopic, draw(r, "a", "ab", "b")}
			allowed, _ := facts(slices.Collect(rules.Each)).flatten(by).decide(by, want)
			if v := new(Policy).Decide(rules, by, want); v.Allowed != allowed {
				t.Fatalf("seed %d: %v in %v, %+v: %s", seed, by.Principal, by.Groups.Names(), want, v.Why())
			}
		}
	}
}

func onOrders(principal string, permission protocol.ACLPermission) protocol.ACL {
	return protocol.ACL{
		Resource: protocol.ACLTopic, Name: "orders", Pattern: protocol.ACLLiteral, Principal: principal, Host: "*",
		Operation: protocol.ACLWrite, Permission: permission,
	}
}

func TestAVerdictNamesTheRuleAndTheMember(t *testing.T) {
	rules := NewRules()
	rules.Add(onOrders("User:*", protocol.ACLAllow))
	rules.Add(onOrders("Role:banned", protocol.ACLDeny))
	rules.Add(Membership("root", "User:ada"))
	for i := range 3 * pageMax {
		rules.Add(Membership("banned", fmt.Sprint("Group:", i)))
	}
	policy := Policy{SuperUsers: map[string]bool{"Group:ops": true, "Role:root": true}}
	for _, c := range []struct{ user, group, want string }{
		{"bob", "none", `ALLOW User:* from * to WRITE LITERAL TOPIC "orders"`},
		{"bob", "99", `DENY Role:banned from * to WRITE LITERAL TOPIC "orders", with Group:99 as a member of the role`},
		{"bob", "ops", "super.users lists Group:ops"},
		{"ada", "99", "super.users lists Role:root"},
	} {
		by := Client{Principal: "User:" + c.user, Groups: NewGroups([]string{c.group})}
		v := policy.Decide(rules, by, Action{protocol.ACLWrite, protocol.ACLTopic, "orders"})
		if denial, ok := rules.WriteDenial(by); !v.Allowed && (!ok || denial != v) {
			t.Errorf("%s in %s: no producer ID, because %+v", c.user, c.group, denial)
		}
		if v.Why() != c.want || policy.MayHaveProducerID(rules, by) != v.Allowed {
			t.Errorf("%s in %s: %s", c.user, c.group, v.Why())
		}
	}
}

func TestAHostRuleOfAGroupRestrictsRelaying(t *testing.T) {
	for _, principal := range []string{"Group:g", "Role:r"} {
		rules, deny := NewRules(), onOrders(principal, protocol.ACLDeny)
		deny.Host = "10.0.0.1"
		rules.Add(deny)
		if !new(Policy).RestrictsHost(rules, ClientAt("User:x", "10.0.0.1")) {
			t.Errorf("%s can be bypassed", deny)
		}
	}
}

func TestDeniesGroups(t *testing.T) {
	for principal, want := range map[string]bool{
		"Group:g": true, "Role:groups": true, "Role:*": true, "Role:users": false, "User:g": false,
	} {
		rules := NewRules()
		rules.Add(Membership("groups", "Group:g"))
		rules.Add(Membership("users", "User:u"))
		rule := protocol.ACL{
			Resource: protocol.ACLTopic, Name: "t", Pattern: protocol.ACLLiteral, Principal: principal, Host: "*",
			Operation: protocol.ACLRead, Permission: protocol.ACLAllow,
		}
		rules.Add(rule)
		if rules.DeniesGroups() {
			t.Errorf("ALLOW for %s counts", principal)
		}
		rule.Permission = protocol.ACLDeny
		rules.Add(rule)
		if rules.DeniesGroups() != want {
			t.Errorf("DENY for %s: want %v", principal, want)
		}
	}
}
