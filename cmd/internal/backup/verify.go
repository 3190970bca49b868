package backup

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func verify(a *shell.App, read ReadSettings) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify [URL]", Short: "Prove that a restore point can be restored",
		Args: shell.ArgCount(0, 1, "the URL of the store"),
		Long: "Download every object of a restore point (by default the latest), check all checksums, decrypt its\n" +
			"metadata, and decode its group positions. Nothing is written. The exit code is 4 if an object is\n" +
			"missing, corrupt or archived, or the point is partial; the output names the offsets.\n\n" + storeHelp,
		Example: "  troupe backup verify --config server.properties\n" +
			"  troupe backup verify s3://backups/prod --config server.properties --at 2h",
	}
	store := addStoreFlags(cmd, read)
	var choice Choice
	choice.Register(cmd)
	return shell.PrintsTable(a, cmd, PlanTable, func(ctx context.Context, args []string) (*backup.Plan, error) {
		sel, err := choice.Selector(cmd, a.Now())
		if err != nil {
			return nil, err
		}
		settings, url, err := store.settings(args)
		if err != nil {
			return nil, err
		}
		req := restore.Request{Selector: sel, URL: url, Download: true, RefusePartial: true, Now: a.Now()}
		if a.ErrTTY && !a.Quiet {
			req.Progress = func(bytes, total int64) {
				_, _ = fmt.Fprintf(a.Err, "\r\x1b[Kchecked %s of %s", display.Bytes(bytes), display.Bytes(total))
			}
		}
		p, err := Plan(ctx, settings, req)
		if req.Progress != nil {
			_, _ = fmt.Fprint(a.Err, "\r\x1b[K")
		}
		if p == nil {
			return nil, err
		}
		if err == nil && !a.Quiet {
			a.Say("restore point %d (%s) can be restored", p.Point.Point, backup.FormatTime(p.Point.Time))
		}
		return &p.Plan, err
	})
}
