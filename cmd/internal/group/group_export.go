package group

import (
	"context"
	"encoding/csv"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func exportedRowsTable(rows admin.CommittedOffsets) [][]string {
	out := [][]string{{"GROUP", "TOPIC", "PARTITION", "OFFSET", "METADATA"}}
	for _, r := range rows {
		out = append(out, []string{r.Group, r.Topic, display.Decimal(r.Partition), display.Decimal(r.Offset), r.Metadata})
	}
	return out
}

// writeOffsetsCSV writes the lines that kafka-consumer-groups --reset-offsets --from-file reads: group,topic,partition,offset.
func writeOffsetsCSV(w io.Writer, v any) error {
	out := csv.NewWriter(w)
	for _, r := range v.(admin.CommittedOffsets) {
		if err := out.Write([]string{r.Group, r.Topic, display.Decimal(r.Partition), display.Decimal(r.Offset)}); err != nil {
			return err
		}
	}
	out.Flush()
	return out.Error()
}

func groupExport(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "export GROUP...", Short: "Export the committed offsets of groups",
		Long: "Write committed offsets to standard output as JSON or, with -o csv, in the format of\n" +
			"kafka-consumer-groups --reset-offsets --from-file. 'troupe group import' reads both.",
		Example: "  troupe group export billing > billing.json\n  troupe group import billing.json",
		Args:    shell.ArgCount(1, -1, "the name of at least one group"), ValidArgsFunction: a.CompleteGroups,
	}
	return shell.PrintsAs(a, cmd, "json", shell.OutputWriters{"csv": writeOffsetsCSV}, exportedRowsTable, func(ctx context.Context, names []string) (admin.CommittedOffsets, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.CommittedOffsets, error) {
			return c.ExportOffsets(ctx, names)
		})
	})
}

func groupImport(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Commit exported offsets",
		Long: "Commit the offsets in a file from 'troupe group export' or kafka-consumer-groups --export: JSON,\n" +
			"JSON Lines or CSV. - is standard input. The groups must have no members; missing groups are created.",
		Args: shell.ArgCount(1, 1, "one file, or - for standard input"),
	}
	f := cmd.Flags()
	group := f.StringP("group", "g", "", "commit for this `GROUP` instead of the groups in the file")
	dry := f.Bool("dry-run", false, "only show what would be committed")
	_ = cmd.RegisterFlagCompletionFunc("group", a.CompleteGroups)
	return shell.PrintsTable(a, cmd, moveRowsTable, func(ctx context.Context, args []string) (admin.OffsetChanges, error) {
		raw, err := a.FileOrInput(args[0])
		if err != nil {
			return nil, err
		}
		offsets, err := admin.ParseExported(raw, *group)
		if err != nil {
			return nil, err
		}
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.OffsetChanges, error) {
			return importOffsets(a, ctx, c, offsets, *dry)
		})
	})
}

// importOffsets moves every group of the rows to the offsets they say; the first group that cannot be moved stops none of the others.
func importOffsets(a *shell.App, ctx context.Context, c *admin.Client, offsets admin.CommittedOffsets, dry bool) (admin.OffsetChanges, error) {
	plans, bad := c.PlanImport(ctx, offsets)
	var out admin.OffsetChanges
	for _, plan := range plans {
		moved, err := moveGroup(a, ctx, c, plan, dry)
		out, bad = append(out, moved...), errors.Join(bad, err)
	}
	return out, bad
}
