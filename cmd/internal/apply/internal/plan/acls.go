package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// CompareACLs orders bindings by principal and resource.
func CompareACLs(a, b protocol.ACL) int {
	return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Resource, b.Resource),
		cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Host, b.Host),
		cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Operation, b.Operation))
}

// ACLNames returns the names by which a scope selects a binding: those of its principal and of its resource.
func ACLNames(a protocol.ACL) []string {
	if role, ok := acl.MemberOf(a); ok {
		return []string{role}
	}
	_, principal, _ := strings.Cut(a.Principal, ":")
	if a.Resource == protocol.ACLCluster {
		return []string{principal}
	}
	return []string{principal, strings.TrimPrefix(a.Name, acl.SubjectPrefix)}
}

func (p *planner) acls() {
	exists, wanted := map[protocol.ACL]bool{}, map[protocol.ACL]bool{}
	for _, a := range p.have.ACLs {
		exists[a] = true
	}
	var added []manifest.ACL
	for _, a := range p.want.ACLs {
		if !wanted[a.ACL] && !exists[a.ACL] {
			added = append(added, a)
		}
		wanted[a.ACL] = true
	}
	slices.SortFunc(added, func(a, b manifest.ACL) int { return CompareACLs(a.ACL, b.ACL) })
	p.checkRoles(added)
	after := slices.Clone(p.have.ACLs)
	for _, a := range added {
		after = append(after, a.ACL)
	}
	own := p.accessOf(after)
	locksOut := p.locksOut(added, own)
	for _, a := range added {
		c := aclChange(a.ACL, Create)
		c.At = a.At
		if !manifest.IsHost(a.Host) {
			p.fail(a.At, `a new rule needs an IP address, a network such as 10.0.0.0/8, or "*" as its host`)
		}
		if why := acl.MembershipProblem(a.ACL); acl.OnRole(a.ACL) && why != "" {
			p.fail(a.At, "the rule on %s would have no effect: %s", a.Name, why)
		}
		switch {
		case locksOut && a.Resource == protocol.ACLCluster:
			c.Step = StepLockout
			c.Risks = []string{"unless you are a super user, you can no longer change ACLs after this"}
		case own.keeps(a.ACL) && own.certain(a.ACL):
			c.Step = stepOwnAccess // the first ACL on the cluster closes it to all others
		}
		p.add(c)
	}
	p.pruneACLs(wanted, own)
}

func aclChange(a protocol.ACL, action Action) Change {
	c := Change{Action: action, ID: manifest.Owner(a), Step: stepAllow, Op: CreateACL(a)}
	field, text, removal := "rule", describe(a), stepDeleteAllow
	if c.Kind == manifest.KindRole {
		field, text, c.Step, removal = "member", a.Principal, stepMembers, stepDeleteMembers
	} else if a.Permission == protocol.ACLDeny {
		c.Step, removal = stepDeny, stepDeleteDeny
	}
	c.Fields = []Field{{Field: field, New: &text}}
	if action == Delete {
		c.Step, c.Op, c.Fields = removal, DeleteACL(a), []Field{{Field: field, Old: &text}}
	}
	return c
}

func describe(a protocol.ACL) string {
	text := strings.ToLower(fmt.Sprintf("%v %v on %v", a.Permission, a.Operation, a.Resource))
	if subject, ok := strings.CutPrefix(a.Name, acl.SubjectPrefix); ok && a.Resource == protocol.ACLTopic {
		text, a.Name = strings.TrimSuffix(text, "topic")+"subject", cmp.Or(subject, `""`)
	}
	if a.Pattern == protocol.ACLPrefixed {
		text += " prefix"
	}
	if a.Resource != protocol.ACLCluster {
		text += " " + a.Name
	}
	if a.Host != "*" {
		text += " from " + a.Host
	}
	return text
}

