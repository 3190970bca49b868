package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// CreateEachACL creates ACLs, and returns the error of each in their order.
func (c *Client) CreateEachACL(ctx context.Context, rules []protocol.ACL) (results []error, _ error) {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, r := range rules {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: r.Name,
			ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern), Principal: r.Principal, Host: r.Host,
			Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
		})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		results = append(results, aclError(r.ErrorCode, r.ErrorMessage))
	}
	return oneForEach(rules, results)
}

// DeleteEachACL deletes exactly these ACLs, and returns the error of each in their order. RemoveACLs also matches
// other hosts and the opposite permission.
func (c *Client) DeleteEachACL(ctx context.Context, rules []protocol.ACL) (results []error, _ error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, r := range rules {
		req.Filters = append(req.Filters, exactFilter(r))
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		failure := aclError(r.ErrorCode, r.ErrorMessage)
		for _, m := range r.MatchingACLs {
			failure = errors.Join(failure, aclError(m.ErrorCode, m.ErrorMessage))
		}
		results = append(results, failure)
	}
	return oneForEach(rules, results)
}

func exactFilter(r protocol.ACL) kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: &r.Name,
		ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern), Principal: &r.Principal, Host: &r.Host,
		Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
	}
}

func oneForEach(rules []protocol.ACL, results []error) ([]error, error) {
	if len(results) != len(rules) {
		return nil, fmt.Errorf("the broker returned %d results for %d ACLs", len(results), len(rules))
	}
	return results, nil
}
