package link

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// quotas returns the values by name, and adds the request entry that sets each to entries.
func (c *cluster) quotas(ctx context.Context, entries map[string]kmsg.AlterClientQuotasRequestEntry,
) (map[string]string, error) {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, c)
	if err == nil {
		err = responseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, c.wrap("describing quotas (DESCRIBE_CONFIGS on the cluster)", err)
	}
	out := map[string]string{}
	for _, row := range resp.Entries {
		var entry kmsg.AlterClientQuotasRequestEntry
		var words []string
		for _, e := range row.Entity {
			entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: e.Type, Name: e.Name})
			if e.Name == nil {
				words = append(words, "default "+e.Type)
			} else {
				words = append(words, e.Type+"="+word(*e.Name))
			}
		}
		slices.Sort(words)
		for _, v := range row.Values {
			name := strings.Join(words, " ") + " " + v.Key
			entry.Ops = []kmsg.AlterClientQuotasRequestEntryOp{{Key: v.Key, Value: v.Value}}
			out[name], entries[name] = strconv.FormatFloat(v.Value, 'f', -1, 64), entry
		}
	}
	return out, nil
}

// word quotes text where that is needed to keep a list of words unambiguous.
func word(s string) string {
	if s == "" || strings.ContainsAny(s, ` "`) {
		return strconv.Quote(s)
	}
	return s
}

func (l *Link) syncQuotas(ctx context.Context, _ *view, apply bool) (_ Items, err error) {
	entries, inService := map[string]kmsg.AlterClientQuotasRequestEntry{}, l.inService()
	t := table{kind: KindQuota, inUse: func(string) bool { return inService }}
	t.target, err = l.target.quotas(ctx, entries)
	if err != nil {
		return nil, err
	}
	t.source, err = l.source.quotas(ctx, entries)
	if err != nil { // second, so that entries has its values
		return nil, err
	}
	t.write = eachName(func(name string) error {
		entries[name].Ops[0].Remove = t.source[name] == ""
		req := kmsg.NewPtrAlterClientQuotasRequest()
		req.Entries = append(req.Entries, entries[name])
		resp, err := req.RequestWith(ctx, l.target)
		if err == nil && len(resp.Entries) > 0 {
			err = responseError(resp.Entries[0].ErrorCode, resp.Entries[0].ErrorMessage)
		}
		return l.target.wrap("changing the quota", err)
	})
	return l.syncTable(ctx, t, apply)
}
