package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// Every handler asks here, with the right that Kafka wants for it; TestNobodyIsServedWithoutTheRight walks through all of them. Where there is no
// authorizer everybody may do everything.

// verdict decides about an action of the client, and says nothing. A permission to read or write may lack its reason.
func (c *Call) verdict(what protocol.ACLOperation, of protocol.ACLResource, name string) acl.Verdict {
	if c.rights == nil {
		return acl.Verdict{Allowed: true}
	}
	basis := grantBasis{c.rights, c.Conn.Images.Load().ACLs(), c.by}
	return c.Conn.grants.decide(basis, acl.Action{Operation: what, Resource: of, Name: name})
}

// may reports whether the client may do something that it did not ask for by name: what it may not see is left out.
func (c *Call) may(what protocol.ACLOperation, of protocol.ACLResource, name string) bool {
	return c.verdict(what, of, name).Allowed
}

// denied is the error with which the client hears that it may not do what it asked for; None if it may. The log has it, too.
func (c *Call) denied(what protocol.ACLOperation, of protocol.ACLResource, name string) protocol.Code {
	return c.deniedBy(c.verdict(what, of, name), what, of, name)
}

// deedVerdict is verdict for what a right on the cluster may allow, too.
func (c *Call) deedVerdict(what acl.Deed, topic string) acl.Verdict {
	if c.rights == nil {
		return acl.Verdict{Allowed: true}
	}
	return c.rights.DecideDeed(c.Conn.Images.Load().ACLs(), c.by, what, topic)
}

// deniedDeed is denied for that.
func (c *Call) deniedDeed(what acl.Deed, topic string) protocol.Code {
	return c.deniedBy(c.deedVerdict(what, topic), what.OnTopic, protocol.ACLTopic, topic)
}

// deniedBy is denied for what is decided.
func (c *Call) deniedBy(v acl.Verdict, what protocol.ACLOperation, of protocol.ACLResource, name string) protocol.Code {
	c.noteVerdict(what, of, name, v)
	if v.Allowed {
		return protocol.None
	}
	c.tellDenied(what, of, name, v)
	return acl.Denied(of)
}

// deniedTopic is denied for a topic that a request names, or means by an id; topic is nil if there is none. Of an id that stands for none there is
// nothing to know.
func (c *Call) deniedTopic(what protocol.ACLOperation, topic *image.Topic, name string) protocol.Code {
	if topic != nil {
		name = topic.Name
	}
	if name == "" {
		return protocol.None
	}
	return c.denied(what, protocol.ACLTopic, name)
}

// deniedCluster is denied for what concerns the cluster as a whole.
func (c *Call) deniedCluster(what protocol.ACLOperation) protocol.Fault {
	return protocol.Fault{Code: c.denied(what, protocol.ACLCluster, protocol.ACLClusterName)}
}

// deniedProducerID is denied for a producer id that belongs to no transactional id.
func (c *Call) deniedProducerID() protocol.Code {
	if c.rights == nil || c.rights.MayHaveProducerID(c.Conn.Images.Load().ACLs(), c.by) {
		return protocol.None
	}
	if v, ok := c.Conn.Images.Load().ACLs().WriteDenial(c.by); ok {
		return c.deniedBy(v, protocol.ACLIdempotentWrite, protocol.ACLCluster, protocol.ACLClusterName)
	}
	return c.deniedCluster(protocol.ACLIdempotentWrite).Code
}

// tellDenied tells the log who was refused what, and why. A client that tries again and again is told of once a minute.
func (c *Call) tellDenied(what protocol.ACLOperation, of protocol.ACLResource, name string, v acl.Verdict) {
	c.Conn.Metrics.Denied.Add(1)
	c.Conn.Happened(c.Client, incident.Incident{Case: incident.Case{Kind: incident.Refused, Of: of, Name: name, What: c.Row.Name, Why: "no right to " + what.String()}, Detail: v.Why()})
	times, ok := c.Conn.denials.due(c.Arrived)
	if !ok {
		return
	}
	c.Conn.Log.Info("authorization denied", "request", c.Row.Name, "operation", what.String(), "resource", of.String(), "name", name, "why", v.Why(),
		"by", c.requester(), "times", times)
}

