package cli

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func reasonsTable(all diagnose.Reasons) (out [][]string) {
	for i, r := range all {
		if i == 0 || all[i-1].Of != r.Of {
			if i > 0 {
				out = append(out, nil)
			}
			out = append(out, []string{r.Of + " " + r.Name})
		}
		out = append(out, []string{"  " + r.Status + "  " + r.Says})
		for _, line := range r.Evidence {
			out = append(out, []string{"        " + line})
		}
		if r.Next != "" {
			out = append(out, []string{"        -> " + r.Next})
		}
	}
	return out
}

// whyLook is how long groups are watched at most: longer than two times auto.commit.interval.ms of Kafka's clients, so that how fast they read is
// seen between two commits.
const whyLook = 11 * time.Second

func (a *app) why() *cobra.Command {
	cmd := &cobra.Command{
		Use: "why NAME", Short: "Say why a group, topic, transaction, client or connector is slow, stuck or refused", Args: argCount(1, 1, "one name"), ValidArgsFunction: a.completeAnything,
		Long: "Say in a few sentences why something is slow, stuck or refused, with what was seen and what to do next; or that nothing is wrong.\n" +
			"NAME is a consumer or share group, a topic, a transactional id, a client.id, a user, an address, a connector or its task NAME-N; where it is several of\n" +
			"them, each is answered for. A worker that wants a login gets that of its URL, https://NAME:PASSWORD@HOST:PORT, never that of the brokers.\n\n" +
			"A group that is behind is watched until it has committed twice, to see how fast it reads. What clients were refused, and why groups\n" +
			"rebalance, brokers of troupe remember for an hour; of Apache Kafka only the rest is known.",
		Example: "  troupe why billing\n  troupe why orders -o json",
	}
	look := cmd.Flags().Duration("look", whyLook, "watch a group for so long at most")
	w := a.toWorker(cmd)
	return printsTable(a, cmd, reasonsTable, func(ctx context.Context, args []string) (diagnose.Reasons, error) {
		connector, unasked := a.learnConnector(ctx, w, args[0])
		all := connector.Explain(args[0], a.now())
		c, err := a.connect(ctx)
		if err == nil {
			defer c.Close()
			all, err = diagnose.Why(ctx, c, args[0], diagnose.WhyOptions{Watch: *look, Connector: connector})
		}
		switch {
		case connector != nil && err != nil: // who knows a worker need not know its brokers
			a.say("the brokers were not asked: %s", problem.Explain(err).Error())
			return all, nil
		case unasked != nil && len(all) > 0:
			a.say("no worker was asked: %s", problem.Explain(unasked).Error())
			return all, err
		}
		return all, cmp.Or(unasked, err)
	})
}

func (a *app) completeAnything(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.completeFrom(cmd, func(ctx context.Context, c *admin.Client) ([]string, error) {
		names := diagnose.Names(ctx, c)
		slices.Sort(names)
		return slices.Compact(names), nil
	})
}
