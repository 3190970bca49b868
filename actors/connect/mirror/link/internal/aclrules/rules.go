// Package aclrules decides which ACLs the target gets for those of the source. It sends no requests.
package aclrules

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/itemstate"
)

// Rules maps the source's ACLs to the target's. Invariant: the result grants nothing on a copy that the source
// denies, and nothing on a foreign topic unless unchanged is set. All lists are sorted.
type Rules struct {
	Copies    []string // source topics whose ACLs follow
	Moved     []string // source topics that were cut over
	Foreign   []string // target topics that are older than the link
	Brokers   []string // target topics that its brokers own, which are not foreign
	Unchanged bool     // see Config.ACLsUnchanged
	Remote    func(string) string
	ReadOnly  bool                      // see Config.ReadACLs
	Service   bool                      // some application was cut over
	Known     func(clusterapi.ACL) bool // the target has it, or the link once wrote it

	Target []clusterapi.ACL // for lockedOut
	Closed bool             // the target is known to deny access to topics without ACLs
}

// Note says why a source ACL is changed or left out.
type Note struct {
	Name   string
	State  itemstate.State
	Reason string
}

func noteOn(a clusterapi.ACL, state itemstate.State, format string, args ...any) Note {
	return Note{a.String(), state, fmt.Sprintf(format, args...)}
}

// Translate returns the ACLs for the target, and a note for each source ACL that is not copied as it is.
func (r Rules) Translate(source []clusterapi.ACL) (out []clusterapi.ACL, notes []Note) {
	// A DENY that is new after a cutover usually fences the old cluster. It is held back, and so are new ALLOW rules,
	// to which it could be an exception.
	held := map[kmsg.ACLResourceType]bool{}
	for _, a := range source {
		held[a.Resource] = held[a.Resource] || r.Service && !a.Allows() && !r.Known(a)
	}
	for _, a := range source {
		why := r.narrowing(a)
		switch {
		case r.ReadOnly && (!a.OnTopic() || a.Allows() && a.Operation == kmsg.ACLOperationWrite):
			notes = append(notes, noteOn(a, itemstate.LeftOut,
				"a mirror copies only topic ACLs, without write permissions"))
		case !a.OnTopic() && held[a.Resource] && !r.Known(a):
			notes = append(notes, noteOn(a, itemstate.LeftOut,
				"the source has a DENY rule that was added after a cutover"))
		case len(r.Foreign) > 0 && a.Resource == kmsg.ACLResourceTypeCluster && a.Allows() && !r.Known(a) &&
			!r.Unchanged && a.Operation != kmsg.ACLOperationIdempotentWrite && a.Operation != kmsg.ACLOperationDescribe:
			notes = append(notes, noteOn(a, itemstate.LeftOut,
				"it would also cover the target's own topics, such as %s",
				r.Foreign[0]))
		case !a.OnTopic() || why == "":
			out = append(out, a)
			if own := a.Matching(r.Foreign); a.OnTopic() && len(own) > 0 {
				notes = append(notes, noteOn(a, itemstate.Changed, "it also applies to the target's own topic %s",
					own[0]))
			}
		case r.ReadOnly && a.DeniesPattern() && len(r.literals(a)) > 0:
			copies, note := r.mirroredDeny(a)
			out, notes = append(out, copies...), append(notes, note...)
		default:
			literals := r.literals(a)
			lacks := r.notCopiedWith(a)
			why += lacks
			out = append(out, literals...)
			if len(literals) == 0 {
				notes = append(notes, noteOn(a, itemstate.LeftOut, "%s", why))
			} else if !slices.Equal(literals, []clusterapi.ACL{a}) {
				notes = append(notes, noteOn(a, itemstate.Changed, "%s; it becomes a literal %s ACL on each copy", why,
					literals[0].Operation))
			} else if lacks != "" {
				notes = append(notes, noteOn(a, itemstate.Changed, "%s", why))
			}
		}
	}
	return out, notes
}

