package connect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// connectTurn is a command that tells connectors what to do, and waits until they do.
func connectTurn(a *shell.App, use, short string, to worker.State) *cobra.Command {
	cmd := &cobra.Command{Use: use + " CONNECTOR...", Short: short, Args: shell.ArgCount(1, -1, "the name of at least one connector")}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (connectorRows, error) {
		told, err := each(names, func(name string) (string, error) { return name, w.Connector(ctx, http.MethodPut, name, use, nil, nil) })
		rows, late := w.settle(ctx, told, to)
		return rows, errors.Join(err, late)
	})
}

func connectRestart(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "restart CONNECTOR...", Short: "Restart connectors and their tasks", Args: shell.ArgCount(1, -1, "the name of at least one connector"),
		Example: "  troupe connect restart orders --failed\n  troupe connect restart orders --task 2",
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	failed := cmd.Flags().Bool("failed", false, "only failed connectors and tasks")
	task := cmd.Flags().Int("task", -1, "only this task; 0 is the first")
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (connectorRows, error) {
		part := fmt.Sprintf("restart?includeTasks=true&onlyFailed=%t", *failed)
		if *task >= 0 {
			part = fmt.Sprintf("tasks/%d/restart", *task)
		}
		told, err := each(names, func(name string) (string, error) {
			if *task >= 0 && *failed { // the restart of one task has no onlyFailed
				var s rest.TaskStatus
				if err := w.Connector(ctx, http.MethodGet, name, fmt.Sprintf("tasks/%d/status", *task), nil, &s); err != nil || s.State != worker.StateFailed {
					return name, err
				}
			}
			return name, w.Connector(ctx, http.MethodPost, name, part, nil, nil)
		})
		var rows connectorRows
		for _, name := range told {
			row, late := w.settle(ctx, []string{name}, w.wanted(ctx, name))
			rows, err = append(rows, row...), errors.Join(err, late)
		}
		return rows, err
	})
}

func connectDelete(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete CONNECTOR...", Aliases: []string{"rm"}, Short: "Delete connectors, keeping their data and offsets", Args: shell.ArgCount(1, -1, "the name of at least one connector"),
		Long: "Delete connectors. Their data and offsets stay: a new connector with the same name resumes from\n" +
			"them. To prevent that, first run 'troupe connect offsets NAME --reset'.",
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "only show which connectors would be deleted")
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, names []string) (admin.Changes, error) {
		var rows admin.Changes
		for _, name := range names {
			if err := w.Connector(ctx, http.MethodGet, name, "", nil, nil); err != nil {
				return nil, err
			}
			rows = append(rows, admin.Change{Name: name, Done: "deleted", DryRun: *dry})
		}
		if *dry {
			return rows, nil
		}
		if err := a.Confirm(*yes, "delete "+strings.Join(names, ", ")); err != nil {
			return nil, err
		}
		return each(names, func(name string) (admin.Change, error) {
			return admin.Change{Name: name, Done: "deleted"}, w.Connector(ctx, http.MethodDelete, name, "", nil, nil)
		})
	})
}

const connectOffsetsHelp = `Show a connector's offsets, or change those of a stopped connector. --reset deletes them all.
--restore FILE sets them from the output of -o json, which you may edit; a null offset deletes that entry.`

func connectOffsets(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "offsets CONNECTOR", Short: "Show, reset or set the offsets of a connector", Long: connectOffsetsHelp, Args: shell.ArgCount(1, 1, "the name of one connector"),
		Example: "  troupe connect offsets orders -o json > offsets.json\n  troupe connect stop orders\n  troupe connect offsets orders --restore offsets.json\n  troupe connect resume orders",
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completeConnectors
	reset := cmd.Flags().Bool("reset", false, "delete all offsets, so that the connector starts over")
	file := cmd.Flags().String("restore", "", "set the offsets in this `FILE`; - is standard input")
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "only show the offsets that --reset would delete or --restore would set")
	return shell.Prints(a, cmd, func(ctx context.Context, names []string) (o connectorOffsets, err error) {
		name := names[0]
		switch {
		case *reset && *file != "":
			return o, problem.Usage("use only one of them", "--reset and --restore exclude each other")
		case *dry:
			if a.Say(shell.DryRunNote); *file != "" {
				return offsetsFile(a, *file)
			}
		case *reset:
			if err = a.Confirm(*yes, "delete the offsets of "+name+", so that it starts over"); err == nil {
				err = w.Connector(ctx, http.MethodDelete, name, "offsets", nil, nil)
			}
		case *file != "":
			var wanted connectorOffsets
			if wanted, err = offsetsFile(a, *file); err == nil {
				err = w.Connector(ctx, http.MethodPatch, name, "offsets", wanted, nil)
			}
		}
		if p, ok := err.(*problem.Error); ok && strings.Contains(p.What, "STOPPED") {
			err = &problem.Error{What: "connector " + name + " must be stopped before its offsets can be changed", Next: "troupe connect stop " + name}
		}
		if err != nil {
			return o, err
		}
		return o, w.Connector(ctx, http.MethodGet, name, "offsets", nil, &o)
	})
}

