package migrate

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/cmd/internal/adopt"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/migrate"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const help = `Move a running Kafka cluster to troupe, with its offsets, groups, settings, ACLs, quotas and schemas.

In every step, --from is the old cluster and --to the new one: a profile, or HOST:PORT. The state is in the new cluster,
so any step can be interrupted and repeated, from any machine. Exit code 4 means that the report has a difference.`

const example = `  troupe migrate plan --from old --to new
  troupe migrate start --from old --to new &
  troupe migrate status --from old --to new --wait
  troupe migrate verify --from old --to new
  troupe migrate cutover --from old --to new`

// Command returns troupe migrate.
func Command(a *shell.App) *cobra.Command {
	cmd := shell.Noun("migrate", "Move a running Kafka cluster to troupe, verify it, and move back",
		plan(a), start(a), status(a), verify(a), cutover(a), rollback(a))
	cmd.Long, cmd.Example = help, example
	return cmd
}

// step is a subcommand with the flags that all have.
type step struct {
	*shell.App
	cmd                            *cobra.Command
	from, to, fromConfig, toConfig string
	metadata                       string
	given                          migrate.Options
	optionFlags                    bool // the step has the flags of selects
	sourceOptional                 bool
}

func newStep(a *shell.App, name, short, long string) *step {
	s := &step{App: a, cmd: &cobra.Command{Use: name + " --from CLUSTER --to CLUSTER", Short: short, Long: long,
		Args: shell.ArgCount(0, 0, "no arguments")}}
	f := s.cmd.Flags()
	f.StringVar(&s.from, "from", "", "the old `CLUSTER`: a profile, or HOST:PORT,...")
	f.StringVar(&s.to, "to", "", "the new `CLUSTER`: a profile, or HOST:PORT,...")
	f.StringVar(&s.fromConfig, "from-config", "", "client properties `FILE` for the old cluster")
	f.StringVar(&s.toConfig, "to-config", "", "client properties `FILE` for the new cluster")
	f.StringArrayVar(&s.given.Accept, "accept", nil,
		"tolerate the differences of `KIND:NAME`, where * matches any text; may be repeated")
	for _, flag := range []string{"from", "to"} {
		_ = s.cmd.RegisterFlagCompletionFunc(flag, a.CompleteProfiles) // the flags exist
	}
	return s
}

// selects adds the flags for the stored options.
func (s *step) selects() {
	f, o := s.cmd.Flags(), &s.given
	f.StringSliceVar(&o.Topics, "topics", nil, "copy only these topics and _schemas: names or regular `EXPRESSIONS`")
	f.StringSliceVar(&o.ExcludeTopics, "exclude-topics", nil, "leave out the topics that match these `EXPRESSIONS`")
	f.StringSliceVar(&o.ExcludeGroups, "exclude-groups", nil, "leave out the groups that match these `EXPRESSIONS`")
	f.StringSliceVar(&o.ExcludeSettings, "exclude-settings", nil,
		"leave out the topic settings that match these `EXPRESSIONS`")
	f.StringSliceVar(&o.Skip, "skip", nil, "leave out these `PARTS`: acls, quotas, users")
	f.Int16Var(&o.ReplicationFactor, "replication-factor", 0,
		"give new topics `N` replicas (default: as on the source)")
	f.BoolVar(&o.KeepDeleted, "keep-deleted", false, "keep the copies of topics that are deleted on the source")
	f.BoolVar(&o.ACLsUnchanged, "acls-unchanged", false,
		"copy ACLs as they are, even if they also cover the new cluster's own topics")
	s.optionFlags = true
	s.importsUsers()
}

func (s *step) importsUsers() {
	s.cmd.Flags().StringVar(&s.metadata, "kafka-metadata", "",
		"read SCRAM credentials from this copy of Kafka's metadata `DIRECTORY`")
}

