package clusterapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// ACL is one ACL binding.
type ACL struct {
	Resource              kmsg.ACLResourceType
	Pattern               kmsg.ACLResourcePatternType
	Name, Principal, Host string
	Operation             kmsg.ACLOperation
	Permission            kmsg.ACLPermissionType
}

func (a ACL) Binding() protocol.ACL {
	return protocol.ACL{
		Resource: protocol.ACLResource(a.Resource), Name: a.Name, Pattern: protocol.ACLPattern(a.Pattern),
		Principal: a.Principal, Host: a.Host,
		Operation: protocol.ACLOperation(a.Operation), Permission: protocol.ACLPermission(a.Permission),
	}
}

func (a ACL) String() string {
	out := fmt.Sprintf("%s %s %s %s:%s", a.Permission, word(a.Principal), a.Operation, a.Resource, word(a.Name))
	if a.Pattern != kmsg.ACLResourcePatternTypeLiteral {
		out += " " + a.Pattern.String()
	}
	if a.Host != "*" {
		out += " from " + word(a.Host)
	}
	return out
}

func (a ACL) Allows() bool { return a.Permission == kmsg.ACLPermissionTypeAllow }

func (a ACL) OnTopic() bool { return a.Resource == kmsg.ACLResourceTypeTopic }

// DeniesPattern reports whether the ACL is a DENY for all topics, or for a prefix.
func (a ACL) DeniesPattern() bool {
	return a.OnTopic() && !a.Allows() && (a.Name == "*" || a.Pattern == kmsg.ACLResourcePatternTypePrefixed)
}

// Matching returns the names that the ACL's pattern covers. names is sorted.
func (a ACL) Matching(names []string) []string {
	first, exact := slices.BinarySearch(names, a.Name)
	end := first
	switch {
	case a.Pattern == kmsg.ACLResourcePatternTypePrefixed:
		for end < len(names) && strings.HasPrefix(names[end], a.Name) {
			end++
		}
	case a.Name == "*":
		return names
	case exact:
		end++
	}
	return names[first:end]
}

// ACLs returns all ACLs, and whether the cluster has an authorizer.
func (c *Cluster) ACLs(ctx context.Context) (out []ACL, enforced bool, _ error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, c.Wrap("describing ACLs (DESCRIBE on the cluster)", err)
	}
	for _, r := range resp.Resources {
		for _, a := range r.ACLs {
			out = append(out, ACL{
				r.ResourceType, r.ResourcePatternType, r.ResourceName, a.Principal, a.Host, a.Operation,
				a.PermissionType,
			})
		}
	}
	return out, true, nil
}

func (c *Cluster) CreateACLs(ctx context.Context, list []ACL, results []error) error {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, a := range list {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: a.Resource, ResourceName: a.Name, ResourcePatternType: a.Pattern,
			Principal: a.Principal, Host: a.Host, Operation: a.Operation, PermissionType: a.Permission,
		})
	}
	resp, err := req.RequestWith(ctx, c)
	for i := 0; err == nil && i < min(len(list), len(resp.Results)); i++ {
		results[i] = ResponseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
	}
	return err
}

func (c *Cluster) DeleteACLs(ctx context.Context, list []ACL, results []error) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, a := range list {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: a.Resource, ResourceName: &a.Name, ResourcePatternType: a.Pattern,
			Principal: &a.Principal, Host: &a.Host, Operation: a.Operation, PermissionType: a.Permission,
		})
	}
	resp, err := req.RequestWith(ctx, c)
	for i := 0; err == nil && i < min(len(list), len(resp.Results)); i++ {
		results[i] = ResponseError(resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage)
	}
	return err
}
