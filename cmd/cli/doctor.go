package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func findingsTable(all diagnose.Findings) (out [][]string) {
	for i, f := range all {
		if i == 0 || all[i-1].Where != f.Where {
			if i > 0 {
				out = append(out, nil)
			}
			out = append(out, []string{f.Where})
		}
		detail := f.Detail
		if f.Millis > 0 {
			detail += fmt.Sprintf(" (%.1f ms)", f.Millis)
		}
		out = append(out, []string{"  " + f.Status, f.Check, detail})
		if f.Next != "" {
			out = append(out, []string{"", "", "-> " + f.Next})
		}
	}
	return out
}

func (a *app) doctor() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Short: "Say what a client would see, and what is wrong with it", Args: argCount(0, 0, "no arguments"),
		Long: "Go through what a client goes through, step by step: the name, TCP, TLS, Kafka's handshake, authentication, the cluster's metadata, and\n" +
			"then the same for every address that brokers advertise. Look at this machine as well: open files, disk, the cost of an fsync.\n\n" +
			"The exit code is 4 if something failed.",
	}
	data := cmd.Flags().String("data", "", "look at the disk under this data `DIR` (default ./troupe-data, if there is one)")
	return printsTable(a, cmd, findingsTable, func(ctx context.Context, _ []string) (diagnose.Findings, error) {
		found := diagnose.Machine(*data)
		more, err := a.examineBrokers(ctx)
		if found = append(found, more...); err != nil {
			return found, err
		}
		if n := found.Count(diagnose.StatusFail); n > 0 {
			return found, &problem.Error{What: display.Count(n, "check") + " failed", Kind: problem.Unhealthy}
		}
		return found, nil
	})
}

func (a *app) examineBrokers(ctx context.Context) (diagnose.Findings, error) {
	cfg, err := a.addressConfig()
	if err == nil {
		cfg.SASL, err = a.mechanism()
	}
	if err != nil {
		return nil, err
	}
	return diagnose.Connection(ctx, cfg)
}
