package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// DescribeAcls: v1-3.
//
// Behaviour:
//   - The rules of the cluster that the filter selects, as this node knows them, by resource. Needs the right to describe the cluster.
//   - Without an authorizer there are none to show, and the answer says so: SECURITY_DISABLED.
//   - Before v3, role memberships are listed only for a filter on user resources.
//
// Version history:
//   - v1: prefixed resources (KIP-290); v2: flexible; v3: resources of users (KIP-373)
//
// Source: AclApis.handleDescribeAcls, DescribeAclsRequest.

func handleDescribeAcls(c *Call) {
	req := kmsg.NewPtrDescribeACLsRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrDescribeACLsResponse()
	filter := protocol.ACLFilter{
		Resource: protocol.ACLResource(req.ResourceType), Name: req.ResourceName, Pattern: protocol.ACLPattern(req.ResourcePatternType),
		Principal: req.Principal, Host: req.Host, Operation: protocol.ACLOperation(req.Operation), Permission: protocol.ACLPermission(req.PermissionType),
	}
	fault := c.deniedCluster(protocol.ACLDescribe)
	switch {
	case fault.Failed():
	case c.rights == nil:
		fault = protocol.Fault{Code: protocol.SecurityDisabled, Reason: "No Authorizer is configured on the broker"}
	default:
		fault = acl.CheckFilter(filter)
	}
	if fault.Failed() {
		out.ErrorCode, out.ErrorMessage = c.failed(fault.Code), messageOf(fault)
		c.reply(out)
		return
	}
	var last *kmsg.DescribeACLsResponseResource
	for _, a := range decodableACLs(c.Conn.Images.Load().ACLs().Selected(filter), filter, req.Version) {
		if last == nil || protocol.ACLResource(last.ResourceType) != a.Resource || last.ResourceName != a.Name || protocol.ACLPattern(last.ResourcePatternType) != a.Pattern {
			out.Resources = append(out.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: a.Name, ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern),
			})
			last = &out.Resources[len(out.Resources)-1]
		}
		last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
		})
	}
	c.reply(out)
}

// decodableACLs omits role memberships for a client that may not know their resource type, and would fail on the
// whole response.
func decodableACLs(all []protocol.ACL, filter protocol.ACLFilter, version int16) []protocol.ACL {
	const userResourcesSince = 3
	if version >= userResourcesSince || filter.Resource == protocol.ACLUser {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), acl.OnRole)
}
