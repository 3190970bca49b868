package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/quota"
)

const quotaArguments = "\n\nWHOM is user:NAME, client:ID or ip:ADDRESS, or a user and a client after each other; the NAME * stands for each that has no quota by name.\n" +
	"A QUOTA is producer_byte_rate or consumer_byte_rate (bytes a second, on each broker), request_percentage (of one processor's time, likewise),\n" +
	"controller_mutation_rate (partitions created and deleted a second), or of addresses connection_creation_rate (connections a second)."

func (a *app) quota() *cobra.Command {
	c := noun("quota", "Say how much users, clients and addresses may use", a.quotaList(), a.quotaSet(), a.quotaRemove())
	c.Aliases = []string{"quotas"}
	return c
}

// quotaRow is one quota.
type quotaRow struct {
	Whom  string  `json:"whom" doc:"user:NAME, client:ID, both, or ip:ADDRESS; * stands for each that has no quota by name"`
	Quota string  `json:"quota"`
	Value float64 `json:"value"`
}

type quotaRows []quotaRow

func (rows quotaRows) table() [][]string {
	out := [][]string{{"WHOM", "QUOTA", "VALUE"}}
	for _, r := range rows {
		out = append(out, []string{r.Whom, r.Quota, strconv.FormatFloat(r.Value, 'f', -1, 64)})
	}
	return out
}

func (a *app) quotaList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [WHOM]", Aliases: []string{"ls"}, Short: "List quotas, or those that somebody has a part in", ValidArgsFunction: a.completeQuota(false),
		Long: "List all quotas, or those that name a user, a client or an address." + quotaArguments, Example: "  troupe quota list user:alice",
	}
	return prints(a, cmd, func(ctx context.Context, args []string) (quotaRows, error) {
		whom, rest, err := whomOf(args)
		if err == nil && len(rest) > 0 {
			err = notWhom(rest[0])
		}
		if err != nil {
			return nil, err
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (quotaRows, error) { return listQuotas(ctx, c, whom, false) })
	})
}

// listQuotas are those that name all parts of whom, with strict only those that name nothing else.
func listQuotas(ctx context.Context, c *client, whom kadm.ClientQuotaEntity, strict bool) (quotaRows, error) {
	var by []kadm.DescribeClientQuotaComponent
	for _, part := range whom {
		m := kadm.DescribeClientQuotaComponent{Type: part.Type, MatchName: part.Name}
		if part.Name == nil {
			m.MatchType = 1 // the default
		}
		by = append(by, m)
	}
	described, err := c.admin.DescribeClientQuotas(ctx, strict, by)
	rows := quotaRows{}
	for _, e := range described {
		for _, v := range e.Values {
			rows = append(rows, quotaRow{whomText(e.Entity), v.Key, v.Value})
		}
	}
	slices.SortFunc(rows, func(x, y quotaRow) int { return cmp.Or(cmp.Compare(x.Whom, y.Whom), cmp.Compare(x.Quota, y.Quota)) })
	return rows, err
}

func (a *app) quotaSet() *cobra.Command {
	cmd := &cobra.Command{
		Use: "set WHOM QUOTA=VALUE...", Short: "Set quotas of a user, a client or an address", Args: argCount(2, -1, "whom it is about, and quotas"), ValidArgsFunction: a.completeQuota(true),
		Long:    "Set quotas. They hold at once, also for connections that are open; the closest one counts." + quotaArguments,
		Example: "  troupe quota set user:alice producer_byte_rate=10485760\n  troupe quota set 'user:*' client:batch request_percentage=50\n  troupe quota set 'ip:*' connection_creation_rate=20",
	}
	return prints(a, cmd, func(ctx context.Context, args []string) (quotaRows, error) {
		whom, rest, err := whomOf(args)
		if err != nil {
			return nil, err
		}
		ops, err := quotaValues(rest)
		if err == nil && (len(whom) == 0 || len(ops) == 0) {
			err = usage("troupe quota set --help", "it wants both: whom it is about, and quotas")
		}
		if err != nil {
			return nil, err
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (quotaRows, error) {
			if err := alterQuotas(ctx, c, whom, ops); err != nil {
				return nil, err
			}
			rows := quotaRows{}
			for _, op := range ops {
				rows = append(rows, quotaRow{whomText(whom), op.Key, op.Value})
			}
			return rows, nil
		})
	})
}

