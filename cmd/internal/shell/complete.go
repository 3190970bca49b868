package shell

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// CompletionBudget is how long a press of the tab key may take.
const CompletionBudget = 500 * time.Millisecond

// CompleteTopics completes topic names; silently nothing if no broker answers in time.
func (a *App) CompleteTopics(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		topics, err := c.Admin.ListTopics(ctx)
		return topics.Names(), err
	})
}

// completeFrom completes words that the cluster knows; silently nothing if no broker answers in time.
func (a *App) completeFrom(cmd *cobra.Command, list func(context.Context, *admin.Client) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	ctx := cmd.Context()
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithTimeout(ctx, CompletionBudget)
	defer cancel()
	a.Completing, a.Quiet = true, true
	if a.SettleFor(cmd) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	a.Timeout = CompletionBudget
	c, err := a.Connect(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer c.Close()
	words, err := list(ctx, c)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return words, cobra.ShellCompDirectiveNoFileComp
}

// keysFor are the settings that may be meant on a command line with these arguments.
type keysFor func(args []string) []config.Key

func TopicKeys([]string) []config.Key { return config.TopicKeys() }
func GroupKeys([]string) []config.Key { return config.GroupKeys() }

// CompleteKeys completes the names of settings in a flag, each with what follows it.
func CompleteKeys(cmd *cobra.Command, flag, after string, keys keysFor) {
	how := cobra.ShellCompDirectiveNoFileComp
	if after != "" {
		how |= cobra.ShellCompDirectiveNoSpace
	}
	_ = cmd.RegisterFlagCompletionFunc(flag, func(_ *cobra.Command, args []string, typed string) (words []string, _ cobra.ShellCompDirective) {
		if key, _, valued := strings.Cut(typed, "="); valued && after != "" {
			return BegunBy(typed, valuesOf(key, keys(args))), cobra.ShellCompDirectiveNoFileComp
		}
		for _, k := range keys(args) {
			words = append(words, k.Name+after)
		}
		return BegunBy(typed, words), how
	})
}

// valuesOf are the values of a setting that takes one of a few, each as KEY=VALUE.
func valuesOf(name string, keys []config.Key) (out []string) {
	for _, k := range keys {
		if k.Name != name {
			continue
		}
		for _, v := range k.Options() {
			out = append(out, name+"="+v)
		}
	}
	return out
}

// CompleteWords completes the values of a flag that takes one of a few.
func CompleteWords(cmd *cobra.Command, flag string, words ...string) {
	_ = cmd.RegisterFlagCompletionFunc(flag, func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
		return BegunBy(typed, slices.Clone(words)), cobra.ShellCompDirectiveNoFileComp
	})
}

// CompleteProperties completes the names of client properties.
func CompleteProperties(_ *cobra.Command, _ []string, typed string) (words []string, _ cobra.ShellCompDirective) {
	for _, name := range PropertyNames() {
		words = append(words, name+"=")
	}
	return BegunBy(typed, words), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// BegunBy are the words that what was typed begins.
func BegunBy(typed string, words []string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, typed) })
}

// CompleteResources completes what settings belong to.
func (a *App) CompleteResources(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		words := []string{"cluster"}
		if brokers, err := c.Admin.ListBrokers(ctx); err == nil {
			for _, id := range brokers.NodeIDs() {
				words = append(words, "broker/"+display.Decimal(id))
			}
		}
		if topics, err := c.Admin.ListTopics(ctx); err == nil {
			for _, name := range topics.Names() {
				words = append(words, "topic/"+name)
			}
		}
		if groups, err := c.Admin.ListGroups(ctx); err == nil {
			for _, name := range groups.Groups() {
				words = append(words, "group/"+name)
			}
		}
		return BegunBy(typed, words), nil
	})
}

// CompleteGroups completes names of groups.
func (a *App) CompleteGroups(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		groups, err := c.Admin.ListGroups(ctx)
		return groups.Groups(), err
	})
}

// CompleteTransactions completes transactional ids.
func (a *App) CompleteTransactions(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		transactions, err := c.Admin.ListTransactions(ctx, nil, nil)
		return transactions.TransactionalIDs(), err
	})
}

// CompleteProfiles completes the names of saved connections.
func (a *App) CompleteProfiles(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
	saved, _ := a.ReadProfiles() // nothing to complete if it cannot be read
	return BegunBy(typed, slices.Sorted(maps.Keys(saved.Profiles))), cobra.ShellCompDirectiveNoFileComp
}

// CompleteUsers completes names of users.
func (a *App) CompleteUsers(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		rows, err := c.ListUsers(ctx)
		var names []string
		for _, r := range rows {
			names = append(names, r.User)
		}
		return slices.Compact(names), err
	})
}

func (a *App) CompleteAnything(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		names := diagnose.Names(ctx, c)
		slices.Sort(names)
		return slices.Compact(names), nil
	})
}
