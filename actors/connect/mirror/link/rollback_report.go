package link

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// notReturned lists the ACLs, quotas, users and group settings that differ. A rollback does not change them.
func (r *rollback) notReturned(ctx context.Context) (out Items) {
	for _, kind := range []Kind{KindACL, KindQuota, KindUser, KindSetting} {
		source, err := valuesOf(ctx, r.source, kind)
		target, failure := valuesOf(ctx, r.target, kind)
		if err = cmp.Or(err, failure); err != nil {
			out = append(out, item(kind, "*").with(LeftOut, "not compared: %v", err))
			continue
		}
		for _, name := range collect.Union(collect.SortedKeys(source), collect.SortedKeys(target)) {
			if source[name] != target[name] {
				out = append(out, item(kind, name).with(LeftOut, "not rolled back: %s on the source, %s on the target",
					cmp.Or(source[name], "absent"), cmp.Or(target[name], "absent")))
			}
		}
	}
	return out
}

func valuesOf(ctx context.Context, c *clusterapi.Cluster, kind Kind) (map[string]string, error) {
	out := map[string]string{}
	switch kind {
	case KindACL:
		acls, _, err := c.ACLs(ctx)
		for _, a := range acls {
			out[a.String()] = "present"
		}
		return out, err
	case KindUser:
		users, err := c.Users(ctx)
		for name := range users {
			out[name] = "present"
		}
		return out, err
	case KindQuota:
		return c.Quotas(ctx, map[string]kmsg.AlterClientQuotasRequestEntry{})
	}
	groups, err := c.ConfiguredGroups(ctx)
	if err != nil {
		return nil, err
	}
	return groupSettings(ctx, c, groups, map[string]error{})
}
