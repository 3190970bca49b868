// Package apply has the commands apply, diff and export, which keep a cluster's resources as YAML files. Package
// manifest reads the files, live reads and changes the cluster, and plan decides what to change.
package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const applyHelp = `Reads YAML that declares topics, settings, ACLs, roles, quotas, users, schemas and connectors, or
Strimzi's KafkaTopic and KafkaUser. It plans the changes, has the servers validate them, and applies them in order.

A declared resource gets exactly its declared settings: others are reset. Resources, ACLs and role members that the
input lacks are deleted only with --prune, and only of the kinds in the input. 'troupe export' shows the format.`

const diffHelp = `Shows what 'troupe apply' would change with the same flags. It needs only permissions to describe.
The exit code is 0 without differences and 4 with differences; any other code is an error.`

// flags are those of the three commands.
type flags struct {
	files, scope, ignore, pruneKinds           []string
	secretsDir, strimziCluster, worker, caller string
	prune, updateSecrets, dryRun, yes          bool
	throttle                                   int64
}

func (f *flags) addServers(a *shell.App, cmd *cobra.Command) {
	a.RegistryFlag(cmd.Flags())
	cmd.Flags().StringVar(&f.worker, "worker", "",
		"REST API of a Connect worker, `HOST:PORT` or a URL with USER:PASSWORD@ (default $TROUPE_CONNECT)")
}

func (f *flags) addPlanning(a *shell.App, cmd *cobra.Command) {
	f.addServers(a, cmd)
	set := cmd.Flags()
	set.StringArrayVarP(&f.files, "file", "f", nil,
		"a YAML file, a directory to search, or - for standard input; repeat the flag for each `PATH`")
	set.BoolVar(&f.prune, "prune", false, "delete the resources that the input lacks, of the kinds that it has")
	set.StringSliceVar(&f.pruneKinds, "prune-kind", nil, "prune these `KINDS` instead of those in the input")
	set.StringArrayVar(&f.scope, "scope", nil, "prune only names that match this regular `EXPRESSION` as a whole")
	set.StringArrayVar(&f.ignore, "ignore-setting", nil,
		"keep undeclared settings whose key matches this regular `EXPRESSION`")
	set.StringVar(&f.secretsDir, "secrets-dir", "", "read Kubernetes secrets from `DIR`/NAME/KEY")
	set.StringVar(&f.strimziCluster, "strimzi-cluster", "", "read only the Strimzi resources of the cluster `NAME`")
	set.StringVar(&f.caller, "principal", "",
		"your own `PRINCIPAL`, whose access is kept, if a certificate, token or ticket gives it")
	_ = cmd.MarkFlagFilename("file", "yaml", "yml")
}

func noArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return problem.Usage("-f before each file, or -f DIRECTORY", "%s takes no arguments", cmd.CommandPath())
	}
	return nil
}

// Apply returns the command apply.
func Apply(a *shell.App) *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use: "apply -f PATH", Short: "Make a cluster's resources match YAML files", Long: applyHelp, Args: noArguments,
		Example: "  troupe apply -f kafka/ --dry-run\n  troupe apply -f kafka/ --prune --scope 'billing\\..*'",
	}
	f.addPlanning(a, cmd)
	set := cmd.Flags()
	set.BoolVar(&f.dryRun, "dry-run", false, "plan and validate, but change nothing")
	set.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	set.BoolVar(&f.updateSecrets, "update-secrets", false, "also write the secrets that cannot be compared")
	set.Int64Var(&f.throttle, "throttle", 0, "copy new replicas at up to this many `BYTES` a second; 0 is unlimited")
	return shell.Prints(a, cmd, func(ctx context.Context, _ []string) (*Report, error) {
		return f.run(ctx, a, true, (*session).apply)
	})
}

// Diff returns the command diff.
func Diff(a *shell.App) *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use: "diff -f PATH", Short: "Show how a cluster differs from YAML files", Long: diffHelp, Args: noArguments,
		Example: "  troupe diff -f kafka/ --prune",
	}
	f.addPlanning(a, cmd)
	return shell.Prints(a, cmd, func(ctx context.Context, _ []string) (*Report, error) {
		return f.run(ctx, a, false, (*session).diff)
	})
}

func (f *flags) options() (o plan.Options, err error) {
	o = plan.Options{Prune: f.prune, UpdateSecrets: f.updateSecrets}
	if !f.prune && len(f.scope)+len(f.pruneKinds) > 0 {
		return o, problem.Usage("add --prune, or remove them", "--scope and --prune-kind only limit --prune")
	}
	if f.throttle < 0 {
		return o, problem.Usage("", "--throttle cannot be negative")
	}
	prunable := slices.DeleteFunc(slices.Clone(manifest.Kinds), isGlobal)
	o.PruneKinds, err = parseKinds(f.pruneKinds, prunable)
	if err != nil {
		return o, err
	}
	o.Scope, err = matcher(f.scope)
	if err != nil {
		return o, err
	}
	o.Ignore, err = matcher(f.ignore)
	return o, err
}

// isGlobal reports whether a kind configures the servers themselves. Such resources have no name, and always exist.
func isGlobal(kind manifest.Kind) bool {
	return kind == manifest.KindCluster || kind == manifest.KindBroker || kind == manifest.KindRegistry
}

// matcher returns nil without expressions.
func matcher(expressions []string) (func(string) bool, error) {
	if slices.Contains(expressions, "") {
		return nil, problem.Usage("'.*' matches every name", "an expression is empty")
	} else if len(expressions) == 0 {
		return nil, nil
	}
	return admin.Matcher(expressions)
}

// parseKinds reads kinds in any case, also in the plural.
func parseKinds(words []string, known []manifest.Kind) (kinds []manifest.Kind, _ error) {
	var names []string
	for _, kind := range known {
		names = append(names, string(kind))
	}
	for _, word := range words {
		singular := strings.TrimSuffix(strings.ToLower(word), "s")
		i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, singular) })
		if i < 0 {
			return nil, problem.Usage(strings.Join(names, ", "), "invalid kind %q", word)
		}
		kinds = append(kinds, known[i])
	}
	return kinds, nil
}
