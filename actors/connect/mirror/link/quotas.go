package link

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

func (l *Link) syncQuotas(ctx context.Context, _ *view, apply bool) (_ Items, err error) {
	entries, inService := map[string]kmsg.AlterClientQuotasRequestEntry{}, l.inService()
	t := table{kind: KindQuota, inUse: func(string) bool { return inService }}
	t.target, err = l.target.Quotas(ctx, entries)
	if err != nil {
		return nil, err
	}
	t.source, err = l.source.Quotas(ctx, entries)
	if err != nil { // second, so that entries has its values
		return nil, err
	}
	t.write = eachName(func(name string) error {
		entries[name].Ops[0].Remove = t.source[name] == ""
		req := kmsg.NewPtrAlterClientQuotasRequest()
		req.Entries = append(req.Entries, entries[name])
		resp, err := req.RequestWith(ctx, l.target)
		if err == nil && len(resp.Entries) > 0 {
			err = clusterapi.ResponseError(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
		}
		return l.target.Wrap("changing the quota", err)
	})
	return l.syncTable(ctx, t, apply)
}
