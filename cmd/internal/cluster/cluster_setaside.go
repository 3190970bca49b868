package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func clusterSetAside(a *shell.App) *cobra.Command {
	return shell.Noun("set-aside", "List, export or discard records that partitions may have lost",
		setAsideList(a), setAsideExport(a), setAsideDiscard(a))
}

var copyHead = []string{"TOPIC", "PARTITION", "OFFSETS", "NODE", "SIZE"}

func copyCells(s admin.SetAsideCopy) []string {
	return []string{s.Topic, display.Decimal(s.Partition), s.Offsets(), display.Decimal(s.Node), display.Bytes(s.Bytes)}
}

func setAsideList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [TOPIC...]", Short: "List set-aside records by topic and offsets",
		Long: "List records that a broker has set aside because their partition lacks them, for example after an\n" +
			"unclean election or a restored disk. They may have been acknowledged. 'troupe cluster health' fails\n" +
			"until they are exported or discarded. The command fails if a node cannot be asked.",
		Example: "  troupe cluster set-aside list", ValidArgsFunction: a.CompleteTopics,
	}
	table := func(r admin.SetAsideReport) [][]string {
		out := [][]string{slices.Concat(copyHead, []string{"STATE"})}
		for _, s := range r.Copies {
			state := "not compared yet"
			if s.Missing {
				state = "missing from the partition"
			}
			out = append(out, append(copyCells(s), state))
		}
		return out
	}
	return shell.PrintsTable(a, cmd, table, func(ctx context.Context, topics []string) (admin.SetAsideReport, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.SetAsideReport, error) {
			r, err := c.ListSetAside(ctx, topics)
			if err != nil {
				return r, err
			}
			return r, r.Incomplete()
		})
	})
}

// settledCopy is the outcome of an export or a discard.
type settledCopy struct {
	admin.SetAsideCopy
	File   string                `json:"file,omitempty"`
	Export *admin.SetAsideExport `json:"export,omitempty"`
	Result string                `json:"result"`
}

func settledTable(rows []settledCopy) [][]string {
	out := [][]string{slices.Concat(copyHead, []string{"RESULT"})}
	for _, r := range rows {
		out = append(out, append(copyCells(r.SetAsideCopy), r.Result))
	}
	return out
}

// settle calls act for each copy of the topics that the reachable nodes have, if confirm agrees.
func settle(ctx context.Context, a *shell.App, topics []string, confirm func([]admin.SetAsideCopy) error,
	act func(*admin.Client, *settledCopy) error,
) ([]settledCopy, error) {
	c, err := a.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	report, err := c.ListSetAside(ctx, topics)
	if err != nil {
		return nil, c.Explain(err)
	}
	rows, errs := []settledCopy{}, []error{report.Incomplete()}
	for _, topic := range topics {
		named := func(s admin.SetAsideCopy) bool { return s.Topic == topic || s.TopicID == topic }
		if !slices.ContainsFunc(report.Copies, named) && errs[0] == nil {
			return nil, &problem.Error{
				What: fmt.Sprintf("no records of %q are set aside", topic), Next: "troupe cluster set-aside list",
				Kind: problem.NotFound,
			}
		}
	}
	if len(report.Copies) > 0 {
		if err := confirm(report.Copies); err != nil {
			return nil, err
		}
	}
	for _, s := range report.Copies {
		row := settledCopy{SetAsideCopy: s}
		if err := act(c, &row); err != nil {
			row.Result, errs = "failed", append(errs, c.Explain(err))
		}
		rows = append(rows, row)
	}
	return rows, errors.Join(errs...)
}

func setAsideDiscard(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "discard [TOPIC...]", Short: "Delete set-aside records",
		Long:    "Delete the set-aside records of the given topics, or of all. They may be the last copy.",
		Example: "  troupe cluster set-aside discard orders --dry-run", ValidArgsFunction: a.CompleteTopics,
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "only show what would be deleted")
	return shell.PrintsTable(a, cmd, settledTable, func(ctx context.Context, topics []string) ([]settledCopy, error) {
		return settle(ctx, a, topics, func(copies []admin.SetAsideCopy) error {
			plan := "This deletes records that may have been acknowledged:"
			for _, s := range copies {
				plan += "\n  " + s.String()
			}
			return a.Confirm(*yes || *dry, plan)
		}, func(c *admin.Client, row *settledCopy) error {
			row.Result = display.WouldBe("deleted", *dry)
			if *dry {
				return nil
			}
			return c.DiscardSetAside(ctx, row.SetAsideCopy)
		})
	})
}

func setAsideExport(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "export [TOPIC...] --to DIR", Short: "Save set-aside records to files and end their report",
		Long: "Write each set-aside copy to a new file of JSON lines, which 'troupe produce -J' reads. Records of\n" +
			"aborted transactions are left out. Once the file is synced, the broker stops reporting the copy and\n" +
			"may delete it. Several nodes can have copies of the same records: produce only one of their files.",
		Example: "  troupe cluster set-aside export --to saved", ValidArgsFunction: a.CompleteTopics,
	}
	dir := cmd.Flags().String("to", "", "`directory` for the files; created if needed")
	return shell.PrintsTable(a, cmd, settledTable, func(ctx context.Context, topics []string) ([]settledCopy, error) {
		if *dir == "" {
			return nil, problem.Usage("--to DIR", "no directory for the files")
		}
		prepare := func([]admin.SetAsideCopy) error { return os.MkdirAll(*dir, 0o700) }
		return settle(ctx, a, topics, prepare, func(c *admin.Client, row *settledCopy) error {
			if err := row.save(ctx, c, *dir); err != nil {
				return err
			}
			row.Result = row.describeExport()
			return c.ReleaseSetAside(ctx, row.SetAsideCopy)
		})
	})
}

// save exports the copy durably to a new file, or leaves none.
func (r *settledCopy) save(ctx context.Context, c *admin.Client, dir string) error {
	pattern := fmt.Sprintf("%s-%d-offset%d-node%d-*.jsonl", url.QueryEscape(r.Topic[:min(len(r.Topic), 180)]),
		r.Partition, r.From, r.Node)
	f, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	counts, err := c.ExportSetAside(ctx, r.SetAsideCopy, w)
	err = errors.Join(err, w.Flush(), f.Sync(), f.Close(), syncDir(dir), syncDir(filepath.Join(dir, "..")))
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	r.File, r.Export = f.Name(), &counts
	return nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (r *settledCopy) describeExport() string {
	parts := []string{fmt.Sprintf("%s in %s", display.Count(int(r.Export.Records), "record"), r.File)}
	if n := r.Export.Undecided; n > 0 {
		parts = append(parts, fmt.Sprintf("%d of them from transactions with an unknown outcome", n))
	}
	if n := r.Export.Aborted; n > 0 {
		parts = append(parts, fmt.Sprintf("%d aborted ones left out", n))
	}
	if n := r.Export.CorruptBytes; n > 0 {
		parts = append(parts, display.Bytes(n)+" of corrupt data left out")
	}
	return strings.Join(parts, "; ")
}
