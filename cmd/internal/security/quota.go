package security

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const quotaArguments = "\n\nWHOM is user:NAME, client:ID, ip:ADDRESS, or a user followed by a client. The name * sets the\n" +
	"default.\n" +
	"QUOTA is producer_byte_rate or consumer_byte_rate (bytes a second per broker), request_percentage\n" +
	"(of one CPU per broker), controller_mutation_rate (partitions created or deleted a second) or, for\n" +
	"addresses, connection_creation_rate (connections a second)."

func Quota(a *shell.App) *cobra.Command {
	c := shell.Noun("quota", "Manage quotas of users, clients and addresses", quotaList(a), quotaSet(a), quotaRemove(a))
	c.Aliases = []string{"quotas"}
	return c
}

func quotaRowsTable(rows admin.Quotas) [][]string {
	out := [][]string{{"WHOM", "QUOTA", "VALUE"}}
	for _, r := range rows {
		out = append(out, []string{r.Whom, r.Quota, strconv.FormatFloat(r.Value, 'f', -1, 64)})
	}
	return out
}

func quotaList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [WHOM]", Aliases: []string{"ls"}, Short: "List all quotas, or those of a user, client or address", ValidArgsFunction: completeQuota(a, false),
		Long: "List all quotas, or those that name a user, a client or an address." + quotaArguments, Example: "  troupe quota list user:alice",
	}
	return shell.PrintsTable(a, cmd, quotaRowsTable, func(ctx context.Context, args []string) (admin.Quotas, error) {
		whom, rest, err := admin.ParseQuotaEntity(args)
		if err == nil && len(rest) > 0 {
			err = notWhom(rest[0])
		}
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Quotas, error) {
			return c.ListQuotas(ctx, whom, false)
		})
	})
}

func quotaSet(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "set WHOM QUOTA=VALUE...", Short: "Set quotas of a user, a client or an address", Args: shell.ArgCount(2, -1, "a user, client or address, and quotas"), ValidArgsFunction: completeQuota(a, true),
		Long:    "Set quotas. They apply at once, also to open connections. The most specific match wins." + quotaArguments,
		Example: "  troupe quota set user:alice producer_byte_rate=10485760\n  troupe quota set 'user:*' client:batch request_percentage=50\n  troupe quota set 'ip:*' connection_creation_rate=20",
	}
	return shell.PrintsTable(a, cmd, quotaRowsTable, func(ctx context.Context, args []string) (admin.Quotas, error) {
		whom, rest, err := admin.ParseQuotaEntity(args)
		if err != nil {
			return nil, err
		}
		ops, err := quotaValues(rest)
		if err == nil && (len(whom) == 0 || len(ops) == 0) {
			err = problem.Usage("troupe quota set --help", "quota set needs a user, client or address, and at least one quota")
		}
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Quotas, error) {
			if err := c.AlterQuotas(ctx, whom, ops); err != nil {
				return nil, err
			}
			rows := admin.Quotas{}
			for _, op := range ops {
				rows = append(rows, admin.Quota{Whom: admin.FormatQuotaEntity(whom), Quota: op.Key, Value: op.Value})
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
		value, err := configrules.Plain(key, value)
		if err != nil {
			return nil, problem.Usage(key+"=10MB", "%v", err)
		}
		number, err := strconv.ParseFloat(value, 64)
		if err != nil || !(number > 0) {
			return nil, problem.Usage(key+"=NUMBER", "%q is not a number above 0", value)
		}
		ops = append(ops, kadm.AlterClientQuotaOp{Key: key, Value: number})
	}
	return ops, nil
}

func quotaRemove(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "remove WHOM [QUOTA...]", Aliases: []string{"rm"}, Short: "Remove quotas of a user, a client or an address", Args: shell.ArgCount(1, -1, "a user, client or address"), ValidArgsFunction: completeQuota(a, false),
		Long:    "Remove the named quotas, or all, of exactly this entity, and print them." + quotaArguments,
		Example: "  troupe quota remove user:alice\n  troupe quota remove 'user:*' client:batch request_percentage",
	}
	dry := cmd.Flags().Bool("dry-run", false, "only show what would be removed")
	return shell.PrintsTable(a, cmd, quotaRowsTable, func(ctx context.Context, args []string) (admin.Quotas, error) {
		whom, names, err := admin.ParseQuotaEntity(args)
		for _, name := range names {
			err = cmp.Or(err, checkQuotaName(name))
		}
		if err == nil && len(whom) == 0 {
			err = notWhom(names[0])
		}
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.Quotas, error) {
			rows, err := c.RemoveQuotas(ctx, whom, names, *dry)
			if err == nil && *dry {
				a.Say(shell.DryRunNote)
			}
			return rows, err
		})
	})
}

func notWhom(text string) error {
	return problem.Usage("user:NAME, client:ID or ip:ADDRESS, then quotas like producer_byte_rate=1048576", "%q is not a user, client, address or quota", text)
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
	return problem.Usage(cmp.Or(display.Nearest(name, quotaNames()), strings.Join(quotaNames(), ", ")), "no quota %q", name)
}

// completeQuota completes whom quotas are about and their names, with values for those that are set.
func completeQuota(a *shell.App, valued bool) func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		words := quotaNames()
		if valued {
			for i := range words {
				words[i] += "="
			}
		}
		words = append(words, "user:", "client:", "ip:")
		return shell.BegunBy(typed, words), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
}
