package link

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// acl is one ACL binding.
type acl struct {
	resource              kmsg.ACLResourceType
	pattern               kmsg.ACLResourcePatternType
	name, principal, host string
	operation             kmsg.ACLOperation
	permission            kmsg.ACLPermissionType
}

func (a acl) String() string {
	out := fmt.Sprintf("%s %s %s %s:%s", a.permission, word(a.principal), a.operation, a.resource, word(a.name))
	if a.pattern != kmsg.ACLResourcePatternTypeLiteral {
		out += " " + a.pattern.String()
	}
	if a.host != "*" {
		out += " from " + word(a.host)
	}
	return out
}

func (a acl) allows() bool  { return a.permission == kmsg.ACLPermissionTypeAllow }
func (a acl) onTopic() bool { return a.resource == kmsg.ACLResourceTypeTopic }

// deniesPattern reports whether the ACL is a DENY for all topics, or for a prefix.
func (a acl) deniesPattern() bool {
	return a.onTopic() && !a.allows() && (a.name == "*" || a.pattern == kmsg.ACLResourcePatternTypePrefixed)
}

// matching returns the names that the ACL's pattern covers. names is sorted.
func (a acl) matching(names []string) []string {
	first, exact := slices.BinarySearch(names, a.name)
	end := first
	switch {
	case a.pattern == kmsg.ACLResourcePatternTypePrefixed:
		for end < len(names) && strings.HasPrefix(names[end], a.name) {
			end++
		}
	case a.name == "*":
		return names
	case exact:
		end++
	}
	return names[first:end]
}

// aclRules maps the source's ACLs to the target's. Invariant: the result grants nothing on a copy that the source
// denies, and nothing on a foreign topic unless unchanged is set. All lists are sorted.
type aclRules struct {
	copies    []string // source topics whose ACLs follow
	moved     []string // source topics that were cut over
	foreign   []string // target topics that are older than the link
	brokers   []string // target topics that its brokers own, which are not foreign
	unchanged bool     // see Config.ACLsUnchanged
	remote    func(string) string
	readOnly  bool           // see Config.ReadACLs
	service   bool           // some application was cut over
	known     func(acl) bool // the target has it, or the link once wrote it

	target []acl // for lockedOut
	closed bool  // the target is known to deny access to topics without ACLs
}

// aclNote says why a source ACL is changed or left out.
type aclNote struct {
	name   string
	state  State
	reason string
}

func noteOn(a acl, state State, format string, args ...any) aclNote {
	return aclNote{a.String(), state, fmt.Sprintf(format, args...)}
}

// translate returns the ACLs for the target, and a note for each source ACL that is not copied as it is.
func (r aclRules) translate(source []acl) (out []acl, notes []aclNote) {
	// A DENY that is new after a cutover usually fences the old cluster. It is held back, and so are new ALLOW rules,
	// to which it could be an exception.
	held := map[kmsg.ACLResourceType]bool{}
	for _, a := range source {
		held[a.resource] = held[a.resource] || r.service && !a.allows() && !r.known(a)
	}
	for _, a := range source {
		why := r.narrowing(a)
		switch {
		case r.readOnly && (!a.onTopic() || a.allows() && a.operation == kmsg.ACLOperationWrite):
			notes = append(notes, noteOn(a, LeftOut, "a mirror copies only topic ACLs, without write permissions"))
		case !a.onTopic() && held[a.resource] && !r.known(a):
			notes = append(notes, noteOn(a, LeftOut, "the source has a DENY rule that was added after a cutover"))
		case len(r.foreign) > 0 && a.resource == kmsg.ACLResourceTypeCluster && a.allows() && !r.known(a) &&
			!r.unchanged && a.operation != kmsg.ACLOperationIdempotentWrite && a.operation != kmsg.ACLOperationDescribe:
			notes = append(notes, noteOn(a, LeftOut, "it would also cover the target's own topics, such as %s",
				r.foreign[0]))
		case !a.onTopic() || why == "":
			out = append(out, a)
			if own := a.matching(r.foreign); a.onTopic() && len(own) > 0 {
				notes = append(notes, noteOn(a, Changed, "it also applies to the target's own topic %s", own[0]))
			}
		case r.readOnly && a.deniesPattern() && len(r.literals(a)) > 0:
			copies, note := r.mirroredDeny(a)
			out, notes = append(out, copies...), append(notes, note...)
		default:
			literals := r.literals(a)
			lacks := r.notCopiedWith(a)
			why += lacks
			out = append(out, literals...)
			if len(literals) == 0 {
				notes = append(notes, noteOn(a, LeftOut, "%s", why))
			} else if !slices.Equal(literals, []acl{a}) {
				notes = append(notes, noteOn(a, Changed, "%s; it becomes a literal %s ACL on each copy", why,
					literals[0].operation))
			} else if lacks != "" {
				notes = append(notes, noteOn(a, Changed, "%s", why))
			}
		}
	}
	return out, notes
}

