package config

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func Command(a *shell.App) *cobra.Command {
	return shell.Noun("config", "Explain, show and change settings of topics, groups and brokers", configDocs(a), configDescribe(a), configAlter(a))
}

const scopeBroker = "broker"

// scopes are the kinds of things that have settings.
var scopes = []struct {
	name string
	keys func() []config.Key
	key  func(name string) (*config.Key, bool)
}{
	{"topic", config.TopicKeys, config.TopicKey}, {"group", config.GroupKeys, config.GroupKey}, {scopeBroker, config.BrokerKeys, config.BrokerKey},
}

// rules finds the owner and the risks of a key, by scope.
var rules = map[string]func(key string) configrules.Rule{
	"topic": configrules.Topic, "group": configrules.Group, scopeBroker: configrules.Broker,
}

// settingDoc is what there is to know about a setting.
type settingDoc struct {
	Key      string   `json:"key"`
	Scope    string   `json:"scope" doc:"topic, group or broker"`
	Type     string   `json:"type"`
	Default  *string  `json:"default" doc:"null for none"`
	Valid    string   `json:"valid,omitempty" doc:"valid values"`
	Update   string   `json:"update" doc:"when it can be changed"`
	Effect   string   `json:"effect" doc:"enforced, no effect (accepted and described), or refused if it would restrict access"`
	Synonyms []string `json:"synonyms,omitempty" doc:"broker settings that supply the value if it is not set, in order of precedence"`
	Doc      string   `json:"doc"`
	Shared   bool     `json:"shared,omitempty" doc:"all nodes of a cluster must have the same value"`
	Owner    string   `json:"owner" doc:"user, broker or reassignment"`
	Risks    []string `json:"risks,omitempty" doc:"the changes that can delete or reject data"`

	found  []string // words that were looked for
	colour bool     // of the terminal it is shown on
}

type settingDocs []settingDoc

// docsInFull is how many settings are explained at length; more make a list.
const docsInFull = 8

func (all settingDocs) Table() (out [][]string) {
	if len(all) <= docsInFull {
		for i, d := range all {
			if i > 0 {
				out = append(out, nil)
			}
			out = append(out, d.rows()...)
		}
		return out
	}
	out = append(out, []string{"KEY", "SCOPE", "TYPE", "DEFAULT", "EFFECT", ""})
	for _, d := range all {
		out = append(out, []string{d.Key, d.Scope, strings.ToLower(d.Type), d.fallback(), d.Effect, d.excerpt()})
	}
	return out
}

func (d settingDoc) fallback() string {
	switch {
	case d.Default == nil:
		return "(none)"
	case *d.Default == "":
		return `""`
	}
	return *d.Default
}

func (d settingDoc) rows() [][]string {
	out := [][]string{{d.Key, "setting of a " + d.Scope}, {"type", strings.ToLower(d.Type)}, {"default", d.fallback()}}
	if d.Valid != "" {
		out = append(out, []string{"must be", d.Valid})
	}
	out = append(out, []string{"change", d.Update}, []string{"effect", d.Effect})
	if len(d.Synonyms) > 0 {
		out = append(out, []string{"falls back to", strings.Join(d.Synonyms, ", ")})
	}
	if d.Shared {
		out = append(out, []string{"shared", "the same on all nodes: a new node with another value is refused"})
	}
	out = append(out, []string{"owner", d.Owner})
	for _, risk := range d.Risks {
		out = append(out, []string{"risk", risk})
	}
	return append(out, []string{"", d.Doc})
}

func docOf(k *config.Key, scope string) settingDoc {
	d := settingDoc{Key: k.Name, Scope: scope, Type: k.Type.String(), Valid: k.Valid.Rule, Effect: string(k.Effect()), Doc: k.Documentation()}
	rule := rules[scope](k.Name)
	d.Owner, d.Risks = rule.Owner.String(), rule.Hazards()
	d.Shared = scope == scopeBroker && k.Shared()
	for _, s := range k.Synonyms {
		if s != k.Name {
			d.Synonyms = append(d.Synonyms, s)
		}
	}
	if !k.Null {
		d.Default = &k.Default
	}
	switch {
	case scope == scopeBroker && k.NeedsRestart():
		d.Update = "in server.properties, with a restart"
	case scope == scopeBroker && k.Update == config.PerBroker:
		d.Update = "while running, for one broker at a time"
	default:
		d.Update = "while running"
	}
	return d
}

