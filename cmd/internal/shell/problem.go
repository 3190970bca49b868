package shell

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Exit codes of every command.
const (
	ExitFailed      = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitUnhealthy   = 4
	ExitAuth        = 5
	ExitTimeout     = 124
	ExitInterrupted = 130
)

var exitCodes = map[problem.Kind]int{
	problem.Failed: ExitFailed, problem.Invalid: ExitUsage, problem.NotFound: ExitNotFound,
	problem.Unhealthy: ExitUnhealthy, problem.Auth: ExitAuth, problem.Timeout: ExitTimeout,
}

// Report prints err on standard error.
func (a *App) Report(ctx context.Context, err error) {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return // the user knows that they interrupted
	}
	for _, each := range problem.Split(err) {
		p := problem.Explain(each)
		a.Say("troupe: %s", p.Error())
		if p.Next != "" {
			a.Say("  try: %s", p.Next)
		}
	}
}

func ExitCode(ctx context.Context, err error) int {
	if err == nil {
		return 0
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return ExitInterrupted
	}
	return exitCodes[problem.Explain(err).Kind]
}
