package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Quota is one quota.
type Quota struct {
	Whom  string  `json:"whom" doc:"user:NAME, client:ID, both, or ip:ADDRESS; * is the default"`
	Quota string  `json:"quota"`
	Value float64 `json:"value"`
}

type Quotas []Quota

// ListQuotas are those that name all parts of whom, with strict only those that name nothing else.
func (c *Client) ListQuotas(ctx context.Context, whom kadm.ClientQuotaEntity, strict bool) (Quotas, error) {
	var by []kadm.DescribeClientQuotaComponent
	for _, part := range whom {
		m := kadm.DescribeClientQuotaComponent{Type: part.Type, MatchName: part.Name}
		if part.Name == nil {
			m.MatchType = 1 // the default
		}
		by = append(by, m)
	}
	described, err := c.Admin.DescribeClientQuotas(ctx, strict, by)
	rows := Quotas{}
	for _, e := range described {
		for _, v := range e.Values {
			rows = append(rows, Quota{FormatQuotaEntity(e.Entity), v.Key, v.Value})
		}
	}
	slices.SortFunc(rows, func(x, y Quota) int { return cmp.Or(cmp.Compare(x.Whom, y.Whom), cmp.Compare(x.Quota, y.Quota)) })
	return rows, err
}

// AlterQuotas sets or removes quotas of one entity.
func (c *Client) AlterQuotas(ctx context.Context, whom kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) error {
	altered, err := c.AlterEachQuota(ctx, []kadm.AlterClientQuotaEntry{{Entity: whom, Ops: ops}}, false)
	for _, r := range altered {
		err = errors.Join(err, r.Err)
	}
	return err
}

// AlterEachQuota changes the quotas of several entities, each of which can fail alone. dry only validates.
func (c *Client) AlterEachQuota(ctx context.Context, entries []kadm.AlterClientQuotaEntry, dry bool,
) (kadm.AlteredClientQuotas, error) {
	alter := c.Admin.AlterClientQuotas
	if dry {
		alter = c.Admin.ValidateAlterClientQuotas
	}
	altered, err := alter(ctx, entries)
	for i, r := range altered {
		if r.Err != nil && r.ErrMessage != "" {
			altered[i].Err = &problem.BrokerError{Code: r.Err, Message: r.ErrMessage}
		}
	}
	return altered, err
}

// RemoveQuotas removes the named quotas, or all, of exactly this entity, and returns them.
func (c *Client) RemoveQuotas(ctx context.Context, whom kadm.ClientQuotaEntity, names []string, dry bool,
) (Quotas, error) {
	rows, err := c.ListQuotas(ctx, whom, true)
	if err != nil {
		return nil, err
	}
	rows = slices.DeleteFunc(rows, func(r Quota) bool { return len(names) > 0 && !slices.Contains(names, r.Quota) })
	if len(rows) == 0 {
		return nil, &problem.Error{What: FormatQuotaEntity(whom) + " has no such quota", Next: "troupe quota list"}
	}
	if dry {
		return rows, nil
	}
	var ops []kadm.AlterClientQuotaOp
	for _, r := range rows {
		ops = append(ops, kadm.AlterClientQuotaOp{Key: r.Quota, Remove: true})
	}
	if err := c.AlterQuotas(ctx, whom, ops); err != nil {
		return nil, err
	}
	return rows, nil
}

// whomWords are the types of parts of an entity as they are typed.
var whomWords = []struct{ word, kind string }{{"user", quota.User}, {"client", quota.ClientID}, {"ip", quota.Address}}

// ParseQuotaEntity reads whom quotas are about from the front of the arguments, and returns the others.
func ParseQuotaEntity(args []string) (whom kadm.ClientQuotaEntity, rest []string, _ error) {
	for i, text := range args {
		word, name, named := strings.Cut(text, ":")
		at := slices.IndexFunc(whomWords, func(w struct{ word, kind string }) bool { return w.word == word })
		if !named || at < 0 {
			return whom, args[i:], nil
		}
		if name == "" {
			return nil, nil, problem.Usage(word+":NAME", "%q has an empty name", text)
		}
		part := kadm.ClientQuotaEntityComponent{Type: whomWords[at].kind}
		if name != "*" {
			part.Name = &name
		}
		whom = append(whom, part)
	}
	return whom, nil, nil
}

func FormatQuotaEntity(whom kadm.ClientQuotaEntity) string {
	var out []string
	for _, w := range whomWords { // in this order, whatever the broker's
		for _, part := range whom {
			if part.Type != w.kind {
				continue
			}
			name := "*"
			if part.Name != nil {
				name = *part.Name
			}
			out = append(out, w.word+":"+name)
		}
	}
	return strings.Join(out, " ")
}
