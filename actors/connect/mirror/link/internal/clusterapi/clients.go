package clusterapi

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/scramusers"
)

// Quotas returns the values by name, and adds the request entry that sets each to entries.
func (c *Cluster) Quotas(ctx context.Context, entries map[string]kmsg.AlterClientQuotasRequestEntry,
) (map[string]string, error) {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, c)
	if err == nil {
		err = ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, c.Wrap("describing quotas (DESCRIBE_CONFIGS on the cluster)", err)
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

// Users returns the credentials by USER/MECHANISM.
func (c *Cluster) Users(ctx context.Context) (map[string]scramusers.Credential, error) {
	if ok, err := c.supports(ctx, kmsg.DescribeUserSCRAMCredentials, 0); !ok {
		return nil, err
	}
	all, err := scramusers.List(ctx, c)
	out := map[string]scramusers.Credential{}
	for _, u := range all {
		out[u.User+"/"+u.Mechanism.String()] = u
	}
	return out, c.Wrap("describing users (DESCRIBE on the cluster)", err)
}
