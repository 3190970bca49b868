package apply

import (
	"context"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/live"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const exportHelp = `Prints a cluster's resources as YAML for 'troupe apply'.
Schemas need --registry, and connectors --worker.

Secrets are never printed: each becomes a reference to an environment variable, which only creating it needs.`

type documents []manifest.Document

// Export returns the command export.
func Export(a *shell.App) *cobra.Command {
	var f flags
	var kinds []string
	var internal bool
	cmd := &cobra.Command{
		Use: "export", Short: "Print a cluster's resources as YAML", Long: exportHelp,
		Args:    shell.ArgCount(0, 0, "no arguments; select resources with --kind and --scope"),
		Example: "  troupe export > cluster.yaml\n  troupe export --kind topic,acl --scope 'billing\\..*'",
	}
	f.addServers(a, cmd)
	set := cmd.Flags()
	set.StringSliceVar(&kinds, "kind", nil, "export only these `KINDS`, such as topic,acl")
	set.StringArrayVar(&f.scope, "scope", nil, "export only names that match this regular `EXPRESSION` as a whole")
	set.BoolVar(&internal, "internal", false, "include the topics of Connect, Streams, mirrors, registry and audit log")
	writers := shell.OutputWriters{"manifest": func(w io.Writer, v any) error { return v.(documents).write(w) }}
	return shell.PrintsAs(a, cmd, "manifest", writers, documents.table,
		func(ctx context.Context, _ []string) (documents, error) { return f.export(ctx, a, kinds, internal) })
}

func (f *flags) export(ctx context.Context, a *shell.App, words []string, internal bool) (documents, error) {
	kinds, err := parseKinds(words, manifest.Kinds)
	if err != nil {
		return nil, err
	}
	var o plan.Options
	o.Scope, err = matcher(f.scope)
	if err != nil {
		return nil, err
	}
	if len(words) == 0 {
		kinds = f.defaultKinds(a)
	}
	q := live.Query{Want: &manifest.Manifest{}, All: map[manifest.Kind]bool{}, InScope: o.InScope}
	for _, kind := range kinds {
		q.All[kind] = true
	}
	cluster, disconnect, err := f.connect(ctx, a, q)
	if err != nil {
		return nil, err
	}
	defer disconnect()
	have, err := cluster.Read(ctx, q)
	if err != nil {
		if p := *problem.Explain(err); p.Kind == problem.Auth {
			p.Next = "select the kinds that you may describe, as in --kind topic"
			return nil, &p
		}
		return nil, err
	}
	docs, warnings, err := plan.Export(have, plan.Selection{Kinds: q.All, InScope: o.InScope, Protected: internal})
	if err != nil {
		return nil, presentable(err, q.Want)
	}
	omitted, err := cluster.OmittedRegistrySettings(ctx, q, have)
	if err != nil {
		return nil, err
	}
	for _, w := range append(warnings, omitted...) {
		a.Say("warning: %s", w)
	}
	if len(words) == 0 && !a.Quiet {
		if !q.All[manifest.KindSchema] {
			a.Say("schemas are left out without --registry")
		}
		if !q.All[manifest.KindConnector] {
			a.Say("connectors are left out without --worker")
		}
	}
	return append(documents{}, docs...), nil
}

func (f *flags) defaultKinds(a *shell.App) []manifest.Kind {
	kinds := slices.Clone(live.KafkaKinds)
	if a.NamesRegistry() {
		kinds = append(kinds, manifest.KindRegistry, manifest.KindSchema)
	}
	if f.workerAddress(a) != "" {
		kinds = append(kinds, manifest.KindConnector)
	}
	if len(f.scope) > 0 {
		return slices.DeleteFunc(kinds, isGlobal)
	}
	return kinds
}

func (docs documents) write(w io.Writer) error {
	for _, doc := range docs { // a marker before each, so that outputs can be concatenated
		if _, err := io.WriteString(w, "---\n"); err != nil {
			return err
		}
		if err := shell.WriteYAML(w, doc); err != nil {
			return err
		}
	}
	return nil
}

func (docs documents) table() [][]string {
	rows := [][]string{{"KIND", "NAME"}}
	for _, d := range docs {
		name := d.Name + d.Subject + d.Principal + manifest.Entity{User: d.User, Client: d.Client, IP: d.IP}.String()
		if d.Broker != nil {
			name = strconv.Itoa(*d.Broker)
		}
		rows = append(rows, []string{string(d.Kind), name})
	}
	return rows
}
