package debug

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type repairedLog struct {
	Dir    string        `json:"directory"`
	Lost   []lostOffsets `json:"lost" doc:"offset ranges that this replica cannot read"`
	DryRun bool          `json:"dry_run"`
}

type lostOffsets struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

func (r repairedLog) lost() string {
	var ranges []string
	for _, l := range r.Lost {
		ranges = append(ranges, fmt.Sprintf("%d-%d", l.First, l.Last))
	}
	if ranges == nil {
		return "none"
	}
	return strings.Join(ranges, ", ")
}

type repairedLogs []repairedLog

func (all repairedLogs) Table() (out [][]string) {
	for _, r := range all {
		line := fmt.Sprintf("%s %s; lost offsets: %s", r.Dir, display.WouldBe("repaired", r.DryRun), r.lost())
		out = append(out, []string{line})
	}
	return out
}

func logRepair(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "repair DIR", Short: "Give up the corrupt or missing records of a log, so that it opens again",
		Args: shell.ArgCount(1, 1, "the directory of a partition"),
		Long: "Repair the directory of one partition on a stopped broker. Use it only if no replica has the\n" +
			"records: brokers repair each other automatically.\n\n" +
			"Intact batches keep their offsets, and consumers skip the lost ones. Corrupt bytes move to the\n" +
			"set-aside folder, and the next start rebuilds the indexes. A transaction whose marker is lost may\n" +
			"stay open, or take the outcome of its producer's next one. DIR itself may be missing.",
		Example: "  troupe debug log repair /var/lib/troupe/8OU-d6eEQ7ufFz6WY74enQ-0 --dry-run",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	dry := cmd.Flags().Bool("dry-run", false, "show which offsets are lost and change nothing")
	return shell.Prints(a, cmd, func(_ context.Context, args []string) (repairedLogs, error) {
		return repairLog(a, args[0], *yes, *dry)
	})
}

func repairLog(a *shell.App, dir string, yes, dry bool) (repairedLogs, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	tp, ok := storage.ParseDirName(filepath.Base(dir))
	if !ok {
		return nil, problem.Usage("a directory named <topic id>-<partition>", "%s is not the directory of a partition",
			dir)
	}
	fsys, err := osenv.New().LookFS(filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	defer func() { _ = fsys.Close() }()
	lock, err := fsys.Lock(".lock")
	if errors.Is(err, env.ErrLocked) {
		return nil, &problem.Error{What: "a broker is using " + filepath.Dir(dir), Next: "stop it first",
			Kind: problem.Failed}
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = lock.Close() }()
	loss, err := storage.FindLoss(fsys, tp)
	if err != nil {
		return nil, err
	}
	out := repairedLog{Dir: dir, Lost: []lostOffsets{}, DryRun: dry}
	for _, h := range loss.Holes {
		if h.To > h.From {
			out.Lost = append(out.Lost, lostOffsets{h.From, h.To - 1})
		}
	}
	if len(out.Lost) > 0 {
		a.Say("warning: if the topic is tiered, the store may have these records: lower local.retention.ms so that " +
			"consumers get them. If it is also compacted or mirrored, new restore points may still lack them")
	}
	if !dry {
		if err := a.Confirm(yes, "repair "+dir+" and give up these offsets: "+out.lost()); err != nil {
			return nil, err
		}
		if err := loss.Accept(); err != nil {
			return nil, err
		}
	}
	return repairedLogs{out}, nil
}
