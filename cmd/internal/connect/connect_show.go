package connect

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type connectorRows []connectors.Connector

func (rows connectorRows) Table() [][]string {
	out := [][]string{{"CONNECTOR", "TYPE", "CLASS", "STATE", "TASKS", "WORKER", ""}}
	for _, r := range rows {
		why, _, _ := strings.Cut(r.Error, "\n")
		if why == "" && r.Warning != "" {
			why = "has warnings: troupe connect status " + r.Connector
		}
		out = append(out, []string{r.Connector, r.Type, shell.LastPart(r.Class), string(r.State), r.Tasks, display.OrDash(r.Worker), why})
	}
	return out
}

func connectList(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List connectors and their states",
		Long: "List all connectors, or those whose whole name matches an expression. A connector with a failed task\n" +
			"is shown as FAILED.",
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (connectorRows, error) {
		match, err := admin.Matcher(args)
		if err != nil {
			return nil, err
		}
		var all map[string]rest.Expanded
		if err := w.Ask(ctx, http.MethodGet, []string{"connectors"}, "?expand=info&expand=status", nil, &all); err != nil {
			return nil, err
		}
		rows := connectorRows{}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if one := all[name]; match(name) && one.Info != nil && one.Status != nil {
				rows = append(rows, connectors.Summarize(one.Info.Config, one.Status))
			}
		}
		return rows, nil
	})
}

// connectorStatuses is what connect status prints.
type connectorStatuses []rest.Status

func (all connectorStatuses) Table() (out [][]string) {
	for i, s := range all {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, statusLines(&s)...)
	}
	return out
}

// statusLines are a connector and its tasks; why one has failed is below them.
func statusLines(s *rest.Status) [][]string {
	out := [][]string{{"TASK", "STATE", "WORKER", "VERSION"}, {s.Name, string(s.Connector.State), display.OrDash(s.Connector.WorkerID), display.OrDash(s.Connector.Version)}}
	for _, t := range s.Tasks {
		out = append(out, []string{s.Name + "-" + display.Decimal(t.ID), string(t.State), display.OrDash(t.WorkerID), display.OrDash(t.Version)})
	}
	for _, a := range append([]rest.TaskStatus{{ID: -1, Activity: s.Connector}}, s.Tasks...) {
		if a.Trace+a.Warning != "" {
			who := s.Name
			if a.ID >= 0 {
				who += "-" + display.Decimal(a.ID)
			}
			out = append(out, nil, []string{who + ":"})
			for _, line := range diagnose.TraceLines(a.Trace) {
				out = append(out, []string{"  " + line})
			}
			for line := range strings.Lines(a.Warning) {
				out = append(out, []string{"  warning: " + strings.TrimSpace(line)})
			}
		}
	}
	return out
}

func connectStatus(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{Use: "status CONNECTOR...", Short: "Show the states and errors of connectors and their tasks", Args: shell.ArgCount(1, -1, "the name of at least one connector")}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (connectorStatuses, error) {
		return each(names, func(name string) (s rest.Status, err error) {
			return s, w.Connector(ctx, http.MethodGet, name, "status", nil, &s)
		})
	})
}

// connectorView is all that there is to know of a connector.
type connectorView struct {
	rest.Status
	Config connect.Config `json:"config"`
	Topics []string       `json:"topics" doc:"that it has used"`
}

type connectorViews []connectorView

func (views connectorViews) Table() (out [][]string) {
	for i, v := range views {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, []string{"connector", v.Name}, []string{"type", v.Type}, []string{"topics", display.OrDash(strings.Join(v.Topics, ", "))}, nil)
		out = append(out, statusLines(&v.Status)...)
		out = append(out, nil)
		out = append(out, configLine(v.Config)...)
	}
	return out
}

func configLine(config connect.Config) (out [][]string) {
	out = append(out, []string{"SETTING", "VALUE"})
	for _, name := range slices.Sorted(maps.Keys(config)) {
		out = append(out, []string{name, config[name]})
	}
	return out
}

func connectShow(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{Use: "show CONNECTOR...", Aliases: []string{"describe"}, Short: "Show connectors with their tasks, topics and settings", Args: shell.ArgCount(1, -1, "the name of at least one connector")}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (connectorViews, error) {
		return each(names, func(name string) (v connectorView, err error) {
			var topics map[string]rest.Topics
			if err = w.Connector(ctx, http.MethodGet, name, "config", nil, &v.Config); err != nil {
				return v, err
			}
			err = errors.Join(w.Connector(ctx, http.MethodGet, name, "status", nil, &v.Status), w.Connector(ctx, http.MethodGet, name, "topics", nil, &topics))
			v.Topics = topics[name].Topics
			return v, err
		})
	})
}

// connectorConfig are the settings of a connector, in the form that create takes.
type connectorConfig connect.Config

func (c connectorConfig) Table() [][]string { return configLine(connect.Config(c)) }

func connectConfig(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "config CONNECTOR", Short: "Show or change the settings of a connector", Args: shell.ArgCount(1, 1, "the name of one connector"),
		Long: "Show or change the settings of a connector. Changes apply at once.\n\n" +
			"Secrets are shown as [hidden]. References such as ${env:PGPASSWORD} are shown as they are.",
		Example: "  troupe connect config orders -o json\n  troupe connect config orders --set tasks.max=4 --unset errors.tolerance",
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	set := cmd.Flags().StringArrayP("set", "c", nil, "set `KEY=VALUE`; may be repeated")
	unset := cmd.Flags().StringArray("unset", nil, "reset `KEY` to its default; may be repeated")
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (connectorConfig, error) {
		changes := map[string]*string{}
		for _, pair := range *set {
			key, value, found := strings.Cut(pair, "=")
			if !found || key == "" {
				return nil, problem.Usage("--set KEY=VALUE", "%q is not KEY=VALUE", pair)
			}
			changes[key] = &value
		}
		for _, name := range *unset {
			changes[name] = nil
		}
		if len(changes) > 0 {
			var info rest.Info
			err := w.Connector(ctx, http.MethodPatch, names[0], "config", changes, &info)
			return connectorConfig(info.Config), err
		}
		var config connectorConfig
		err := w.Connector(ctx, http.MethodGet, names[0], "config", nil, &config)
		return config, err
	})
}

// connectorOffset is how far a connector is in a part of its system.
type connectorOffset struct {
	Partition connect.Position `json:"partition" doc:"a source partition, or a sink's topic partition"`
	Offset    connect.Position `json:"offset" doc:"where the connector resumes; null deletes the offset"`
}

// connectorOffsets have the form in which the interface gives and takes them.
type connectorOffsets struct {
	Offsets []connectorOffset `json:"offsets"`
}

func (o connectorOffsets) Table() [][]string {
	out := [][]string{{"PARTITION", "OFFSET"}}
	for _, row := range o.Offsets {
		out = append(out, []string{positionText(row.Partition), positionText(row.Offset)})
	}
	return out
}

func positionText(p connect.Position) string {
	text, _ := json.Marshal(p)
	return string(text)
}
