package debug

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	connectcmd "github.com/troupe-broker/troupe/cmd/internal/connect"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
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

func Why(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "why NAME", Short: "Say why a group, topic, transaction, client or connector is slow, stuck or refused", Args: shell.ArgCount(1, 1, "one name"), ValidArgsFunction: a.CompleteAnything,
		Long: "Say in a few sentences why something is slow, stuck or refused, with what was seen and what to do next; or that nothing is wrong.\n" +
			"NAME is a consumer or share group, a topic, a transactional id, a client.id, a user, an address, a connector or its task NAME-N; where it is several of\n" +
			"them, each is answered for. A worker that wants a login gets that of its URL, https://NAME:PASSWORD@HOST:PORT, never that of the brokers.\n\n" +
			"A group that is behind is watched until it has committed twice, to see how fast it reads. What clients were refused, and why groups\n" +
			"rebalance, brokers of troupe remember for an hour; of Apache Kafka only the rest is known.",
		Example: "  troupe why billing\n  troupe why orders -o json",
	}
	look := cmd.Flags().Duration("look", whyLook, "watch a group for so long at most")
	w := connectcmd.ToWorker(a, cmd)
	return shell.PrintsTable(a, cmd, reasonsTable, func(ctx context.Context, args []string) (diagnose.Reasons, error) {
		connector, unasked := learnConnector(a, ctx, w, args[0])
		all := connector.Explain(args[0], a.Now())
		c, err := a.Connect(ctx)
		if err == nil {
			defer c.Close()
			all, err = diagnose.Why(ctx, c, args[0], diagnose.WhyOptions{Watch: *look, Connector: connector})
		}
		switch {
		case connector != nil && err != nil: // who knows a worker need not know its brokers
			a.Say("the brokers were not asked: %s", problem.Explain(err).Error())
			return all, nil
		case unasked != nil && len(all) > 0:
			a.Say("no worker was asked: %s", problem.Explain(unasked).Error())
			return all, err
		}
		return all, cmp.Or(unasked, err)
	})
}
