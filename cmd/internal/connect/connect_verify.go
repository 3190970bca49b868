package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const connectVerifyHelp = `Compare the tables that a source connector copies with those that a sink connector writes,
and list the keys that differ. Both keep running, and nothing is written or locked. The sink is a sql-sink or an
iceberg-sink. Without one, the tables are compared with the Iceberg tables that the brokers keep of their topics.

The worker compares checksums of groups of rows. It reports a row only if that still differs after the
pipeline has caught up, so writes during the comparison cause no false alarm.`

// tableReports is what connect verify prints.
type tableReports []connect.TableReport

func (all tableReports) Table() [][]string {
	out, differences := [][]string{{"TABLE", "TARGET", "ROWS", "RESULT"}}, [][]string{nil, {"TABLE", "ROW", "KEY"}}
	for _, t := range all {
		result := "equal"
		switch {
		case t.Error != "":
			result = "not verified: " + t.Error
		case t.Truncated:
			result = "more than " + display.Count(len(t.Differences), "difference")
		case len(t.Differences) > 0:
			result = display.Count(len(t.Differences), "difference")
		}
		if t.Changing > 0 {
			result += "; " + display.Count(int(t.Changing), "row") + " changed too often to compare"
		}
		if len(t.Uncompared) > 0 {
			result += "; columns not compared: " + strings.Join(t.Uncompared, ", ")
		}
		out = append(out, []string{t.Table, t.Target, display.Decimal(t.Rows), result})
		for _, d := range t.Differences {
			differences = append(differences, []string{t.Table, d.Kind, d.Key})
		}
	}
	if len(differences) > 2 {
		out = append(out, differences...)
	}
	return out
}

func connectVerify(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify SOURCE [SINK]", Short: "Compare the tables of a database with their copies",
		Long: connectVerifyHelp,
		Example: "  troupe connect verify shop report\n  troupe connect verify shop report --table public.orders\n" +
			"  troupe connect verify shop   # with the Iceberg tables of its topics",
		Args: shell.ArgCount(1, 2, "the name of a source connector, and optionally that of a sink connector"),
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	tables := cmd.Flags().StringArray("table", nil, "compare only this `TABLE` of the source; may be repeated")
	limit := cmd.Flags().Int("limit", 100, "stop comparing a table after this many differences")
	wait := cmd.Flags().Duration("wait", 5*time.Minute, "how long the pipeline may take to catch up")
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (tableReports, error) {
		query := url.Values{"table": *tables, "limit": {strconv.Itoa(*limit)}, "wait": {wait.String()}}
		path := append([]string{"connectors", names[0], "verify"}, names[1:]...)
		reports, err := w.verify(ctx, path, "?"+query.Encode())
		for _, t := range reports {
			if err == nil && (t.Error != "" || len(t.Differences) > 0) {
				err = &problem.Error{
					What: "not all tables were found equal", Kind: problem.Unhealthy,
					Next: "troupe connect status " + strings.Join(names, " ") + " shows warnings about missed changes",
				}
			}
		}
		return reports, err
	})
}

// verify reads the worker's response and shows its progress.
func (w *WorkerClient) verify(ctx context.Context, path []string, query string) (reports tableReports, err error) {
	worker, request, err := w.prepare(http.MethodPost, path, query)
	if err != nil {
		return nil, err
	}
	body, err := worker.Send(ctx, request)
	if err != nil {
		return nil, w.explain(err)
	}
	defer func() { _ = body.Close() }()
	for in, shown := json.NewDecoder(body), time.Now(); ; {
		var line rest.VerifyLine
		switch err := in.Decode(&line); {
		case line.Complete:
			return reports, nil
		case line.Table == nil || err != nil:
			return reports, cmp.Or[error](ctx.Err(),
				&problem.Error{What: "the verification ended early", Why: cmp.Or(line.Error, fmt.Sprint(err))})
		case line.Table.Done:
			reports = append(reports, *line.Table)
		case time.Since(shown) > 2*time.Second:
			shown = time.Now()
			w.App.Say("%s: %s compared", display.Visible(line.Table.Table), display.Count(int(line.Table.Rows), "row"))
		}
	}
}
