package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/cmd/internal/adoption"
	"github.com/troupe-broker/troupe/cmd/internal/apply"
	"github.com/troupe-broker/troupe/cmd/internal/backup"
	"github.com/troupe-broker/troupe/cmd/internal/bench"
	"github.com/troupe-broker/troupe/cmd/internal/cluster"
	configcmd "github.com/troupe-broker/troupe/cmd/internal/config"
	"github.com/troupe-broker/troupe/cmd/internal/debug"
	"github.com/troupe-broker/troupe/cmd/internal/demo"
	"github.com/troupe-broker/troupe/cmd/internal/group"
	migratecmd "github.com/troupe-broker/troupe/cmd/internal/migrate"
	mirrorcmd "github.com/troupe-broker/troupe/cmd/internal/mirror"
	"github.com/troupe-broker/troupe/cmd/internal/profile"
	"github.com/troupe-broker/troupe/cmd/internal/records"
	"github.com/troupe-broker/troupe/cmd/internal/schema"
	"github.com/troupe-broker/troupe/cmd/internal/security"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/topic"
)

// rootCommand builds the tree. It does no IO.
func rootCommand(a *shell.App) *cobra.Command {
	root := &cobra.Command{
		Use:           "troupe",
		Short:         "A Kafka-compatible broker, its command line and its tools",
		Long:          rootHelp,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs,
		RunE:          shell.OnlySubcommands,

		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			warnOfSecrets(a, cmd, args)
			return a.SettleFor(cmd)
		},
	}
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	root.SetFlagErrorFunc(shell.FlagProblem)
	f := root.PersistentFlags()
	f.StringSliceVarP(&a.Brokers, "brokers", "b", nil, "bootstrap `HOST:PORT,...` (default $TROUPE_BROKERS, or 127.0.0.1:9092)")
	f.DurationVar(&a.Timeout, "timeout", shell.DefaultTimeout, "timeout of each request")
	f.BoolVarP(&a.Verbose, "verbose", "v", false, "log client activity to standard error")
	f.BoolVarP(&a.Quiet, "quiet", "q", false, "no progress and no summaries on standard error")
	a.TLS.Register(f)
	a.SASL.Register(f)
	a.Connection.Register(f)
	shell.CompleteWords(root, "sasl-mechanism", "SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER", "GSSAPI",
		"AWS_MSK_IAM")
	_ = root.RegisterFlagCompletionFunc("profile", a.CompleteProfiles)
	_ = root.RegisterFlagCompletionFunc("property", shell.CompleteProperties)
	f.VisitAll(func(flag *pflag.Flag) { flag.Hidden = strings.Contains(secureFlags, "--"+flag.Name+" ") })
	addCommands(root, a)
	return root
}

const rootHelp = `troupe is a Kafka-compatible broker in one binary, with a command line that works against any Kafka.
In the groups marked "any Kafka", subcommands for troupe's own features, such as 'topic restore', still need troupe.

Start with:  troupe dev`

// addCommands groups the commands by task. The help keeps the order of the groups, and sorts each one by name.
func addCommands(root *cobra.Command, a *shell.App) {
	add := func(id, title string, cmds ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: id, Title: title})
		for _, c := range cmds {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	secure := &cobra.Command{
		Use:   "security",
		Short: "TLS and SASL flags of clients, and a security check of broker settings",
		Long:  secureHelp,
	}
	secure.AddCommand(server.SecurityCheck(a))

	add("data", "Work with records and topics (any Kafka):", records.Produce(a), records.Consume(a),
		topic.Command(a, backup.TopicRestore(a)))
	add("server", "Run a broker (troupe only):", server.Dev(a), server.Start(a), demo.Command(a), server.Healthcheck())
	add("groups", "Manage consumers and transactions (any Kafka):",
		group.Command(a), records.Peek(a), group.Share(a), group.Streams(a), group.Txn(a))
	add("cluster", "Manage a cluster (any Kafka):",
		cluster.Command(a, server.ClusterRecover(a)), configcmd.Command(a), server.Console(a),
		apply.Apply(a), apply.Diff(a), apply.Export(a))
	add("pipelines", "Build data pipelines (any Kafka):", connectCommand(a), mirrorcmd.Command(a), schema.Command(a))
	add("access", "Control access (any Kafka):", security.User(a), security.ACL(a), security.Quota(a))
	add("secure", "Secure a cluster (troupe only):", security.Role(a), security.Audit(a), server.Cert(a), secure)
	add("migrate", "Migrate (from Kafka to troupe):", migratecmd.Command(a), adoption.Adopt(a))
	add("backup", "Back up and restore (troupe only):", backup.Command(a, server.StoreSettings), server.Restore(a))
	add("diagnose", "Diagnose and measure (any Kafka):",
		debug.Why(a), debug.Doctor(a), debug.Command(a), bench.Command(a))
	add("tools", "Set up the command line:", profile.Command(a), versionCommand(a))
	root.SetHelpCommandGroupID("tools")
	root.SetCompletionCommandGroupID("tools")
}

// secureFlags work on every command and are shown by `troupe help security` alone.
const secureFlags = "--tls --tls-ca --tls-cert --tls-key --tls-skip-verify --user --password --password-file --sasl-mechanism "

const secureHelp = `Flags of every command that connects to a broker or a Connect worker:

  --tls                  use TLS; the next three flags imply it
  --tls-ca FILE          trust the CA certificates in this file: PEM, PKCS12 or JKS
  --tls-cert FILE        client certificate; its key is in the same file or in --tls-key FILE
  --tls-skip-verify      skip server certificate verification (insecure)
  --user NAME            authenticate as this user; the password comes from --password, the first line of
                         --password-file FILE, $TROUPE_PASSWORD or a prompt, in that order
  --sasl-mechanism M     SCRAM-SHA-256 (default), SCRAM-SHA-512, PLAIN, OAUTHBEARER, GSSAPI or AWS_MSK_IAM

-X KEY=VALUE and --config FILE take Kafka client properties; 'troupe profile properties' lists them.
'troupe profile create NAME' saves a connection. 'troupe profile --help' explains the precedence.`
