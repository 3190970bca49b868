package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const mirrorHelp = `Mirror topics and consumer group offsets from one Kafka to another, until SIGTERM or SIGINT.

FILE is an unchanged MirrorMaker 2 file: clusters = A, B; A.bootstrap.servers; A->B.enabled; A->B.topics.
Stop MirrorMaker first; the mirror resumes from its offsets. Processes with the same file share the work.

Without a file, --from and --to name the clusters, by address or profile. Topics then keep their names, settings and
replication factors, groups follow unless they are in use on the target, and nothing is written to the source.
--config, --user and the TLS flags apply to each address that has no --from-config or --to-config.`

// mirrorFlags say which clusters, if no file does.
type mirrorFlags struct {
	from, to string
	topics   []string
	exact    bool
	findings []connect.Finding // of the file that flows has read

	fromConfig, toConfig string
	sides                map[string][]kgo.Opt // client options by bootstrap servers; nil with a file
}

func (m *mirrorFlags) register(f *pflag.FlagSet) {
	f.StringVar(&m.from, "from", "", "copy from the cluster at `HOST:PORT,...`, or of this profile")
	f.StringVar(&m.to, "to", "", "copy to the cluster at `HOST:PORT,...`, or of this profile")
	f.StringVar(&m.fromConfig, "from-config", "", "read the client properties for the source from this `FILE`")
	f.StringVar(&m.toConfig, "to-config", "", "read the client properties for the target from this `FILE`")
	f.StringSliceVar(&m.topics, "topics", []string{".*"}, "copy these topics, names and regular `EXPRESSIONS`")
	f.BoolVar(&m.exact, "keep-offsets", false, "copy batches unchanged, with the same offsets; the target must be troupe (keep.offsets=true in a file)")
	registerRules(f)
}

func Command(a *shell.App) *cobra.Command {
	var m mirrorFlags
	var resume bool
	cmd := &cobra.Command{
		Use: "mirror FILE | --from HOST:PORT --to HOST:PORT", Short: "Copy topics and groups from one Kafka to another, as MirrorMaker 2 does", Long: mirrorHelp,
		Example: "  troupe mirror mm2.properties\n  troupe mirror --from old:9092 --to new:9092 --topics 'orders.*,bills'\n  troupe mirror status mm2.properties\n  troupe mirror promote mm2.properties",
		Args:    shell.ArgCount(0, 1, "one file"),
	}
	m.register(cmd.PersistentFlags())
	cmd.SetFlagErrorFunc(flagProblem)
	cmd.Flags().BoolVar(&resume, "resume", false, "resume a mirror that was paused or promoted")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && cmd.Flags().NFlag() == 0 {
			return cmd.Help()
		}
		all, err := m.flows(a, cmd, args)
		if err != nil {
			return err
		}
		for _, f := range m.findings {
			if f.Refused {
				return problem.Usage("remove it from the file", "%s", f.Message)
			}
		}
		ctx, stop := shutdown.UntilHangup(cmd.Context())
		defer stop()
		return runMirror(a, ctx, &m, all, resume)
	}
	cmd.AddCommand(mirrorStatus(a, &m), mirrorPause(a, &m), mirrorResume(a, &m), mirrorPromote(a, &m))
	return cmd
}