// quotaValues reads QUOTA=VALUE...
func quotaValues(args []string) (ops []kadm.AlterClientQuotaOp, _ error) {
	for _, text := range args {
		key, value, valued := strings.Cut(text, "=")
		if !valued {
			return nil, notWhom(text)
		}
		if err := checkQuotaName(key); err != nil {
			return nil, err
		}
		number, err := strconv.ParseFloat(value, 64)
		if err != nil || !(number > 0) {
			return nil, usage(key+"=NUMBER", "%q is not a number above 0", value)
		}
		ops = append(ops, kadm.AlterClientQuotaOp{Key: key, Value: number})
	}
	return ops, nil
}

func (a *app) quotaRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove WHOM [QUOTA...]", Aliases: []string{"rm"}, Short: "Take quotas away from a user, a client or an address", Args: argCount(1, -1, "whom it is about"), ValidArgsFunction: a.completeQuota(false),
		Long:    "Take quotas away: those that are named, or all that are about exactly these. What is gone is printed." + quotaArguments,
		Example: "  troupe quota remove user:alice\n  troupe quota remove 'user:*' client:batch request_percentage",
	}
	dry := cmd.Flags().Bool("dry-run", false, "show what would be taken away and take nothing")
	return prints(a, cmd, func(ctx context.Context, args []string) (quotaRows, error) {
		whom, names, err := whomOf(args)
		for _, name := range names {
			err = cmp.Or(err, checkQuotaName(name))
		}
		if err == nil && len(whom) == 0 {
			err = notWhom(names[0])
		}
		if err != nil {
			return nil, err
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (quotaRows, error) {
			rows, err := listQuotas(ctx, c, whom, true)
			if err != nil {
				return nil, err
			}
			rows = slices.DeleteFunc(rows, func(r quotaRow) bool { return len(names) > 0 && !slices.Contains(names, r.Quota) })
			if len(rows) == 0 {
				return nil, &problem{what: whomText(whom) + " has no such quota", next: "troupe quota list"}
			}
			if *dry {
				a.say(dryRunNote)
				return rows, nil
			}
			var ops []kadm.AlterClientQuotaOp
			for _, r := range rows {
				ops = append(ops, kadm.AlterClientQuotaOp{Key: r.Quota, Remove: true})
			}
			if err := alterQuotas(ctx, c, whom, ops); err != nil {
				return nil, err
			}
			return rows, nil
		})
	})
}

func alterQuotas(ctx context.Context, c *client, whom kadm.ClientQuotaEntity, ops []kadm.AlterClientQuotaOp) error {
	altered, err := c.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: whom, Ops: ops}})
	for _, r := range altered {
		if r.Err != nil && r.ErrMessage != "" {
			r.Err = &detailed{r.Err, r.ErrMessage}
		}
		err = errors.Join(err, r.Err)
	}
	return err
}

// whomWords are the types of parts of an entity as they are typed.
var whomWords = []struct{ word, kind string }{{"user", quota.User}, {"client", quota.ClientID}, {"ip", quota.Address}}

// whomOf reads whom quotas are about from the front of the arguments, and returns the others.
func whomOf(args []string) (whom kadm.ClientQuotaEntity, rest []string, _ error) {
	for i, text := range args {
		word, name, named := strings.Cut(text, ":")
		at := slices.IndexFunc(whomWords, func(w struct{ word, kind string }) bool { return w.word == word })
		if !named || at < 0 {
			return whom, args[i:], nil
		}
		if name == "" {
			return nil, nil, usage(word+":NAME", "%q names nobody", text)
		}
		part := kadm.ClientQuotaEntityComponent{Type: whomWords[at].kind}
		if name != "*" {
			part.Name = &name
		}
		whom = append(whom, part)
	}
	return whom, nil, nil
}

func notWhom(text string) error {
	return usage("user:NAME, client:ID or ip:ADDRESS, then quotas like producer_byte_rate=1048576", "%q is neither whom a quota is about, nor a quota", text)
}

func whomText(whom kadm.ClientQuotaEntity) string {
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

func quotaNames() (out []string) {
	for key := range protocol.QuotaKeys {
		out = append(out, key.String())
	}
	return out
}

func checkQuotaName(name string) error {
	if slices.Contains(quotaNames(), name) {
		return nil
	}
	return usage(cmp.Or(nearest(name, quotaNames()), strings.Join(quotaNames(), ", ")), "no quota %q", name)
}

// completeQuota completes whom quotas are about and their names, with values for those that are set.
func (a *app) completeQuota(valued bool) func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		words := quotaNames()
		if valued {
			for i := range words {
				words[i] += "="
			}
		}
		words = append(words, "user:", "client:", "ip:")
		return begunBy(typed, words), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
}
