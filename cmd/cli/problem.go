package cli

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Exit codes of every command.
const (
	exitFailed      = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitUnhealthy   = 4
	exitAuth        = 5
	exitTimeout     = 124
	exitInterrupted = 130
)

var exitCodes = map[problem.Kind]int{
	problem.Failed: exitFailed, problem.Invalid: exitUsage, problem.NotFound: exitNotFound,
	problem.Unhealthy: exitUnhealthy, problem.Auth: exitAuth, problem.Timeout: exitTimeout,
}

// report prints err on standard error.
func (a *app) report(ctx context.Context, err error) {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return // the user knows that they interrupted
	}
	for _, each := range problem.Split(err) {
		p := problem.Explain(each)
		a.say("troupe: %s", p.Error())
		if p.Next != "" {
			a.say("  try: %s", p.Next)
		}
	}
}

func exitCode(ctx context.Context, err error) int {
	if err == nil {
		return 0
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return exitInterrupted
	}
	return exitCodes[problem.Explain(err).Kind]
}
