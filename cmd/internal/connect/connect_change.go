package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const definitionHelp = `Define a connector by a file, by KEY=VALUE arguments, or by both; arguments override the file. The file has JSON
(a Kafka Connect REST request, or only its config) or connect-standalone properties. - is standard input.
The connector's name is NAME, or else the setting name.

'troupe connect plugins' lists the classes, and 'troupe connect plugins CLASS' their settings.`

// definition is a connector as its creator describes it, and the state in which a file has it begin, if one does.
func definition(a *shell.App, args []string) (config connect.Config, state string, err error) {
	typed, config := connect.Config{}, connect.Config{}
	for _, arg := range args {
		key, value, pair := strings.Cut(arg, "=")
		info, missing := os.Stat(arg)
		switch {
		case arg == "-" || missing == nil && !info.IsDir():
			if config, state, err = definitionFile(a, arg); err != nil {
				return nil, "", err
			}
		case pair && key != "":
			typed[key] = value
		case strings.ContainsAny(arg, "/.") || typed["name"] != "":
			return nil, "", problem.Usage("troupe connect create NAME|FILE [KEY=VALUE...]", "%q is neither a file nor KEY=VALUE", arg)
		default:
			typed["name"] = arg
		}
	}
	for key, value := range typed {
		config[key] = value
	}
	if config["name"] == "" {
		return nil, "", problem.Usage("troupe connect create NAME KEY=VALUE..., or name=NAME in the file", "the connector has no name")
	}
	return config, state, nil
}

// definitionFile reads JSON or properties.
func definitionFile(a *shell.App, name string) (config connect.Config, state string, err error) {
	text, err := a.FileOrInput(name)
	if err != nil {
		return nil, "", err
	}
	name = shell.InputName(name)
	decoded, _ := textfile.DecodeLegacy(name, text) // either parser reports the error
	if strings.HasPrefix(decoded, "```") {
		return nil, "", problem.Usage("", "%s: line 1: remove the Markdown fence", name)
	}
	if textfile.IsJSON(decoded) {
		if text, err = textfile.JSON(name, text); err != nil {
			return nil, "", problem.Usage("", "%v", err)
		}
		var whole rest.Created
		var bare rest.Config
		if err := json.Unmarshal(text, &whole); err != nil || whole.Config == nil {
			if err := json.Unmarshal(text, &bare); err != nil {
				return nil, "", problem.Usage(`{"name": …, "config": {…}}, or the settings alone`, "%s is not a valid JSON connector definition: %v", name, err)
			}
			return bare.Set(), "", nil
		}
		config = whole.Config.Set()
		if whole.Name != "" {
			config["name"] = whole.Name
		}
		return config, string(whole.InitialState), nil
	}
	if config, err = properties.SettingsMap(string(text)); err != nil {
		return nil, "", problem.Usage("", "%s: %v", name, err)
	}
	return config, state, nil
}

// check says what is wrong with a configuration, setting by setting. What the worker does not answer by itself is left to who makes the connector.
func (w *WorkerClient) check(ctx context.Context, config connect.Config) (v rest.Validation, err error) {
	class := config["connector.class"]
	if class == "" {
		return v, problem.Usage("connector.class=CLASS; troupe connect plugins lists them", "the connector has no connector.class")
	}
	err = w.Ask(ctx, http.MethodPut, []string{"connector-plugins", shell.LastPart(class), "config", "validate"}, "", config, &v)
	if p, ok := err.(*problem.Error); ok && strings.Contains(p.What, "Failed to find any class") {
		err = w.unknownClass(ctx, class)
	}
	for _, warning := range v.Warnings {
		w.App.Say("warning: %s", display.Visible(warning))
	}
	return v, err
}

// unknownClass is the problem of a class that the worker does not have, with the nearest one that it has.
func (w *WorkerClient) unknownClass(ctx context.Context, class string) error {
	p := &problem.Error{What: fmt.Sprintf("no connector class %q", class), Next: "troupe connect plugins", Kind: problem.NotFound}
	var all []rest.Plugin
	if err := w.Ask(ctx, http.MethodGet, []string{"connector-plugins"}, "", nil, &all); err != nil {
		return p
	}
	var names []string
	for _, one := range all {
		names = append(names, strings.TrimSuffix(shell.LastPart(one.Class), "Connector"))
	}
	if near := display.Nearest(strings.TrimSuffix(shell.LastPart(class), "Connector"), names); near != "" {
		p.Next = fmt.Sprintf("did you mean %s? 'troupe connect plugins' lists all", near)
	}
	return p
}

// wrongSettings has a problem for each setting that is wrong.
func wrongSettings(v rest.Validation) (out []error) {
	for _, c := range v.Configs {
		for _, text := range c.Value.Errors {
			if _, why, found := strings.Cut(text, "for configuration "+c.Value.Name+": "); found {
				text = fmt.Sprintf("invalid value %q: %s", display.OrEmpty(c.Value.Value), why)
			}
			p := problem.Usage("troupe connect plugins "+shell.LastPart(v.Name)+" explains it", "%s: %s", c.Value.Name, strings.TrimSuffix(text, "."))
			if len(c.Value.Recommended) > 0 {
				p.Next = c.Value.Name + "=" + strings.Join(c.Value.Recommended, "|")
			} else if doc := c.Definition.Documentation; doc != "" {
				p.Next = c.Value.Name + ": " + doc
			}
			out = append(out, p)
		}
	}
	return out
}

