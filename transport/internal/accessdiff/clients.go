package accessdiff

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// Unnamed is the principal that stands for all users whom no ACL of a resource names.
const Unnamed = "User:*"

// sides says which of the two authorizers have an ACL.
type sides uint8

const both sides = 0b11

type pattern struct {
	Resource
	kind protocol.ACLPattern
}

// index finds the clients whose access to a resource can differ. Trying all would take principals times resources.
type index struct {
	acls    map[pattern]map[protocol.ACL]sides
	members map[string][]string // by role principal
	supers  []string
	unequal []string // principals that are super users, or members of a role, on one side only
}

func newIndex(before, after Authorizer) *index {
	x := &index{acls: map[pattern]map[protocol.ACL]sides{}, members: map[string][]string{}}
	for i, side := range []Authorizer{before, after} {
		for _, a := range side.ACLs {
			key := pattern{Resource{a.Resource, a.Name}, a.Pattern}
			if x.acls[key] == nil {
				x.acls[key] = map[protocol.ACL]sides{}
			}
			x.acls[key][a] |= 1 << i
		}
		for name := range side.Policy.SuperUsers {
			x.supers = append(x.supers, name)
			if before.Policy.SuperUsers[name] != after.Policy.SuperUsers[name] {
				x.unequal = append(x.unequal, name)
			}
		}
	}
	for _, same := range x.acls {
		for a, on := range same {
			x.addMember(a, on)
		}
	}
	return x
}

func (x *index) addMember(a protocol.ACL, on sides) {
	if _, ok := acl.MemberOf(a); !ok {
		return
	}
	for _, role := range []string{a.Name, acl.RolePrefix + "*"} {
		x.members[role] = append(x.members[role], a.Principal)
	}
	if on != both {
		x.unequal = append(x.unequal, a.Principal)
	}
}

// matching returns the ACLs whose patterns match a resource.
func (x *index) matching(r Resource) map[protocol.ACL]sides {
	out := map[protocol.ACL]sides{}
	maps.Copy(out, x.acls[pattern{r, protocol.ACLLiteral}])
	maps.Copy(out, x.acls[pattern{Resource{r.Type, "*"}, protocol.ACLLiteral}])
	for end := range len(r.Name) + 1 {
		maps.Copy(out, x.acls[pattern{Resource{r.Type, r.Name[:end]}, protocol.ACLPrefixed}])
	}
	return out
}

// clients returns each user alone and in each group, from each class of addresses.
func (x *index) clients(r Resource) (out []acl.Client) {
	named, suspects := append([]string{Unnamed}, x.supers...), slices.Clone(x.unequal)
	hosts := map[string][]string{} // by user, or under Unnamed if the ACL is for several
	var covered sides
	for a, on := range x.matching(r) {
		covered |= on
		named = append(named, a.Principal)
		if on != both {
			suspects = append(suspects, a.Principal)
		}
		if several(a.Principal) {
			a.Principal = Unnamed
		}
		hosts[a.Principal] = append(hosts[a.Principal], a.Host)
	}
	if covered != both || slices.ContainsFunc(suspects, several) {
		suspects = append(suspects, named...)
	}
	users, _ := x.expand(suspects)
	_, groups := x.expand(slices.Concat(named, suspects))
	for _, in := range append([]*acl.Groups{nil}, groups...) {
		for _, user := range users {
			for _, at := range addresses(slices.Concat(hosts[user], hosts[Unnamed])) {
				out = append(out, acl.Client{Principal: user, Address: at, Groups: in})
			}
		}
	}
	return out
}

func several(principal string) bool {
	return principal == Unnamed || strings.HasPrefix(principal, acl.GroupPrefix) ||
		strings.HasPrefix(principal, acl.RolePrefix)
}

// expand replaces roles by their members, and separates users from groups.
func (x *index) expand(principals []string) (users []string, groups []*acl.Groups) {
	all := slices.Clone(principals)
	for _, name := range principals {
		all = append(all, x.members[name]...)
	}
	slices.Sort(all)
	for _, name := range slices.Compact(all) {
		if group, ok := strings.CutPrefix(name, acl.GroupPrefix); ok {
			groups = append(groups, acl.NewGroups([]string{group}))
		} else if !strings.HasPrefix(name, acl.RolePrefix) {
			users = append(users, name)
		}
	}
	return users, groups
}

// addresses returns the zero address, which only the host * matches, and the first address in and after each host.
func addresses(hosts []string) []netip.Addr {
	out := []netip.Addr{{}}
	for _, host := range hosts {
		if one, err := netip.ParseAddr(host); err == nil {
			out = append(out, one, one.Next())
		} else if network, err := netip.ParsePrefix(host); err == nil {
			out = append(out, network.Masked().Addr(), lastAddress(network).Next())
		}
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out)
}

func lastAddress(network netip.Prefix) netip.Addr {
	bytes := network.Addr().AsSlice()
	for bit := network.Bits(); bit < 8*len(bytes); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes) // it has the length of an address
	return last
}
