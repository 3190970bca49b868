package schema

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type importSummary struct {
	Copied  int  `json:"copied" doc:"versions"`
	Present int  `json:"present" doc:"versions that the target already had"`
	Deleted int  `json:"soft_deleted" doc:"versions soft-deleted at the target, as they are at the source"`
	Configs int  `json:"configs" doc:"subjects and contexts whose compatibility settings were changed"`
	DryRun  bool `json:"dry_run"`
}

func (s *importSummary) Table() [][]string {
	n := strconv.Itoa
	return [][]string{
		{"COPIED", "PRESENT", "SOFT-DELETED", "CONFIGS", "RESULT"},
		{n(s.Copied), n(s.Present), n(s.Deleted), n(s.Configs), display.WouldBe("imported", s.DryRun)},
	}
}

type importFlags struct {
	from, fromConfig    string
	dry, yes, noConfigs bool
}

func importCommand(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "import --from URL [EXPRESSION...]", Short: "Copy schemas from another registry, keeping their ids",
		Long: `Copy all subjects, or those that match, from another registry to --registry. Ids, versions, text,
references, metadata, rule sets, soft-deleted versions, contexts, settings and aliases are kept.

Both registries are compared first; a conflict or an invalid schema changes nothing. The target is in
IMPORT mode meanwhile, and then gets its mode back. Repeat the command to copy what is new.
The source gets only the credentials and TLS settings in --from and --from-config.`,
		Example: "  troupe schema import --from http://old:8081 --dry-run\n" +
			"  troupe schema import --from-config old.properties 'orders.*'",
	}
	i, f := &importFlags{}, cmd.Flags()
	f.StringVar(&i.from, "from", "", "`URL` of the source registry")
	f.StringVar(&i.fromConfig, "from-config", "", "read the source's client properties from this `FILE`")
	f.BoolVar(&i.noConfigs, "no-configs", false, "do not copy settings and aliases")
	f.BoolVar(&i.dry, "dry-run", false, "only compare and validate")
	f.BoolVarP(&i.yes, "yes", "y", false, "do not ask before changing settings or deleting versions of the target")
	run := func(ctx context.Context, target *sr.Client, args []string) (*importSummary, error) {
		source, err := i.readSource(ctx, a, args)
		if err != nil {
			return nil, err
		}
		return i.copy(ctx, a, source, target)
	}
	return shell.Prints(a, cmd, withRegistry(a, run))
}

func (i *importFlags) readSource(ctx context.Context, a *shell.App, expressions []string) (*snapshot, error) {
	if i.from == "" && i.fromConfig == "" {
		return nil, problem.Usage("--from URL", "no source registry given")
	}
	wanted, err := admin.WholeNames(expressions)
	if err != nil {
		return nil, err
	}
	c, err := a.ForeignRegistry(i.from, i.fromConfig)
	if err != nil {
		return nil, err
	}
	source, err := readSnapshot(ctx, c, func(s string) bool { return len(expressions) == 0 || wanted.MatchString(s) })
	if err == nil && !i.noConfigs {
		source.aliases, err = source.readAliases(ctx, c)
	}
	if err == nil && !i.noConfigs {
		source.configs, err = readConfigs(ctx, c, source.scopes())
	}
	if err != nil {
		p := problem.Explain(shell.RegistryProblem(err))
		p.What, p.Next = "source: "+p.What, "check --from; credentials and TLS settings go in --from-config FILE"
		return nil, p
	}
	if len(source.versions) == 0 {
		return nil, &problem.Error{What: "the source has no matching subjects", Kind: problem.NotFound}
	}
	return source, nil
}

func (i *importFlags) copy(ctx context.Context, a *shell.App, source *snapshot, c *sr.Client) (*importSummary, error) {
	p, err := planFor(ctx, source, c)
	if err != nil {
		return nil, err
	}
	if err := p.refusal(a, "nothing was imported"); err != nil {
		return nil, err
	}
	for _, warning := range p.warnings {
		a.Say("warning: %s", warning)
	}
	present := len(source.versions) - len(p.copies)
	summary := &importSummary{len(p.copies), present, len(p.deletes), len(p.configs), i.dry}
	if !a.Quiet {
		for _, change := range p.overwrites {
			a.Say("plan: %s", change)
		}
	}
	if i.dry || p.steps() == 0 {
		return summary, nil
	}
	question := "make " + display.Count(len(p.overwrites), "change") + " to what the target already has"
	if err := a.Confirm(i.yes || len(p.overwrites) == 0, question); err != nil {
		return nil, err
	}
	if err := p.apply(ctx, a, c); err != nil {
		a.Say("the import is incomplete; the same command resumes it")
		return nil, err
	}
	if p, err = planFor(ctx, source, c); err != nil {
		return nil, fmt.Errorf("verifying the import: %w", err)
	}
	if p.steps() > len(p.reserved) { // other registries may forget a deleted ID
		p.conflict("%d versions, %d soft deletes and %d configs are missing; repeat the command",
			len(p.copies), len(p.deletes), len(p.configs))
	}
	if err := p.refusal(a, "the target differs from the source after the import"); err != nil {
		return nil, err
	}
	return summary, nil
}

func planFor(ctx context.Context, source *snapshot, c *sr.Client) (*importPlan, error) {
	target, err := readSnapshot(ctx, c, func(string) bool { return true })
	if err == nil { // also without configs to copy: an alias would redirect writes
		target.configs, err = readConfigs(ctx, c, source.scopes())
	}
	if err != nil {
		return nil, err
	}
	return planImport(source, target), nil
}

// refusal prints the conflicts and returns their error, or nil if there are none.
func (p *importPlan) refusal(a *shell.App, what string) error {
	if len(p.conflicts) == 0 {
		return nil
	}
	for _, conflict := range p.conflicts {
		a.Say("%s", conflict)
	}
	return &problem.Error{What: what, Why: display.Count(len(p.conflicts), "problem"),
		Next: "resolve them, or name the subjects to copy: troupe schema import --from URL EXPRESSION"}
}
