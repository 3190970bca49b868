package migrate

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/internal/accessdiff"
)

const (
	allowEveryone = "allow.everyone.if.no.acl.found"
	superUsers    = "super.users"
	// probeName is that of resources that do not exist.
	probeName = "troupe-migrate-access-probe"
)

// policy is what is known of an authorizer's settings.
type policy struct {
	acl.Policy
	openHidden, supersHidden bool
}

// readPolicy reads an authorizer's settings. Kafka lists them only if they are set, and then hides their values.
func readPolicy(ctx context.Context, c *admin.Client, enforced bool, acls []protocol.ACL) (policy, error) {
	if !enforced {
		return policy{Policy: acl.Policy{Open: true}}, nil
	}
	configs, err := brokerConfigs(ctx, c)
	if err != nil && (kerr.IsRetriable(err) || !errors.As(err, new(*kerr.Error))) {
		return policy{}, err
	}
	open, supers := configs[allowEveryone], configs[superUsers]
	// A managed service refuses the request, or omits the whole authorizer.
	_, listed := configs["authorizer.class.name"]
	p := policy{openHidden: !listed && open.Value == nil || open.Sensitive, supersHidden: !listed || supers.Sensitive}
	p.Open = strings.EqualFold(strings.TrimSpace(open.MaybeValue()), "true")
	p.SuperUsers = map[string]bool{}
	for name := range strings.SplitSeq(supers.MaybeValue(), ";") {
		p.SuperUsers[strings.TrimSpace(name)] = true
	}
	delete(p.SuperUsers, "")
	if p.openHidden {
		p.inferDefault(ctx, c, acls)
	}
	return p, nil
}

// inferDefault describes a resource without ACLs. A refusal shows the default, and so does a success, unless the
// client may be a super user.
func (p *policy) inferDefault(ctx context.Context, c *admin.Client, acls []protocol.ACL) {
	ordinary := !p.supersHidden && len(p.SuperUsers) == 0 || clusterLacks(ctx, c, kmsg.ACLOperationAlter,
		kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationClusterAction, kmsg.ACLOperationCreate) != ""
	rules, admitted := accessdiff.Authorizer{ACLs: acls}.Rules(), false
	for _, of := range []protocol.ACLResource{protocol.ACLTopic, protocol.ACLGroup, protocol.ACLTransaction} {
		code, ok := probe(ctx, c, of)
		if !ok {
			continue
		}
		denied := protocol.Code(code) == acl.Denied(of)
		uncovered := !covered(rules, accessdiff.Resource{Type: of, Name: probeName})
		if denied && uncovered {
			p.Open, p.openHidden = false, false
			return
		}
		ordinary, admitted = ordinary || denied, admitted || uncovered
	}
	if ordinary && admitted {
		p.Open, p.openHidden = true, false
	}
}

// probe returns the error code for describing a resource. Any broker authorizes that before it looks for the resource;
// finding the coordinator could create an internal topic.
func probe(ctx context.Context, c *admin.Client, of protocol.ACLResource) (code int16, ok bool) {
	id, err := liveBroker(ctx, c)
	if err != nil {
		return 0, false
	}
	broker := c.Broker(int(id))
	switch of {
	case protocol.ACLTopic:
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Resources = []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: probeName}}
		if resp, err := req.RequestWith(ctx, broker); err == nil && len(resp.Resources) == 1 {
			return resp.Resources[0].ErrorCode, true
		}
	case protocol.ACLGroup:
		req := &kmsg.DescribeGroupsRequest{Groups: []string{probeName}}
		if resp, err := req.RequestWith(ctx, broker); err == nil && len(resp.Groups) == 1 {
			return resp.Groups[0].ErrorCode, true
		}
	default:
		req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{probeName}}
		if resp, err := req.RequestWith(ctx, broker); err == nil && len(resp.TransactionStates) == 1 {
			return resp.TransactionStates[0].ErrorCode, true
		}
	}
	return 0, false
}

// or assumes that the hidden values are those of the other cluster.
func (p policy) or(other policy) acl.Policy {
	if p.openHidden {
		p.Open = other.Open
	}
	if p.supersHidden {
		p.SuperUsers = other.SuperUsers
	}
	return p.Policy
}