// mirroredDeny returns a DENY for each copy, and for the names that later topics would have.
func (r aclRules) mirroredDeny(a acl) ([]acl, []aclNote) {
	whole := a
	if a.pattern == kmsg.ACLResourcePatternTypePrefixed {
		whole.name = r.remote("") + a.name
	} else if prefix := r.remote(""); prefix != "" {
		whole.name, whole.pattern = prefix, kmsg.ACLResourcePatternTypePrefixed
	}
	why := ""
	switch foreign := r.lockedOut(whole); {
	case r.known(whole):
	case len(foreign) > 0:
		why = "it could lock clients out of the target's own topic " + foreign[0]
	case r.fenced(a) != "":
		why = "it was added after the promotion of " + r.fenced(a)
	}
	lacks := r.notCopiedWith(a)
	if why != "" {
		note := noteOn(a, Changed, "%s, so the mirror denies only on each copy%s; to cover topics "+
			"that are created on the target, add %s there", why, lacks, whole)
		return r.literals(a), []aclNote{note}
	}
	if lacks != "" {
		return append(r.literals(a), whole), []aclNote{noteOn(a, Changed, "a mirror copies only topic ACLs%s", lacks)}
	}
	return append(r.literals(a), whole), nil
}

// lockedOut returns the foreign topics on which a new DENY could end some client's access.
func (r aclRules) lockedOut(deny acl) []string {
	foreign := deny.matching(r.foreign)
	if !r.closed {
		return foreign
	}
	single := func(a acl) bool { return strings.HasPrefix(a.principal, "User:") && a.principal != "User:*" }
	for _, a := range r.target {
		overlaps := a.principal == deny.principal || !single(a) || !single(deny)
		if used := a.matching(foreign); a.onTopic() && a.allows() && overlaps && len(used) > 0 {
			return used
		}
	}
	return nil
}

// fenced returns a topic that was cut over without this ACL, although the ACL matches it, or "".
func (r aclRules) fenced(a acl) string {
	one := a
	one.pattern = kmsg.ACLResourcePatternTypeLiteral
	for _, name := range a.matching(r.moved) {
		one.name = r.remote(name)
		if !r.known(one) {
			return name
		}
	}
	return ""
}

// notCopiedWith continues the reason of narrowing with what an ACL needs on the target to match a client, or is "".
func (r aclRules) notCopiedWith(a acl) string {
	switch {
	case r.readOnly && strings.HasPrefix(a.principal, "Role:"):
		return ", and does not copy the members of " + a.principal + ", without which it matches no client"
	case r.readOnly && strings.HasPrefix(a.principal, "Group:") && !a.allows():
		return ", and " + a.principal + " matches no client unless the target has sasl.oauthbearer.groups.claim.name"
	}
	return ""
}

// narrowing returns why a topic ACL must be limited to the copies, or "".
func (r aclRules) narrowing(a acl) string {
	switch foreign := a.matching(r.foreign); {
	case r.readOnly:
		return "a mirror sets ACLs only on its own topics"
	case r.known(a):
		return ""
	case len(foreign) > 0 && !r.unchanged && !a.deniesPattern():
		return "it matches the target's own topic " + foreign[0]
	case r.fenced(a) != "":
		return "it was added after the cutover of " + r.fenced(a)
	}
	return ""
}

func (r aclRules) literals(a acl) (out []acl) {
	one := a
	one.pattern = kmsg.ACLResourcePatternTypeLiteral
	if r.readOnly && a.allows() && a.operation == kmsg.ACLOperationAll {
		one.operation = kmsg.ACLOperationRead
	}
	for _, name := range a.matching(r.copies) {
		one.name = r.remote(name)
		out = append(out, one)
	}
	for _, name := range a.matching(r.moved) {
		one.name = r.remote(name)
		if r.known(one) {
			out = append(out, one)
		}
	}
	return out
}
