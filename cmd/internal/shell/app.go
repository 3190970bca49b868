package shell

import (
	"net"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// App is one run of the command line: the shell around it and the flags every command shares.
type App struct {
	Terminal
	Brokers []string
	Timeout time.Duration
	Verbose bool
	Quiet   bool
	TLS     tlsFlags
	SASL    SaslFlags

	Connection connectionFlags
	Cmd        *cobra.Command // what runs, once it is known
	settled    bool           // the flags have what -X, files and profiles say
	Completing bool           // for the tab key: nobody is asked anything
	Options    []kgo.Opt      // of properties that are no flag

	ExtraPlugins connect.Plugins // see cli.Options

	WrapConn func(net.Conn) net.Conn // see admin.Config

	flagSide  *App // caches sideOfFlags
	fromFlags bool // this is a side that the global connection flags apply to
}

// Noun is a command that only has sub-commands.
func Noun(use, short string, subs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: OnlySubcommands}
	c.AddCommand(subs...)
	return c
}

// OnlySubcommands shows the help, or says which command might have been meant.
func OnlySubcommands(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	var names []string
	for _, sub := range cmd.Commands() {
		names = append(names, sub.Name())
	}
	next := cmd.CommandPath() + " --help"
	if here := wordHere(cmd.CommandPath(), args[0]); here != "" {
		next = here
	} else if near := display.Nearest(args[0], names); near != "" {
		next = cmd.CommandPath() + " " + near
	}
	return problem.Usage(next, "unknown command %q", cmd.CommandPath()+" "+args[0])
}

// ArgCount checks the number of arguments and says which are wanted.
func ArgCount(low, high int, want string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < low || high >= 0 && len(args) > high {
			return problem.Usage(cmd.CommandPath()+" --help", "%s takes %s", cmd.CommandPath(), want)
		}
		return nil
	}
}

// OneArgAndInput is ArgCount(low, 1, want) for a command whose input users tend to give as a second argument.
func OneArgAndInput(low int, want, input, example string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return problem.Usage(example, "%s takes %s, and reads %s from standard input",
				cmd.CommandPath(), want, input)
		}
		return ArgCount(low, 1, want)(cmd, args)
	}
}
