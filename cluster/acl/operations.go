package acl

import "github.com/troupe-broker/troupe/actors/protocol"

// Operations is a set of operations, with the bits of KIP-430.
type Operations int32

// AllOperations is what a cluster without an authorizer allows.
const AllOperations = Operations(1<<(protocol.ACLIdempotentWrite+1) - 1<<protocol.ACLRead)

// Has reports whether the set contains the operation.
func (o Operations) Has(what protocol.ACLOperation) bool { return o&(1<<what) != 0 }

// Operations returns what the client may do to a resource, which need not exist. With an empty name, or SubjectPrefix
// alone, it is what the client may do to at least one resource of the kind. CREATE on a topic includes CREATE on the
// cluster.
func (p *Policy) Operations(rules *Rules, by Client, of protocol.ACLResource, name string) (out Operations) {
	for what := protocol.ACLRead; what <= protocol.ACLIdempotentWrite; what++ {
		if p.allows(rules, by, Action{what, of, name}) {
			out |= 1 << what
		}
	}
	return out
}

func (p *Policy) allows(rules *Rules, by Client, want Action) bool {
	switch {
	case want.Resource == protocol.ACLTopic && want.Operation == protocol.ACLCreate &&
		p.Decide(rules, by, Action{protocol.ACLCreate, protocol.ACLCluster, protocol.ACLClusterName}).Allowed:
		return true
	case want.Name == "":
		return p.decideAny(rules, by, want.Operation, want.Resource)
	case want.Resource == protocol.ACLTopic && want.Name == SubjectPrefix:
		return p.decideAnySubject(rules, by, want.Operation)
	}
	return p.DecideWithSubjects(rules, by, want).Allowed
}

// decideAnySubject tries the subjects of topics, and the name in each ACL of a subject.
func (p *Policy) decideAnySubject(rules *Rules, by Client, what protocol.ACLOperation) bool {
	for a := range rules.Each {
		if IsSubject(a.Resource, a.Name) && p.DecideWithSubjects(rules, by, Action{what, a.Resource, a.Name}).Allowed {
			return true
		}
	}
	return p.decideAny(rules, by, what, protocol.ACLTopic)
}
