package migrate

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/internal/accessdiff"
)

// accessFacts decide which differences of access prevent a move, and which are only listed.
type accessFacts struct {
	*link.Access
	source, target policy
	unchanged      bool // see Options.ACLsUnchanged
	openAccepted   bool // the operator has accepted that the defaults differ
}

func (f accessFacts) onSource() accessdiff.Authorizer {
	return accessdiff.Authorizer{ACLs: f.Source, Policy: f.source.or(f.target)}
}

func (f accessFacts) onTarget(acls []protocol.ACL) accessdiff.Authorizer {
	return accessdiff.Authorizer{ACLs: acls, Policy: f.target.or(f.source)}
}

func topicResources(names ...[]string) []accessdiff.Resource {
	return accessdiff.Named(protocol.ACLTopic, slices.Concat(names...))
}

func movingResources(move link.Outcome) []accessdiff.Resource {
	return append(topicResources(move.Topics, move.Mirrored), accessdiff.Named(protocol.ACLGroup, move.Groups)...)
}

func setOf[T comparable](list []T) map[T]bool {
	out := map[T]bool{}
	for _, one := range list {
		out[one] = true
	}
	return out
}

func deniedByRule(v acl.Verdict) bool { return v.Reason == acl.ByRule && !v.Allowed }

func (f accessFacts) atCutover(move link.Outcome) link.Items {
	moved := setOf(topicResources(f.Moved))
	moving := slices.DeleteFunc(movingResources(move), func(r accessdiff.Resource) bool { return moved[r] })
	switch {
	case !f.SourceEnforced && !f.TargetEnforced:
		return nil
	case !f.SourceEnforced:
		return f.newlyRestricted(moving)
	}
	source, target := f.onSource(), f.onTarget(f.Planned)
	j := cutoverJudge{accessFacts: f, moves: setOf(moving), rules: target.Rules(), own: setOf(f.Unlinked)}
	existing := setOf(topicResources(f.Copies, f.Moved, f.Own, f.BrokerOwned))
	resources := slices.DeleteFunc(accessdiff.Examples(moving, f.Source, f.Planned), func(r accessdiff.Resource) bool {
		return existing[r] && !j.moves[r]
	})
	report := accessReport{prefix: accessPrefix, before: "on the source", after: "on the target"}
	if !f.TargetEnforced {
		report.after = "on the target, which has no authorizer"
	} else if len(f.Own) > 0 && !f.unchanged {
		report.advice = "; if ACLs were narrowed for the target's own topics, delete those or run start with " +
			"--acls-unchanged"
	}
	for d := range accessdiff.Compare(source, target, resources) {
		report.add(d, j.blocks(d))
	}
	return slices.Concat(report.items(), f.onOwnTopics(), f.hidden(resources))
}

// cutoverJudge knows what a cutover moves.
type cutoverJudge struct {
	accessFacts
	moves map[accessdiff.Resource]bool
	rules *acl.Rules            // of the target
	own   map[protocol.ACL]bool // the target's own ACLs
}

func (j cutoverJudge) blocks(d accessdiff.Difference) bool {
	moves := j.moves[accessdiff.Resource{Type: d.Action.Resource, Name: d.Action.Name}]
	switch {
	case j.openAccepted && (d.Before.Reason == acl.NoRule && d.Before.Allowed ||
		d.After.Reason == acl.NoRule && d.After.Allowed):
		return false
	case j.InService && !moves:
		// The first cutover has compared these. Since then, the source may fence the applications that have left.
		return deniedByRule(d.Before) && j.coversMove(d.Before.Rule)
	case d.Before.Allowed && d.Before.Reason == acl.NoRule && d.After.Reason == acl.NoneAllows:
		return moves // the target's own ACLs protect its own resources
	case d.Before.Allowed || deniedByRule(d.Before):
		return true
	case d.After.Reason == acl.SuperUser:
		return false
	case d.After.Reason == acl.ByRule && j.own[d.After.Rule]:
		return moves && !j.administers(d.Client)
	}
	return true
}

