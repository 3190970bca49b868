package debug

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func Doctor(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Say what a client would see, and what is wrong with it", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Go through what a client goes through, step by step: the name, TCP, TLS, Kafka's handshake, authentication, the cluster's metadata, and\n" +
			"then the same for every address that brokers advertise. Look at this machine as well: open files, disk, the cost of an fsync.\n\n" +
			"The exit code is 4 if something failed.",
	}
	data := cmd.Flags().String("data", "", "look at the disk under this data `DIR` (default ./troupe-data, if there is one)")
	return shell.PrintsTable(a, cmd, shell.FindingsTable, func(ctx context.Context, _ []string) (diagnose.Findings, error) {
		found := diagnose.Machine(*data)
		more, err := ExamineBrokers(a, ctx)
		if found = append(found, more...); err != nil {
			return found, err
		}
		if n := found.Count(diagnose.StatusFail); n > 0 {
			return found, &problem.Error{What: display.Count(n, "check") + " failed", Kind: problem.Unhealthy}
		}
		return found, nil
	})
}

func ExamineBrokers(a *shell.App, ctx context.Context) (diagnose.Findings, error) {
	cfg, err := a.AddressConfig()
	if err == nil {
		cfg.SASL, err = a.Mechanism()
	}
	if err != nil {
		return nil, err
	}
	return diagnose.Connection(ctx, cfg)
}