// operations of each kind of resource that Kafka tells clients about. Source: AclEntry.supportedOperations.
var operationsOf = map[protocol.ACLResource][]protocol.ACLOperation{
	protocol.ACLTopic: {
		protocol.ACLRead, protocol.ACLWrite, protocol.ACLCreate, protocol.ACLDelete, protocol.ACLAlter, protocol.ACLDescribe, protocol.ACLDescribeConfigs, protocol.ACLAlterConfigs,
	},
	protocol.ACLGroup: {protocol.ACLRead, protocol.ACLDelete, protocol.ACLDescribe, protocol.ACLDescribeConfigs, protocol.ACLAlterConfigs},
	protocol.ACLCluster: {
		protocol.ACLCreate, protocol.ACLAlter, protocol.ACLDescribe, protocol.ACLClusterAction, protocol.ACLDescribeConfigs, protocol.ACLAlterConfigs, protocol.ACLIdempotentWrite,
	},
}

// allowedOperations are those that the client may do to a resource, as a set of bits.
func (c *Call) allowedOperations(of protocol.ACLResource, name string) (bits int32) {
	for _, what := range operationsOf[of] {
		if c.may(what, of, name) {
			bits |= 1 << what
		}
	}
	return bits
}

// clusterOperations are those to the cluster; none if the client may not even see it.
func (c *Call) clusterOperations() int32 {
	if !c.may(protocol.ACLDescribe, protocol.ACLCluster, protocol.ACLClusterName) {
		return 0
	}
	return c.allowedOperations(protocol.ACLCluster, protocol.ACLClusterName)
}

// groupRight is what a command to the coordinator of a group needs of it.
func groupRight(cmd groupCommand) protocol.ACLOperation {
	switch cmd.(type) {
	case *protocol.DescribeGroup, *protocol.FetchOffsets, *protocol.DescribeShares, *protocol.DescribeStreams:
		return protocol.ACLDescribe
	case *protocol.DeleteGroup, *protocol.DeleteOffsets:
		return protocol.ACLDelete
	}
	return protocol.ACLRead
}

// transactionRight is what a command to the coordinator of a transactional id needs of it.
func transactionRight(cmd coordinatorCommand) protocol.ACLOperation {
	if _, ok := cmd.(*protocol.DescribeTransaction); ok {
		return protocol.ACLDescribe
	}
	return protocol.ACLWrite
}

// describeOperations responds to tagged.OperationsRequest. Like KIP-430 it is no attempt, so nothing counts as denied.
// It needs no permission, because it tells neither whether a resource exists nor what others may do.
func (c *Call) describeOperations(req *kmsg.DescribeClusterRequest, out *kmsg.DescribeClusterResponse) protocol.Fault {
	q, err := tagged.OperationsRequest.Get(&req.UnknownTags)
	if q == nil && err == nil {
		return protocol.Fault{}
	}
	if err == nil {
		err = q.Check()
	}
	if err != nil {
		return protocol.Fault{Code: protocol.InvalidRequest, Reason: err.Error()}
	}
	results := make([]tagged.OperationsResult, len(q.Names))
	for i, name := range q.Names {
		results[i].Operations = acl.AllOperations
		if c.rights != nil {
			results[i].Operations = c.rights.Operations(c.Conn.Images.Load().ACLs(), c.by, q.Of, name)
		}
		results[i].DeleteTopic = q.Of == protocol.ACLTopic && c.deedVerdict(acl.DeleteTopic, name).Allowed
	}
	tagged.OperationsResponse.Set(&out.UnknownTags, results)
	return protocol.Fault{}
}
