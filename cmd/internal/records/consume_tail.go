package records

import (
	"errors"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	tailDefault = 10
	tailBare    = "ten" // what pflag passes for --tail without "=N"; distinct from --tail=10
)

// tailFlag accepts --tail, --tail N and --tail=N. pflag leaves the N of the second form among the positional
// arguments, so the flag records where it stood among them.
type tailFlag struct {
	count *int64 // -1 if not given
	flags *pflag.FlagSet
	bare  []int // for each --tail, the index of the next positional argument; -1 for --tail=N
}

func addTailFlag(cmd *cobra.Command, count *int64) *tailFlag {
	*count = -1
	t := &tailFlag{count: count, flags: cmd.Flags()}
	f := t.flags.VarPF(t, "tail", "", "begin `N` records before the end of each partition")
	f.NoOptDefVal, f.DefValue = tailBare, "0" // help shows no default
	// pflag reads a negative N as a shorthand flag. --tail -1 is valid and turns --tail off.
	f = t.flags.VarPF(t, "no-tail", "1", "the same as --tail=-1")
	f.NoOptDefVal, f.Hidden = "-1", true
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) && len(t.bare) > 0 {
			if _, bad := strconv.Atoi(unknown.GetSpecifiedShortnames()); bad == nil {
				return problem.Usage("--tail 10", "--tail does not take a negative number of records")
			}
		}
		return shell.FlagProblem(cmd, err)
	})
	return t
}

func (t *tailFlag) Type() string   { return "int64" }
func (t *tailFlag) String() string { return strconv.FormatInt(*t.count, 10) }

func (t *tailFlag) Set(text string) (err error) {
	if text == tailBare {
		*t.count, t.bare = tailDefault, append(t.bare, t.flags.NArg())
		return nil
	}
	t.bare = append(t.bare, -1)
	*t.count, err = strconv.ParseInt(text, 0, 64)
	return err
}

// take removes the N of --tail N from args and returns the topics. A number is a topic if it is the only argument or
// follows "--". The last --tail wins.
func (t *tailFlag) take(args []string) []string {
	topics, end := slices.Clone(args), len(args)
	if dash := t.flags.ArgsLenAtDash(); dash >= 0 {
		end = dash
	}
	for i, at := range slices.Backward(t.bare) {
		if at < 0 || at >= end || len(topics) == 1 {
			continue
		}
		if n, err := strconv.ParseInt(args[at], 0, 64); err == nil {
			topics, end = slices.Delete(topics, at, at+1), at
			if i == len(t.bare)-1 {
				*t.count = n
			}
		}
	}
	return topics
}
