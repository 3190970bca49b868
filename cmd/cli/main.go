package cli

import (
	"cmp"
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Options describe a build of troupe. The zero value is the standard program.
type Options struct {
	// Version and Commit identify the build. Without a Commit, both come from Go's build information, if it has them.
	Version, Commit string
	// Plugins are added to the built-in connectors, converters, transforms and predicates.
	Plugins connect.Plugins
}

// Main runs the command in os.Args and exits the process with its exit code.
func Main(o Options) {
	version, commit = cmp.Or(o.Version, version), cmp.Or(o.Commit, commit)
	if info, ok := debug.ReadBuildInfo(); ok && commit == "unknown" {
		version, commit = built(info, version, commit)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	a := &app{terminal: hostTerminal(), extraPlugins: o.Plugins}
	code := a.runCommand(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}

// runCommand executes one command line and returns its exit code.
func (a *app) runCommand(ctx context.Context, args []string) int {
	a.interrupted = ctx.Done()
	root := a.command()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil {
		a.report(ctx, err)
	}
	return exitCode(ctx, err)
}