// change overrides the stored options with the flags that were given.
func (s *step) change(o *migrate.Options) {
	if !s.optionFlags {
		o.Accept = slices.Concat(o.Accept, s.given.Accept)
		return
	}
	for flag, set := range map[string]func(){
		"topics":             func() { o.Topics = s.given.Topics },
		"exclude-topics":     func() { o.ExcludeTopics = s.given.ExcludeTopics },
		"exclude-groups":     func() { o.ExcludeGroups = s.given.ExcludeGroups },
		"exclude-settings":   func() { o.ExcludeSettings = s.given.ExcludeSettings },
		"skip":               func() { o.Skip = s.given.Skip },
		"replication-factor": func() { o.ReplicationFactor = s.given.ReplicationFactor },
		"keep-deleted":       func() { o.KeepDeleted = s.given.KeepDeleted },
		"acls-unchanged":     func() { o.ACLsUnchanged = s.given.ACLsUnchanged },
		"throttle":           func() { o.Throttle = s.given.Throttle },
		"accept":             func() { o.Accept = s.given.Accept },
	} {
		if s.cmd.Flags().Changed(flag) {
			set()
		}
	}
}

// prints completes the step's command.
func prints[T any](s *step, table func(T) [][]string, check func() error,
	run func(context.Context, *migrate.Migration) (T, error),
) *cobra.Command {
	return shell.PrintsTable(s.App, s.cmd, table, func(ctx context.Context, _ []string) (none T, err error) {
		s.given.Accept = slices.DeleteFunc(s.given.Accept, func(one string) bool { return one == "" })
		if err = s.given.Validate(); err == nil && check != nil {
			err = check()
		}
		cfg := migrate.Config{Change: s.change}
		if err == nil {
			err = s.readUsers(&cfg)
		}
		if err == nil {
			err = s.connect(ctx, &cfg)
		}
		for _, c := range []*admin.Client{cfg.Source, cfg.Target} {
			if c != nil {
				defer c.Close()
			}
		}
		if err != nil {
			return none, err
		}
		m, err := migrate.Open(ctx, cfg)
		if err != nil {
			return none, err
		}
		defer m.Close()
		return run(ctx, m)
	})
}

func (s *step) readUsers(cfg *migrate.Config) error {
	if s.metadata == "" {
		return nil
	}
	id, credentials, err := adopt.ReadUsers(s.metadata)
	if err != nil {
		return &problem.Error{What: "cannot read --kafka-metadata", Why: err.Error(), Kind: problem.Invalid, Cause: err}
	}
	for _, c := range credentials {
		cfg.Credentials = append(cfg.Credentials, link.Credential(c))
	}
	cfg.CredentialsOf = id
	return nil
}

func (s *step) connect(ctx context.Context, cfg *migrate.Config) error {
	const next = "--from and --to each take a profile, or HOST:PORT with --from-config or --to-config"
	if s.from+s.fromConfig == "" || s.to+s.toConfig == "" {
		return problem.Usage(next, "a migration needs the old and the new cluster")
	}
	from, err := s.Side(s.cmd, s.from, s.fromConfig)
	if err != nil {
		return err
	}
	to, err := s.Side(s.cmd, s.to, s.toConfig)
	if err == nil {
		err = shell.CheckSides(s.cmd, next, from, to)
	}
	if err != nil {
		return err
	}
	address, err := from.AddressConfig()
	if err != nil {
		return err
	}
	acks := kgo.RequiredAcks(kgo.AllISRAcks())
	cfg.Target, err = to.Connect(ctx, acks)
	if err != nil {
		return onSide("--to", err)
	}
	cfg.SourceBrokers = address.Brokers
	cfg.Source, err = from.Connect(ctx, acks)
	if err == nil {
		return nil
	}
	p := onSide("--from", err)
	down := p.Kind != problem.Auth && p.Kind != problem.Invalid
	cfg.SourceError = p
	if down && s.sourceOptional {
		return nil
	}
	if down && s.cmd.Flags().Lookup("failover") != nil {
		p.Next = "check the connection; if the old cluster is lost, --failover takes the copies as they are"
	}
	return p
}

func onSide(flag string, err error) *problem.Error {
	p := *problem.Explain(err)
	p.What = fmt.Sprintf("%s: %s", flag, p.What)
	return &p
}