// checkRoles refuses roles where they would be stored without effect.
func (p *planner) checkRoles(added []manifest.ACL) {
	if p.have.Level > 0 {
		return
	}
	const why = "this cluster is not troupe: it would store them, but not enforce them; give the rules to each user"
	reported := map[string]bool{}
	for _, a := range added {
		_, member := acl.MemberOf(a.ACL)
		switch owner := manifest.Owner(a.ACL); {
		case reported[owner.String()]:
		case member || strings.HasPrefix(a.Principal, acl.RolePrefix):
			reported[owner.String()] = true
			p.fail(a.At, "%v: cannot use roles: %s", owner, why)
		case strings.HasPrefix(a.Principal, "Group:"):
			reported[owner.String()] = true
			p.warn(a.At, "Apache Kafka's own authorizer matches no client to %s", a.Principal)
		}
	}
}

func resourceOf(a protocol.ACL) protocol.ACL {
	return protocol.ACL{Resource: a.Resource, Name: a.Name, Pattern: a.Pattern}
}

func (p *planner) pruneACLs(wanted map[protocol.ACL]bool, own access) {
	prunes := map[manifest.Kind]bool{
		manifest.KindACL: p.Prunes(p.want, manifest.KindACL), manifest.KindRole: p.Prunes(p.want, manifest.KindRole),
	}
	left, kept := map[string]int{}, map[string]int{}
	remaining := map[protocol.ACL]int{} // by resourceOf
	for _, a := range slices.Concat(p.have.ACLs, slices.Collect(maps.Keys(wanted))) {
		remaining[resourceOf(a)]++
	}
	for _, a := range slices.SortedFunc(slices.Values(p.have.ACLs), CompareACLs) {
		owner := manifest.Owner(a)
		declared, counted := p.want.Declares(owner), owner
		covered := prunes[owner.Kind] && p.InScope(ACLNames(a)...)
		role, ofRole := p.have.roleOf(a.Principal)
		if ofRole && !covered && prunes[manifest.KindRole] && p.InScope(role) {
			covered, counted = true, manifest.ID{Kind: manifest.KindRole, Name: role}
		}
		needed := own.keeps(a) || a.Principal == p.have.Caller.Principal && a.Permission == protocol.ACLAllow
		switch {
		case wanted[a]:
		case !p.Prune && (declared || p.want.Implied[owner]):
			left[owner.String()]++
			p.out.Surplus = p.out.Surplus || p.want.Implied[owner] && !ofRole && !needed
		case (declared || ofRole) && !covered:
		case !declared && !p.orphan(owner, covered, ACLNames(a)...):
		case needed:
			kept[owner.String()]++
		default:
			if !declared && !p.want.Declares(counted) {
				p.pruned[counted] = true
			}
			c := aclChange(a, Delete)
			remaining[resourceOf(a)]--
			if a.Permission == protocol.ACLDeny {
				c.Risks = []string{"this may give access"}
			} else if remaining[resourceOf(a)] == 0 && p.have.Open && owner.Kind == manifest.KindACL {
				c.Risks = []string{"it is the resource's last ACL, so allow.everyone.if.no.acl.found may open it"}
			}
			p.add(c)
		}
	}
	for _, owner := range sortedKeys(left) {
		p.warn(manifest.Pos{}, "%s has %s that the input lacks; --prune deletes such bindings", owner,
			display.Count(left[owner], "binding"))
	}
	for _, owner := range sortedKeys(kept) {
		hint := "your own access depends on them"
		if p.have.Caller.Principal == "" {
			hint = "they may be your own access; --principal says who you are"
		}
		p.warn(manifest.Pos{}, "%s keeps %s: %s", owner, display.Count(kept[owner], "binding"), hint)
	}
}

const anyRole = acl.RolePrefix + "*"

// roleOf returns the one role that a principal names. Only troupe has roles.
func (s *State) roleOf(principal string) (string, bool) {
	role, ok := strings.CutPrefix(principal, acl.RolePrefix)
	return role, ok && role != "" && principal != anyRole && s.Level > 0
}

