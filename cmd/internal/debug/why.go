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
		Use: "why NAME", Short: "Explain why a group, topic, transaction, client or connector is slow, stuck or rejected", Args: shell.ArgCount(1, 1, "one name"), ValidArgsFunction: a.CompleteAnything,
		Long: "Explain why something is slow, stuck or rejected, with evidence and a next step. NAME is a consumer\n" +
			"or share group, topic, transactional id, client.id, user, address, connector, or task NAME-N. Every\n" +
			"match is explained. A Connect worker gets only the credentials in its URL,\n" +
			"https://NAME:PASSWORD@HOST:PORT, never those for the brokers.\n\n" +
			"A lagging group is watched until it has committed twice, to measure its rate. troupe brokers keep\n" +
			"rejected requests and rebalance causes for an hour; Apache Kafka does not report them.\n\n" +
			"The exit code is 0 whatever the diagnosis is. For a check that fails, use 'troupe cluster health'.",
		Example: "  troupe why billing\n  troupe why orders -o json",
	}
	look := cmd.Flags().Duration("look", whyLook, "longest time to watch a group")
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
			a.Say("cannot query the brokers: %s", problem.Explain(err).Error())
			return all, nil
		case unasked != nil && len(all) > 0:
			a.Say("cannot query a Connect worker: %s", problem.Explain(unasked).Error())
			return all, err
		}
		return all, cmp.Or(unasked, err)
	})
}