// mirroredDeny returns a DENY for each copy, and for the names that later topics would have.
func (r Rules) mirroredDeny(a clusterapi.ACL) ([]clusterapi.ACL, []Note) {
	whole := a
	if a.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		whole.Name = r.Remote("") + a.Name
	} else if prefix := r.Remote(""); prefix != "" {
		whole.Name, whole.Pattern = prefix, kmsg.ACLResourcePatternTypePrefixed
	}
	why := ""
	switch foreign := r.lockedOut(whole); {
	case r.Known(whole):
	case len(foreign) > 0:
		why = "it could lock clients out of the target's own topic " + foreign[0]
	case r.fenced(a) != "":
		why = "it was added after the promotion of " + r.fenced(a)
	}
	lacks := r.notCopiedWith(a)
	if why != "" {
		note := noteOn(a, itemstate.Changed, "%s, so the mirror denies only on each copy%s; to cover topics "+
			"that are created on the target, add %s there", why, lacks, whole)
		return r.literals(a), []Note{note}
	}
	if lacks != "" {
		return append(r.literals(a), whole), []Note{
			noteOn(a, itemstate.Changed, "a mirror copies only topic ACLs%s", lacks),
		}
	}
	return append(r.literals(a), whole), nil
}

// lockedOut returns the foreign topics on which a new DENY could end some client's access.
func (r Rules) lockedOut(deny clusterapi.ACL) []string {
	foreign := deny.Matching(r.Foreign)
	if !r.Closed {
		return foreign
	}
	single := func(a clusterapi.ACL) bool { return strings.HasPrefix(a.Principal, "User:") && a.Principal != "User:*" }
	for _, a := range r.Target {
		overlaps := a.Principal == deny.Principal || !single(a) || !single(deny)
		if used := a.Matching(foreign); a.OnTopic() && a.Allows() && overlaps && len(used) > 0 {
			return used
		}
	}
	return nil
}

// fenced returns a topic that was cut over without this ACL, although the ACL matches it, or "".
func (r Rules) fenced(a clusterapi.ACL) string {
	one := a
	one.Pattern = kmsg.ACLResourcePatternTypeLiteral
	for _, name := range a.Matching(r.Moved) {
		one.Name = r.Remote(name)
		if !r.Known(one) {
			return name
		}
	}
	return ""
}

// notCopiedWith continues the reason of narrowing with what an ACL needs on the target to match a client, or is "".
func (r Rules) notCopiedWith(a clusterapi.ACL) string {
	switch {
	case r.ReadOnly && strings.HasPrefix(a.Principal, "Role:"):
		return ", and does not copy the members of " + a.Principal + ", without which it matches no client"
	case r.ReadOnly && strings.HasPrefix(a.Principal, "Group:") && !a.Allows():
		return ", and " + a.Principal + " matches no client unless the target has sasl.oauthbearer.groups.claim.name"
	}
	return ""
}

// narrowing returns why a topic ACL must be limited to the copies, or "".
func (r Rules) narrowing(a clusterapi.ACL) string {
	switch foreign := a.Matching(r.Foreign); {
	case r.ReadOnly:
		return "a mirror sets ACLs only on its own topics"
	case r.Known(a):
		return ""
	case len(foreign) > 0 && !r.Unchanged && !a.DeniesPattern():
		return "it matches the target's own topic " + foreign[0]
	case r.fenced(a) != "":
		return "it was added after the cutover of " + r.fenced(a)
	}
	return ""
}

func (r Rules) literals(a clusterapi.ACL) (out []clusterapi.ACL) {
	one := a
	one.Pattern = kmsg.ACLResourcePatternTypeLiteral
	if r.ReadOnly && a.Allows() && a.Operation == kmsg.ACLOperationAll {
		one.Operation = kmsg.ACLOperationRead
	}
	for _, name := range a.Matching(r.Copies) {
		one.Name = r.Remote(name)
		out = append(out, one)
	}
	for _, name := range a.Matching(r.Moved) {
		one.Name = r.Remote(name)
		if r.Known(one) {
			out = append(out, one)
		}
	}
	return out
}