// flows are those of the file, or the one that the flags describe.
func (m *mirrorFlags) flows(a *shell.App, cmd *cobra.Command, args []string) ([]mirror.Flow, error) {
	const next = "troupe mirror FILE, or troupe mirror --from HOST:PORT --to HOST:PORT"
	var file connect.Config
	switch {
	case len(m.topics) == 0:
		return nil, problem.Usage("omit it for all topics", "--topics is empty")
	case len(args) > 0 && m.from+m.to+m.fromConfig+m.toConfig != "":
		return nil, problem.Usage(next, "a file cannot be combined with --from, --to, --from-config or --to-config")
	case len(args) > 0 && (m.exact || !m.allTopics() && !selects(cmd)):
		return nil, problem.Usage("topics=... or keep.offsets=true in the file", "a file cannot be combined with --topics or --keep-offsets")
	case len(args) > 0:
		warnOfUnused(a, cmd, "set it in the file, as in ALIAS.sasl.jaas.config=...")
		if err := refuseRules(cmd); err != nil {
			return nil, err
		}
		text, err := os.ReadFile(args[0])
		if err != nil {
			return nil, &problem.Error{What: "cannot read the mirror file", Why: err.Error(), Next: next, Kind: problem.Invalid, Cause: err}
		}
		if file, err = properties.SettingsMap(string(text)); err != nil {
			return nil, &problem.Error{What: "cannot read " + args[0], Why: err.Error(), Kind: problem.Invalid}
		}
	case m.from+m.fromConfig == "" || m.to+m.toConfig == "":
		return nil, problem.Usage(next, "a mirror needs a source and a target cluster")
	default:
		if err := m.settleSides(a, cmd); err != nil {
			return nil, err
		}
		file = m.file()
		addRules(file, cmd)
	}
	m.findings = mirror.Review(file)
	for _, f := range m.findings {
		if !f.Refused {
			a.Say("warning: %s", f.Message)
		}
	}
	for _, alias := range file.List("clusters") {
		if strings.HasPrefix(file[alias], "->") {
			a.Say("warning: a space ends the key %q, so its line is ignored; remove the spaces around ->", alias)
		}
	}
	flows, err := mirror.Flows(file)
	if err != nil {
		return nil, &problem.Error{What: "cannot start the mirror", Why: err.Error(), Kind: problem.Invalid, Cause: err}
	}
	return flows, nil
}

func (m *mirrorFlags) allTopics() bool { return slices.Equal(m.topics, []string{".*"}) }

// selects reports whether --topics selects among the mirror's topics for this command.
func selects(cmd *cobra.Command) bool { return cmd.Name() == "status" || cmd.Name() == "promote" }

// file is what the flags would be in a file. Internal topics are at the target, so that the source need only be read.
func (m *mirrorFlags) file() connect.Config {
	return connect.Config{
		"clusters": "source, target", "source.bootstrap.servers": m.from, "target.bootstrap.servers": m.to,
		"source->target.enabled": "true", "topics": strings.Join(m.topics, ","), "emit.heartbeats.enabled": "false",
		"keep.offsets": strconv.FormatBool(m.exact), "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy", "offset-syncs.topic.location": "target",
		"replication.factor": "-1", "offset-syncs.topic.replication.factor": "-1", "checkpoints.topic.replication.factor": "-1",
		"refresh.topics.interval.seconds": "5", "refresh.groups.interval.seconds": "5",
		"emit.checkpoints.interval.seconds": "5", "sync.group.offsets.enabled": "true", "sync.group.offsets.interval.seconds": "5",
		"sync.topic.configs.interval.seconds": "5", "sync.topic.acls.interval.seconds": "5",
	}
}

// into are the flows that copy something, to one cluster: the one of this alias, or the only one there is.
func into(flows []mirror.Flow, target string) (out []mirror.Flow, err error) {
	var targets []string
	for _, f := range flows {
		if f.Enabled && !slices.Contains(targets, f.Target) {
			targets = append(targets, f.Target)
		}
		if f.Enabled && (f.Target == target || target == "") {
			out = append(out, f)
		}
	}
	if len(out) == 0 || target == "" && len(targets) > 1 {
		return nil, problem.Usage("--cluster "+strings.Join(targets, "|"), "name one target cluster")
	}
	return out, nil
}

// resolved is a flow with the values that its references stand for: for commands that reach the clusters themselves.
func resolved(f mirror.Flow) (mirror.Flow, error) {
	providers, err := secret.New(f.Worker)
	if err != nil {
		return f, err
	}
	var wrong [2]error
	f.Worker, _, wrong[0] = providers.Resolve(f.Worker)
	f.Connectors = slices.Clone(f.Connectors)
	for i, c := range f.Connectors {
		if f.Connectors[i], _, err = providers.Resolve(c); err != nil {
			wrong[1] = err
		}
	}
	return f, errors.Join(wrong[:]...)
}

func arrow(f mirror.Flow) string { return f.Source + "->" + f.Target }

// eachFlow does something for flows one after the other, and says of an error which flow it is about.
func eachFlow(ctx context.Context, flows []mirror.Flow, do func(context.Context, mirror.Flow) error) error {
	for _, f := range flows {
		if err := do(ctx, f); err != nil {
			return fmt.Errorf("%s: %w", arrow(f), err)
		}
	}
	return nil
}
