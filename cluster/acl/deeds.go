package acl

import "github.com/troupe-broker/troupe/actors/protocol"

// Deed is something done to a topic for which a right on the cluster may stand. It is less than an operation: DELETE on the cluster deletes topics, not records.
type Deed struct {
	OnTopic   protocol.ACLOperation
	onCluster protocol.ACLOperation
}

// The deeds. Source: ControllerApis.handleCreateTopics and handleDeleteTopics, KafkaApis.handleOffsetForLeaderEpochRequest.
var (
	CreateTopic  = Deed{protocol.ACLCreate, protocol.ACLCreate}
	DeleteTopic  = Deed{protocol.ACLDelete, protocol.ACLDelete}
	FindEpochEnd = Deed{protocol.ACLDescribe, protocol.ACLClusterAction}
)

// DecideDeed decides about a deed: who has the right on the cluster needs none on the topic. A refusal has the reason of the topic.
//
// To delete, a rule must give the right on the cluster, and none deny it on the topic. In Kafka a cluster without rules, under
// allow.everyone.if.no.acl.found, lets everybody delete the topics that have some.
func (p *Policy) DecideDeed(rules *Rules, by Client, what Deed, topic string) Verdict {
	own := p.Decide(rules, by, Action{what.OnTopic, protocol.ACLTopic, topic})
	all := p.Decide(rules, by, Action{what.onCluster, protocol.ACLCluster, protocol.ACLClusterName})
	if !all.Allowed || what == DeleteTopic && (all.Reason != ByRule || own.Reason == ByRule && !own.Allowed) {
		return own
	}
	return all
}

// ByCluster reports whether a rule about the cluster has decided.
func (v Verdict) ByCluster() bool {
	return v.Reason == ByRule && v.Rule.Resource == protocol.ACLCluster
}
