package controller

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
)

const (
	// aclsMax bounds the rules of a cluster: every node holds them all, some 100 bytes each. Kafka has no such bound.
	aclsMax = 100_000
	// aclTextMax bounds each text of a rule, in bytes. Names of groups and transactional ids have no bound of their own.
	aclTextMax = 4096
	// aclsSeenMax bounds the rules that the filters of one request look at, as raft waits meanwhile, and aclsNamedMax those in its answer. The filter that goes
	// beyond one of them is the last. Kafka has no such bounds.
	aclsSeenMax  = 200 * aclsMax
	aclsNamedMax = 2 * aclsMax
)

// createACLs decides CreateAcls, each rule by itself. One that is there is there. Source: AclControlManager.createAcls, AclApis.handleCreateAcls.
func (d *decider) createACLs(c *protocol.CreateACLs) *protocol.ACLsCreated {
	out := &protocol.ACLsCreated{Answer: protocol.Answer{ID: c.ID}}
	rules := d.img.ACLs().Copy()
	for _, a := range c.ACLs {
		f := d.checkACL(a)
		if !f.Failed() && rules.Len() >= aclsMax {
			f = fault(protocol.PolicyViolation, fmt.Sprintf("The cluster has reached its limit of %d ACLs; use prefixed or wildcard (*) ACLs to reduce their number.", aclsMax))
		}
		if !f.Failed() && rules.Add(a) {
			d.add(&image.ACLAdded{ACL: a})
		}
		out.Faults = append(out.Faults, f)
	}
	return out
}

func (d *decider) checkACL(a protocol.ACL) protocol.Fault {
	invalid := func(format string, args ...any) protocol.Fault {
		return fault(protocol.InvalidRequest, fmt.Sprintf(format, args...))
	}
	kind, _, typed := strings.Cut(a.Principal, ":")
	switch {
	case a.Resource < protocol.ACLTopic || a.Resource > protocol.ACLUser:
		return invalid("Invalid resourceType %d", a.Resource)
	case a.Resource == protocol.ACLCluster && a.Name != protocol.ACLClusterName:
		return invalid("The only valid name for the CLUSTER resource is %s", protocol.ACLClusterName)
	case a.Pattern != protocol.ACLLiteral && a.Pattern != protocol.ACLPrefixed:
		return invalid("Invalid patternType %d", a.Pattern)
	case a.Operation < protocol.ACLAll || a.Operation > protocol.ACLTwoPhaseCommit:
		return invalid("Invalid operation %d", a.Operation)
	case a.Permission != protocol.ACLDeny && a.Permission != protocol.ACLAllow:
		return invalid("Invalid permissionType %d", a.Permission)
	case a.Name == "":
		return invalid("Resource name should not be empty")
	case !typed || kind == "":
		return invalid("Could not parse principal from `%s` (expected format: principalType:principalName).", a.Principal)
	case !isHost(a.Host):
		return invalid("The host %q is not an IP address, a network like 10.0.0.0/8, or *: the ACL would never match", a.Host)
	case max(len(a.Name), len(a.Principal)) > aclTextMax:
		return invalid("A name in the ACL is longer than %d bytes", aclTextMax)
	case acl.OnRole(a):
		if why := acl.MembershipProblem(a); why != "" {
			return invalid("The ACL on %s would have no effect: %s", a.Name, why)
		}
	}
	return protocol.Fault{}
}

// isHost reports whether a client can be at the host of a rule. Kafka takes any text: a rule with the name of a host allows nobody there, and nobody is told.
func isHost(host string) bool {
	if host == "*" {
		return true
	}
	if strings.Contains(host, "/") {
		_, err := netip.ParsePrefix(host)
		return err == nil
	}
	_, err := netip.ParseAddr(host)
	return err == nil
}

// deleteACLs decides DeleteAcls. What several filters select each of them names. Source: AclControlManager.deleteAcls.
func (d *decider) deleteACLs(c *protocol.DeleteACLs) *protocol.ACLsDeleted {
	out := &protocol.ACLsDeleted{Answer: protocol.Answer{ID: c.ID}}
	rules, seen, named := d.img.ACLs().Copy(), 0, 0
	for _, by := range c.Filters {
		f := acl.CheckFilter(by)
		if !f.Failed() && (seen >= aclsSeenMax || named >= aclsNamedMax) {
			f = fault(protocol.PolicyViolation, "The preceding filters scanned too many ACLs: send this filter in a separate request.")
		}
		if f.Failed() {
			out.Filters = append(out.Filters, protocol.DeletedACLs{Fault: f})
			continue
		}
		selected := d.img.ACLs().Selected(by)
		seen, named = seen+d.img.ACLs().Cost(by), named+len(selected)
		for _, a := range selected {
			if rules.Remove(a) {
				d.add(&image.ACLRemoved{ACL: a})
			}
		}
		out.Filters = append(out.Filters, protocol.DeletedACLs{ACLs: selected})
	}
	return out
}