// administers reports whether a client was given the permission to change the target's ACLs.
func (j cutoverJudge) administers(by acl.Client) bool {
	want := acl.Action{Operation: protocol.ACLAlter, Resource: protocol.ACLCluster, Name: protocol.ACLClusterName}
	return new(acl.Policy).Decide(j.rules, by, want).Allowed
}

func (j cutoverJudge) coversMove(rule protocol.ACL) bool {
	rules := accessdiff.Authorizer{ACLs: []protocol.ACL{rule}}.Rules()
	for r := range j.moves {
		if covered(rules, r) {
			return true
		}
	}
	return false
}

// covered reports whether any ACL matches a resource.
func covered(rules *acl.Rules, r accessdiff.Resource) bool {
	return new(acl.Policy).Decide(rules, acl.Client{}, acl.Action{Resource: r.Type, Name: r.Name}).Reason != acl.NoRule
}

// onOwnTopics reports what the copied ACLs change on the target's own topics. It fails if a client is about to lose
// a permission there.
func (f accessFacts) onOwnTopics() link.Items {
	report := accessReport{prefix: ownTopicsPrefix, before: "without the copied ACLs", after: "with them"}
	topics := topicResources(f.Own, f.BrokerOwned)
	for d := range accessdiff.Compare(f.onTarget(f.Unlinked), f.onTarget(f.Planned), topics) {
		used := d.Before.Reason == acl.ByRule || !slices.Contains(f.BrokerOwned, d.Action.Name)
		report.add(d, d.Before.Allowed && used && !f.unchanged && !f.InService)
	}
	return report.items()
}

// newlyRestricted is for a source without an authorizer, which does not show who its clients are. It fails if the
// target lets none but named super users read or write something that moves.
func (f accessFacts) newlyRestricted(moving []accessdiff.Resource) link.Items {
	target := accessdiff.Authorizer{ACLs: f.Planned, Policy: acl.Policy{Open: f.target.Open}}
	usable := map[accessdiff.Resource]bool{}
	for d := range accessdiff.Compare(accessdiff.Authorizer{}, target, moving) {
		if d.Action.Operation == protocol.ACLRead || d.Action.Operation == protocol.ACLWrite {
			usable[accessdiff.Resource{Type: d.Action.Resource, Name: d.Action.Name}] = true
		}
	}
	locked := slices.DeleteFunc(moving, func(r accessdiff.Resource) bool {
		return usable[r] || r.Name == link.SchemasTopic // the built-in registry needs no ACL
	})
	if len(locked) == 0 {
		return nil
	}
	state := link.Failed
	if f.target.SuperUsers[acl.Anonymous] || f.target.openHidden {
		state = link.Changed
	}
	return link.Items{accessItem(accessPrefix+accessdiff.Unnamed, state, "the source has no authorizer, but no ACL of "+
		"the target allows the use of %s, so only super users have access", resourceList(locked))}
}

// hidden lists the settings that could not be compared, and what depends on them.
func (f accessFacts) hidden(resources []accessdiff.Resource) (out link.Items) {
	const text = "not compared, because a cluster hides it; check that both have the same value"
	if f.source.supersHidden || f.target.supersHidden {
		out = append(out, accessItem(accessPrefix+superUsers, link.LeftOut, text))
	}
	rules := f.onSource().Rules()
	resources = slices.DeleteFunc(resources, func(r accessdiff.Resource) bool { return covered(rules, r) })
	if (f.source.openHidden || f.target.openHidden) && len(resources) > 0 {
		out = append(out, accessItem(accessPrefix+allowEveryone, link.LeftOut,
			text+": it decides who may use what has no ACL, such as %s", resourceList(resources)))
	}
	return out
}

// atRollback fails if the source lacks a DENY that protects what returns. Other differences are listed: a source that
// was fenced usually gets its ACLs back only after the rollback.
func (f accessFacts) atRollback(move link.Outcome) link.Items {
	report := accessReport{prefix: accessPrefix, before: "on the target", after: "on the source",
		advice: "; a rollback does not change ACLs"}
	for d := range accessdiff.Compare(f.onTarget(f.Target), f.onSource(), movingResources(move)) {
		report.add(d, deniedByRule(d.Before))
	}
	return report.items()
}