func offsetsFile(a *shell.App, name string) (o connectorOffsets, err error) {
	text, err := a.FileOrInput(name)
	if err != nil {
		return o, err
	}
	if text, err = textfile.JSON(shell.InputName(name), text); err != nil {
		return o, problem.Usage("the output of 'troupe connect offsets NAME -o json'", "%v", err)
	}
	if Unmarshal(text, &o) != nil {
		err = problem.Usage("the output of 'troupe connect offsets NAME -o json'", "%s has no offsets", name)
	}
	return o, err
}

// connectorPlugin is a class, with its settings if it was asked for by its name.
type connectorPlugin struct {
	rest.Plugin
	Settings []rest.Setting `json:"settings,omitempty"`
}

type connectorPlugins []connectorPlugin

func (all connectorPlugins) Table() [][]string {
	out := [][]string{{"CLASS", "TYPE", "VERSION"}}
	for _, p := range all {
		out = append(out, []string{p.Class, p.Type, display.OrDash(p.Version)})
	}
	for _, p := range all {
		if p.Settings == nil {
			continue
		}
		out = append(out, nil, []string{shell.LastPart(p.Class)}, []string{"SETTING", "TYPE", "DEFAULT", "EXPLANATION"})
		for _, s := range p.Settings {
			standard := display.OrDash(display.OrEmpty(s.Default))
			if s.Required {
				standard = "required"
			}
			out = append(out, []string{s.Name, strings.ToLower(string(s.Type)), standard, s.Documentation})
		}
	}
	return out
}

func connectPlugins(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "plugins [CLASS...]", Short: "List connector plugins, or show their settings",
		Long: "List the connector classes; --all adds converters, transforms and predicates. With CLASS, show its\n" +
			"settings. The last part of a class name is enough.",
	}
	w := ToWorker(a, cmd)
	cmd.ValidArgsFunction = w.completePlugins
	every := cmd.Flags().Bool("all", false, "converters, transforms and predicates as well")
	return shell.Prints(a, cmd, func(ctx context.Context, classes []string) (out connectorPlugins, err error) {
		var all []rest.Plugin
		query := fmt.Sprintf("?connectorsOnly=%t", !*every && len(classes) == 0)
		if err := w.Ask(ctx, http.MethodGet, []string{"connector-plugins"}, query, nil, &all); err != nil {
			return nil, err
		}
		if len(classes) == 0 {
			for _, p := range all {
				out = append(out, connectorPlugin{Plugin: p})
			}
			return out, nil
		}
		return each(classes, func(class string) (p connectorPlugin, err error) {
			p.Class = class
			for _, one := range all {
				if shell.LastPart(one.Class) == shell.LastPart(class) || strings.TrimSuffix(shell.LastPart(one.Class), "Connector") == class {
					p.Plugin = one
				}
			}
			err = w.Ask(ctx, http.MethodGet, []string{"connector-plugins", p.Class, "config"}, "", nil, &p.Settings)
			if no, ok := err.(*problem.Error); ok && no.Kind == problem.NotFound {
				no.Next = "troupe connect plugins --all"
			}
			return p, err
		})
	})
}

// checkedSetting is a setting as connect validate shows it.
type checkedSetting struct {
	Setting string   `json:"setting"`
	Value   *string  `json:"value"`
	Errors  []string `json:"errors"`
	Takes   []string `json:"takes" doc:"values to choose from; none if there are too many"`
}

type checkedSettings []checkedSetting

func (all checkedSettings) Table() [][]string {
	out := [][]string{{"SETTING", "VALUE", ""}}
	for _, s := range all {
		out = append(out, []string{s.Setting, display.OrDash(display.OrEmpty(s.Value)), strings.Join(s.Errors, " ")})
	}
	return out
}

func connectValidate(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "validate NAME|FILE [KEY=VALUE...]", Short: "Validate a connector configuration", Args: shell.ArgCount(1, -1, "a file, or a name and KEY=VALUE"),
		Long: "Validate a connector configuration and show the value of each setting. Nothing is changed.\n\n" + definitionHelp,
	}
	w := ToWorker(a, cmd)
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (rows checkedSettings, err error) {
		config, _, err := definition(a, args)
		if err != nil {
			return nil, err
		}
		v, err := w.check(ctx, config)
		for _, c := range v.Configs {
			if c.Value.Visible || len(c.Value.Errors) > 0 {
				rows = append(rows, checkedSetting{c.Value.Name, c.Value.Value, c.Value.Errors, c.Value.Recommended})
			}
		}
		if err = errors.Join(append(wrongSettings(v), err)...); err == nil && a.ErrTTY && !a.Quiet {
			a.Say("the configuration is valid")
		}
		return rows, err
	})
}