// access says which bindings let the caller administer the cluster.
type access struct {
	caller Caller
	super  bool
	roles  map[string]bool // principals of the roles that it may have; true if it has them for certain
	admins map[string]bool // principals with a rule that administers
}

func (p *planner) accessOf(bindings []protocol.ACL) access {
	x := access{p.have.Caller, p.have.SuperUsers[p.have.Caller.Principal], map[string]bool{}, map[string]bool{}}
	maps.Copy(x.admins, p.have.SuperUsers) // which may name roles
	for _, a := range bindings {
		if _, ok := acl.MemberOf(a); ok && x.mayBe(a.Principal) {
			x.roles[a.Name] = x.roles[a.Name] || x.is(a.Principal)
			x.roles[anyRole] = x.roles[anyRole] || x.roles[a.Name]
		} else if administers(a) {
			x.admins[a.Principal] = true
		}
	}
	return x
}

// administers reports whether a binding allows changing ACLs, with which all other access can be restored.
func administers(a protocol.ACL) bool {
	return a.Permission == protocol.ACLAllow && a.Resource == protocol.ACLCluster &&
		(a.Operation == protocol.ACLAll || a.Operation == protocol.ACLAlter)
}

func (x access) is(principal string) bool {
	return principal == x.caller.Principal || principal == "User:*" || x.roles[principal]
}

func (x access) mayBe(principal string) bool {
	_, role := x.roles[principal]
	return role || x.is(principal) || x.caller.Principal == "" && strings.HasPrefix(principal, "User:") ||
		x.caller.MayHaveGroups && strings.HasPrefix(principal, "Group:")
}

// keeps reports whether the caller may need a binding to change ACLs.
func (x access) keeps(a protocol.ACL) bool {
	_, member := acl.MemberOf(a)
	return !x.super && x.mayBe(a.Principal) && (administers(a) || member && (x.admins[a.Name] || x.admins[anyRole]))
}

// certain reports whether a binding is the caller's, and nobody else's.
func (x access) certain(a protocol.ACL) bool {
	return a.Principal == x.caller.Principal || x.roles[a.Principal]
}

// mayAlter reports whether bindings let the caller change ACLs. Its address is unknown, so it gets the benefit of
// rules for single hosts.
func (x access) mayAlter(bindings []protocol.ACL, open bool) bool {
	allowed := false
	for _, a := range bindings {
		if a.Resource != protocol.ACLCluster {
			continue
		}
		open, allowed = false, allowed || administers(a) && x.mayBe(a.Principal)
		if a.Permission == protocol.ACLDeny && a.Host == "*" && x.is(a.Principal) &&
			(a.Operation == protocol.ACLAll || a.Operation == protocol.ACLAlter) {
			return false
		}
	}
	return allowed || open
}

// locksOut refuses bindings that end the caller's permission to change ACLs. It returns true instead if the caller
// may be a super user.
func (p *planner) locksOut(added []manifest.ACL, after access) bool {
	all := slices.Clone(p.have.ACLs)
	places := map[protocol.ACL]manifest.Pos{}
	for _, a := range added {
		if _, member := acl.MemberOf(a.ACL); a.Resource == protocol.ACLCluster || member && after.is(a.Principal) {
			all, places[a.ACL] = append(all, a.ACL), a.At
		} else if member {
			all = append(all, a.ACL)
		}
	}
	// A caller without the permission is a super user, or fails validation.
	if after.super || !p.accessOf(p.have.ACLs).mayAlter(p.have.ACLs, p.have.Open) || after.mayAlter(all, p.have.Open) {
		return false
	}
	if p.have.SuperUsers == nil || p.have.Caller.Principal == "" {
		return true
	}
	first := slices.MinFunc(slices.Collect(maps.Keys(places)), func(a, b protocol.ACL) int {
		return cmp.Or(cmp.Compare(a.Permission, b.Permission), CompareACLs(a, b))
	})
	p.refuse(places[first], "after these ACLs, %s could no longer change ACLs; allow it alter on the cluster without "+
		"denying it, or apply them as a super user", p.have.Caller.Principal)
	return false
}
