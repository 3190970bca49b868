package live

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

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
	return changeACLs[plan.CreateACL](ctx, c, changes, dry, c.Kafka.CreateEachACL)
}

func (c *Cluster) deleteACLs(ctx context.Context, changes []plan.Change, dry bool) []error {
	return changeACLs[plan.DeleteACL](ctx, c, changes, dry, c.Kafka.DeleteEachACL)
}

func changeACLs[Op plan.CreateACL | plan.DeleteACL](ctx context.Context, c *Cluster, changes []plan.Change, dry bool,
	send func(context.Context, []protocol.ACL) ([]error, error),
) []error {
	if dry {
		return all(changes, c.mayAlterCluster())
	}
	var rules []protocol.ACL
	for _, change := range changes {
		rules = append(rules, protocol.ACL(change.Op.(Op)))
	}
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	results, err := send(ctx, rules)
	if err != nil {
		return all(changes, c.Kafka.Explain(err))
	}
	return results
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
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	described, err := c.Kafka.Admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return c.Kafka.Explain(err)
	}
	s.Quotas, c.spelling = map[manifest.Entity]map[string]float64{}, map[manifest.Entity]string{}
	for _, entry := range described {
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
	return nil
}

func (c *Cluster) alterQuotas(ctx context.Context, changes []plan.Change, dry bool) []error {
	var entries []kadm.AlterClientQuotaEntry
	for _, change := range changes {
		op := change.Op.(plan.AlterQuota)
		var entry kadm.AlterClientQuotaEntry
		for i, name := range []string{op.Entity.User, op.Entity.Client, cmp.Or(c.spelling[op.Entity], op.Entity.IP)} {
			kind := []string{quota.User, quota.ClientID, quota.Address}[i]
			part := kadm.ClientQuotaEntityComponent{Type: kind}
			if name != manifest.DefaultEntity {
				part.Name = &name
			}
			if name != "" {
				entry.Entity = append(entry.Entity, part)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(op.Set)) {
			entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: key, Value: op.Set[key]})
		}
		for _, key := range op.Unset {
			entry.Ops = append(entry.Ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
		}
		entries = append(entries, entry)
	}
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	altered, err := c.Kafka.AlterEachQuota(ctx, entries, dry)
	if err != nil {
		return all(changes, c.Kafka.Explain(err))
	}
	results := map[string]error{}
	for _, entry := range altered {
		var e manifest.Entity
		for _, part := range entry.Entity {
			setPart(&e, part.Type, part.Name)
		}
		results[e.String()] = entry.Err
	}
	return byName(changes, results)
}