func configDocs(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "docs [KEY|WORD...]", Short: "Explain settings, or search them",
		Long: "List all settings, explain the named ones, or find those whose name or description has all the\n" +
			"words. Needs no broker.",
		Example: "  troupe config docs retention.ms\n  troupe config docs retention\n  troupe config docs idle connection\n  troupe config docs -o json",
		ValidArgsFunction: func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return shell.BegunBy(typed, settingNames()), cobra.ShellCompDirectiveNoFileComp
		},
	}
	return shell.Prints(a, cmd, func(_ context.Context, keys []string) (settingDocs, error) {
		var out settingDocs
		if len(keys) == 0 {
			for _, s := range scopes {
				for _, k := range s.keys() {
					out = append(out, docOf(&k, s.name))
				}
			}
			return out, nil
		}
		return findSettings(a, keys)
	})
}

// findSettings explains the settings of these names; what is no name is a word to look for, together with the others.
func findSettings(a *shell.App, args []string) (out settingDocs, err error) {
	var words []string
	for _, name := range args {
		known := len(out)
		for _, s := range scopes {
			if k, ok := s.key(name); ok {
				out = append(out, docOf(k, s.name))
			}
		}
		if len(out) == known {
			words = append(words, name)
		}
	}
	if len(words) > 0 {
		found := searchSettings(words)
		if len(found) == 0 {
			err = unknownSetting(strings.Join(words, " "))
		}
		out = append(out, found...)
	}
	for i := range out {
		out[i].colour = a.OutColour()
	}
	return out, err
}

func settingNames() (out []string) {
	for _, s := range scopes {
		for _, k := range s.keys() {
			out = append(out, k.Name)
		}
	}
	return out
}

func unknownSetting(name string) error {
	p := &problem.Error{What: fmt.Sprintf("no setting %q", name), Next: "troupe config docs", Kind: problem.NotFound}
	if near := display.Nearest(name, settingNames()); near != "" {
		p.Next = fmt.Sprintf("did you mean %s? 'troupe config docs' lists all", near)
	}
	return p
}

func resourceListTable(all admin.ResourceList) (out [][]string) {
	for i, r := range all {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, []string{r.Resource}, []string{"  KEY", "VALUE", "FROM"})
		for _, c := range r.Configs {
			out = append(out, []string{"  " + c.Key, shell.ConfigRowShown(c), c.Source})
		}
	}
	return out
}

func configDescribe(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe RESOURCE...", Short: "Show settings of " + admin.ResourceUsage, Args: shell.ArgCount(1, -1, admin.ResourceUsage),
		Long:              "Show the settings that differ from the defaults, and their source. cluster has the dynamic defaults of all brokers.",
		ValidArgsFunction: a.CompleteResources,
	}
	all := cmd.Flags().Bool("all", false, "show defaults as well")
	return shell.PrintsTable(a, cmd, resourceListTable, func(ctx context.Context, args []string) (admin.ResourceList, error) {
		return shell.WithClient(a, ctx, func(ctx context.Context, c *admin.Client) (admin.ResourceList, error) {
			return c.DescribeConfigs(ctx, args, *all)
		})
	})
}

func configAlter(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "alter RESOURCE", Short: "Change settings of " + admin.ResourceUsage, Args: shell.ArgCount(1, 1, admin.ResourceUsage),
		Example:           "  troupe config alter cluster --set log.retention.ms=30d\n  troupe config alter broker/1 --unset log.retention.ms",
		ValidArgsFunction: a.CompleteResources,
	}
	set, unset := shell.AlterFlags(cmd, resourceKeys)
	alter := shell.Alters(a, cmd)
	return shell.PrintsTable(a, cmd, shell.ChangeRowsTable, func(ctx context.Context, args []string) (admin.Changes, error) {
		if _, err := admin.ParseResource(args[0]); err != nil {
			return nil, err
		}
		configs, err := shell.Alterations(*set, *unset)
		if err != nil {
			return nil, err
		}
		if len(configs) == 0 {
			return nil, problem.Usage("--set KEY=VALUE or --unset KEY", "nothing to alter")
		}
		return alter(ctx, func(ctx context.Context, c *admin.Client, dry bool) (admin.Changes, error) {
			return c.AlterConfigs(ctx, args[0], configs, dry)
		})
	})
}

// resourceKeys are the settings of the resource in args that can be altered; of a broker, if none is named yet.
func resourceKeys(args []string) []config.Key {
	var of admin.Resource
	if len(args) > 0 {
		of, _ = admin.ParseResource(args[0])
	}
	switch {
	case of.Topic != "":
		return config.TopicKeys()
	case of.Group != "":
		return config.GroupKeys()
	}
	return slices.DeleteFunc(slices.Clone(config.BrokerKeys()), func(k config.Key) bool { return k.Update == config.ReadOnly })
}