func connectCreate(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME|FILE [KEY=VALUE...]", Short: "Create a connector and report its state", Long: "Create a connector and report its state.\n\n" + definitionHelp,
		Example: "  troupe connect create lines connector.class=FileStreamSource file=/var/log/syslog topic=lines\n  troupe connect create orders.json tasks.max=4",
		Args:    shell.ArgCount(1, -1, "a file, or a name and KEY=VALUE"),
	}
	w := ToWorker(a, cmd)
	replace := cmd.Flags().Bool("replace", false, "if the connector exists, replace its configuration")
	state := cmd.Flags().String("state", "running", "initial state: running, paused or stopped")
	shell.CompleteWords(cmd, "state", "running", "paused", "stopped")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (connectorRows, error) {
		config, initial, err := definition(a, args)
		if err != nil {
			return nil, err
		}
		if initial != "" && !cmd.Flags().Changed("state") {
			*state = strings.ToLower(initial)
		}
		target, err := shell.OneOf("state", []string{*state}, "running", "paused", "stopped")
		if err != nil {
			return nil, err
		}
		v, err := w.check(ctx, config)
		if err != nil {
			return nil, err
		}
		if wrong := wrongSettings(v); len(wrong) > 0 {
			return nil, errors.Join(wrong...)
		}
		name, want := config["name"], worker.State(strings.ToUpper(target[0]))
		put := *replace && want == worker.StateRunning // which makes one that is not there, but only to run
		if !put {
			err = w.Ask(ctx, http.MethodPost, []string{"connectors"}, "", map[string]any{"name": name, "config": config, "initial_state": want}, nil)
		}
		if p, ok := err.(*problem.Error); ok && strings.Contains(p.What, "already exists") {
			p.Next, put = "--replace updates its configuration", *replace
		}
		if put {
			want = w.wanted(ctx, name)
			err = w.Connector(ctx, http.MethodPut, name, "config", config, nil)
		}
		if err != nil {
			return nil, err
		}
		return w.settle(ctx, []string{name}, want)
	})
}

// wanted is what a connector was told to do; a new one runs.
func (w *WorkerClient) wanted(ctx context.Context, name string) worker.State {
	var s rest.Status
	if err := w.Connector(ctx, http.MethodGet, name, "status", nil, &s); err == nil && slices.Contains([]worker.State{worker.StatePaused, worker.StateStopped}, s.Connector.State) {
		return s.Connector.State
	}
	return worker.StateRunning
}

// tasksWait is how long a connector may take to find what its tasks are. One that has none after that has nothing to do.
const tasksWait = 3 * time.Second

// settle waits until connectors do what they were told, or have failed, and says which it is.
func (w *WorkerClient) settle(ctx context.Context, names []string, want worker.State) (rows connectorRows, err error) {
	began := time.Now()
	for _, name := range names {
		for {
			row, done, failed := w.settled(ctx, name, want, time.Since(began))
			if !done {
				select {
				case <-ctx.Done():
					return rows, ctx.Err()
				case <-time.After(100 * time.Millisecond):
				}
				continue
			}
			if err = errors.Join(err, failed); row.Connector != "" {
				rows = append(rows, row)
			}
			break
		}
	}
	return rows, err
}

// settled looks once whether there is anything to wait for.
func (w *WorkerClient) settled(ctx context.Context, name string, want worker.State, waited time.Duration,
) (row connectors.Connector, done bool, err error) {
	var info rest.Info
	var s rest.Status
	if err = w.Connector(ctx, http.MethodGet, name, "", nil, &info); err != nil {
		return row, true, err
	}
	_ = w.Connector(ctx, http.MethodGet, name, "status", nil, &s) // there is none yet of one that was just made
	row = connectors.Summarize(info.Config, &s)
	row.Connector, row.Type = name, info.Type
	busy := len(s.Tasks) != len(info.Tasks) || slices.ContainsFunc(s.Tasks, func(t rest.TaskStatus) bool { return t.State != want })
	idle := want == worker.StateRunning && len(s.Tasks) == 0 && waited < tasksWait
	switch {
	case row.State == worker.StateFailed:
		why, _, _ := strings.Cut(row.Error, "\n")
		return row, true, &problem.Error{What: fmt.Sprintf("connector %s has failed", name), Why: why, Next: "troupe connect status " + name, Kind: problem.Unhealthy}
	case row.State == want && !busy && !idle:
		return row, true, nil
	case waited > w.App.Timeout:
		return row, true, &problem.Error{What: fmt.Sprintf("connector %s is not yet %s", name, strings.ToLower(string(want))), Next: "troupe connect status " + name, Kind: problem.Timeout}
	}
	return row, false, nil
}
