// Package accessdiff finds the requests that two authorizers decide differently. Package cluster/acl makes the
// decisions. This one chooses an example of each class of resources and clients that the ACLs tell apart, so it also
// covers names that do not exist yet. It is pure.
package accessdiff

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// Authorizer is the access rules of a cluster. A cluster without an authorizer has no ACLs and an open policy.
type Authorizer struct {
	ACLs   []protocol.ACL
	Policy acl.Policy
}

// Rules returns the ACLs in the form that decisions take.
func (a Authorizer) Rules() *acl.Rules {
	rules := acl.NewRules()
	for _, one := range a.ACLs {
		rules.Add(one)
	}
	return rules
}

// Resource is a resource. A name that ends in * stands for the names with that prefix that no longer pattern matches.
type Resource struct {
	Type protocol.ACLResource
	Name string
}

// Difference is a request that only one authorizer allows.
type Difference struct {
	Client        acl.Client
	Action        acl.Action
	Before, After acl.Verdict
}

// operations are those that requests need, the most common first. Source: AclEntry.supportedOperations.
var operations = map[protocol.ACLResource][]protocol.ACLOperation{
	protocol.ACLTopic: {protocol.ACLRead, protocol.ACLWrite, protocol.ACLCreate, protocol.ACLDelete, protocol.ACLAlter,
		protocol.ACLDescribe, protocol.ACLDescribeConfigs, protocol.ACLAlterConfigs},
	protocol.ACLGroup: {protocol.ACLRead, protocol.ACLDelete, protocol.ACLDescribe, protocol.ACLDescribeConfigs,
		protocol.ACLAlterConfigs},
	protocol.ACLCluster: {protocol.ACLAlter, protocol.ACLCreate, protocol.ACLDelete, protocol.ACLDescribe,
		protocol.ACLClusterAction, protocol.ACLDescribeConfigs, protocol.ACLAlterConfigs, protocol.ACLIdempotentWrite},
	protocol.ACLTransaction: {protocol.ACLWrite, protocol.ACLDescribe, protocol.ACLTwoPhaseCommit},
	protocol.ACLToken:       {protocol.ACLDescribe},
	protocol.ACLUser:        {protocol.ACLCreateTokens, protocol.ACLDescribeTokens},
}

// Named returns resources of one type.
func Named(of protocol.ACLResource, names []string) (out []Resource) {
	for _, name := range names {
		out = append(out, Resource{of, name})
	}
	return out
}

// Examples returns the given resources, and then one for each class that the ACLs tell apart.
func Examples(given []Resource, lists ...[]protocol.ACL) []Resource {
	all := map[Resource]bool{}
	for of := range operations {
		all[Resource{of, "*"}] = true
	}
	for _, a := range slices.Concat(lists...) {
		if a.Pattern == protocol.ACLPrefixed {
			a.Name += "*"
		}
		if !acl.OnRole(a) {
			all[Resource{a.Resource, a.Name}] = true
		}
	}
	maps.DeleteFunc(all, func(r Resource, _ bool) bool { return r.Type == protocol.ACLCluster })
	all[Resource{protocol.ACLCluster, protocol.ACLClusterName}] = true
	for _, r := range given {
		delete(all, r)
	}
	return slices.Concat(given, slices.SortedFunc(maps.Keys(all), func(a, b Resource) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	}))
}

// Compare yields the differences on these resources, in their order.
func Compare(before, after Authorizer, resources []Resource) iter.Seq[Difference] {
	return func(yield func(Difference) bool) {
		x, was, is := newIndex(before, after), before.Rules(), after.Rules()
		for _, r := range resources {
			for _, by := range x.clients(r) {
				for _, op := range operations[r.Type] {
					d := Difference{Client: by, Action: acl.Action{Operation: op, Resource: r.Type, Name: r.Name}}
					d.Before = before.Policy.DecideWithSubjects(was, by, d.Action)
					d.After = after.Policy.DecideWithSubjects(is, by, d.Action)
					if d.Before.Allowed != d.After.Allowed && !yield(d) {
						return
					}
				}
			}
		}
	}
}
