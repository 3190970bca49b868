package live

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
)

func (c *Cluster) readACLs(ctx context.Context, q Query, s *plan.State) (err error) {
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	s.ACLs, err = c.Kafka.ListACLs(ctx)
	if len(q.Want.ACLs) > 0 {
		return about(q.Want.ACLs[0].At, "cannot read ACLs", err)
	} else if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	return err
}

func (c *Cluster) createACLs(ctx context.Context, changes []plan.Change, dry bool) []error {
	if dry {
		return all(changes, c.mayAlterCluster())
	}
	req := kmsg.NewPtrCreateACLsRequest()
	for _, change := range changes {
		a := change.Op.(plan.CreateACL)
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: a.Name, Principal: a.Principal, Host: a.Host,
			ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), Operation: kmsg.ACLOperation(a.Operation),
			PermissionType: kmsg.ACLPermissionType(a.Permission),
		})
	}
	resp, err := request[*kmsg.CreateACLsResponse](ctx, c, req)
	if err != nil {
		return all(changes, err)
	}
	errs := all(changes, errNoResult)
	for i, r := range resp.Results[:min(len(resp.Results), len(errs))] {
		errs[i] = brokerError(r.ErrorCode, r.ErrorMessage)
	}
	return errs
}

// deleteACLs uses exact filters. Those of admin.RemoveACLs also match other hosts and the opposite permission.
func (c *Cluster) deleteACLs(ctx context.Context, changes []plan.Change, dry bool) []error {
	if dry {
		return all(changes, c.mayAlterCluster())
	}
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, change := range changes {
		a := protocol.ACL(change.Op.(plan.DeleteACL))
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: &a.Name, Principal: &a.Principal,
			Host: &a.Host, ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern),
			Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission),
		})
	}
	resp, err := request[*kmsg.DeleteACLsResponse](ctx, c, req)
	if err != nil {
		return all(changes, err)
	}
	errs := all(changes, errNoResult)
	for i, r := range resp.Results[:min(len(resp.Results), len(errs))] {
		errs[i] = brokerError(r.ErrorCode, r.ErrorMessage)
		for _, m := range r.MatchingACLs {
			errs[i] = errors.Join(errs[i], brokerError(m.ErrorCode, m.ErrorMessage))
		}
	}
	return errs
}

// setPart sets a part of an entity. It returns false for one that a manifest cannot name.
func setPart(e *manifest.Entity, kind string, name *string) bool {
	part := map[string]*string{quota.User: &e.User, quota.ClientID: &e.Client, quota.Address: &e.IP}[kind]
	if part == nil || name != nil && (*name == "" || *name == manifest.DefaultEntity) {
		return false
	}
	*part = manifest.DefaultEntity
	if name != nil {
		*part = *name
	}
	if address, err := netip.ParseAddr(e.IP); err == nil {
		e.IP = address.String()
	}
	return true
}

func (c *Cluster) readQuotas(ctx context.Context, q Query, s *plan.State) error {
	resp, err := request[*kmsg.DescribeClientQuotasResponse](ctx, c, kmsg.NewPtrDescribeClientQuotasRequest())
	if err != nil {
		return err
	}
	s.Quotas, c.spelling = map[manifest.Entity]map[string]float64{}, map[manifest.Entity]string{}
	for _, entry := range resp.Entries {
		e, named := manifest.Entity{}, true
		for _, part := range entry.Entity {
			named = named && setPart(&e, part.Type, part.Name)
			if part.Type == quota.Address && part.Name != nil {
				c.spelling[e] = *part.Name
			}
		}
		if !named && q.All[manifest.KindQuota] {
			c.Warn("skipped the quotas of a user or client whose name is empty or *")
		}
		if named && len(entry.Values) > 0 {
			s.Quotas[e] = map[string]float64{}
			for _, v := range entry.Values {
				s.Quotas[e][v.Key] = v.Value
			}
		}
	}
	return brokerError(resp.ErrorCode, resp.ErrorMessage)
}

func (c *Cluster) alterQuotas(ctx context.Context, changes []plan.Change, dry bool) []error {
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.ValidateOnly = dry
	for _, change := range changes {
		op := change.Op.(plan.AlterQuota)
		var entry kmsg.AlterClientQuotasRequestEntry
		for i, name := range []string{op.Entity.User, op.Entity.Client, cmp.Or(c.spelling[op.Entity], op.Entity.IP)} {
			kind := []string{quota.User, quota.ClientID, quota.Address}[i]
			part := kmsg.AlterClientQuotasRequestEntryEntity{Type: kind}
			if name != manifest.DefaultEntity {
				part.Name = &name
			}
			if name != "" {
				entry.Entity = append(entry.Entity, part)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(op.Set)) {
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Value: op.Set[key]})
		}
		for _, key := range op.Unset {
			entry.Ops = append(entry.Ops, kmsg.AlterClientQuotasRequestEntryOp{Key: key, Remove: true})
		}
		req.Entries = append(req.Entries, entry)
	}
	resp, err := request[*kmsg.AlterClientQuotasResponse](ctx, c, req)
	if err != nil {
		return all(changes, err)
	}
	results := map[string]error{}
	for _, entry := range resp.Entries {
		var e manifest.Entity
		for _, part := range entry.Entity {
			setPart(&e, part.Type, part.Name)
		}
		results[e.String()] = brokerError(entry.ErrorCode, entry.ErrorMessage)
	}
	return byName(changes, results)
}
