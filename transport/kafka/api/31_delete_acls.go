package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// DeleteAcls: v1-3.
//
// Behaviour:
//   - Each filter by itself: the rules that it selects go, and are named in the answer. Needs the right to alter the cluster.
//   - Without an authorizer there is no rule that a filter could select: each filter is SECURITY_DISABLED.
//   - Before v3, deleted role memberships are named only for a filter on user resources.
//
// Version history:
//   - v1: prefixed resources (KIP-290); v2: flexible; v3: resources of users (KIP-373)
//
// Source: AclApis.handleDeleteAcls, AclControlManager.deleteAcls.

func handleDeleteAcls(c *Call) {
	req := kmsg.NewPtrDeleteACLsRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrDeleteACLsResponse()
	cmd := &protocol.DeleteACLs{By: c.requester()}
	for _, r := range req.Filters {
		cmd.Filters = append(cmd.Filters, protocol.ACLFilter{
			Resource: protocol.ACLResource(r.ResourceType), Name: r.ResourceName, Pattern: protocol.ACLPattern(r.ResourcePatternType),
			Principal: r.Principal, Host: r.Host, Operation: protocol.ACLOperation(r.Operation), Permission: protocol.ACLPermission(r.PermissionType),
		})
	}
	c.alterACLs(cmd, func(reply any) {
		for i, row := range reply.(*protocol.ACLsDeleted).Filters {
			row.ACLs = decodableACLs(row.ACLs, cmd.Filters[i], req.Version)
			out.Results = append(out.Results, c.deletedACLs(row))
		}
		c.reply(out)
	})
}

func (c *Call) deletedACLs(r protocol.DeletedACLs) kmsg.DeleteACLsResponseResult {
	row := kmsg.NewDeleteACLsResponseResult()
	row.ErrorCode, row.ErrorMessage = c.failed(r.Code), messageOf(r.Fault)
	for _, a := range r.ACLs {
		row.MatchingACLs = append(row.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
			ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: a.Name, ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern),
			Principal: a.Principal, Host: a.Host, Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
		})
	}
	return row
}
