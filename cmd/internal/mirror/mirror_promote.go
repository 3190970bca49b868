package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const promoteHelp = `Stop mirroring to the target, for all topics or those of --topics, and report what it lacks.
Stop the source's producers first; the command waits for records in flight. It can be repeated.

If the source is up and something is missing or a transaction is open, nothing is promoted without --force.
If the source is down, the copies are promoted as they are.

The exit code is 0 if the topics are promoted and nothing is missing, and 4 otherwise. Users that the target lacks and
what the mirror leaves out are listed, but do not change the exit code.`

// promotion is what a cluster lacks that is not copied to any more.
type promotion struct {
	Source  string        `json:"source"`
	Target  string        `json:"target"`
	Unknown string        `json:"unknown,omitempty" doc:"why it is unknown what is missing: the source is unreachable, or does not report a group's offsets"`
	Records []missingPart `json:"records"`
	Groups  []mirrorGroup `json:"groups" doc:"groups whose offsets are not synced"`
	Users   mirrorUsers   `json:"users"`

	Promoted bool       `json:"promoted" doc:"false if the command was refused"`
	Topics   []string   `json:"topics,omitempty" doc:"the selection of --topics; the other topics are still mirrored"`
	Items    link.Items `json:"items" doc:"everything on the source that is not simply copied"`
}

type missingPart struct {
	Topic     string `json:"topic" doc:"its name at the source"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from" doc:"the first offset at the source that was not copied"`
	End       *int64 `json:"end" doc:"the end offset, exclusive; null if unknown"`
	Records   *int64 `json:"records"`
	Lost      int64  `json:"lost" doc:"offsets that the source deleted before they were copied"`
	Anew      int64  `json:"anew" doc:"how often it was recreated or truncated at the source; the last records before that may be missing"`
}

type promotions []promotion

func (all promotions) Table() (out [][]string) {
	for i, p := range all {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, []string{oneLine(p.sentence())})
		if len(p.Records) > 0 {
			out = append(out, nil, []string{"TOPIC", "PARTITION", "FROM", "END", "RECORDS", "LOST", "RECREATED"})
		}
		for _, r := range p.Records {
			out = append(out, []string{r.Topic, display.Decimal(r.Partition), display.Decimal(r.From), shell.Maybe(r.End), shell.Maybe(r.Records), display.Decimal(r.Lost), display.Decimal(r.Anew)})
		}
		if len(p.Groups) > 0 {
			out = append(out, nil, []string{"GROUP", "TOPIC", "PARTITION", "AT " + p.Source, "TRANSLATED", "AT " + p.Target})
		}
		for _, g := range p.Groups {
			out = append(out, []string{g.Group, g.Topic, display.Decimal(g.Partition), shell.Maybe(g.Source), shell.Maybe(g.Would), shell.Maybe(g.Target)})
		}
		out = slices.Concat(out, itemLines(p.Items), p.Users.lines(p.Target))
	}
	return out
}

func (p promotion) sentence() string {
	done := fmt.Sprintf("%s no longer mirrors %s", p.Target, p.Source)
	if !p.Promoted {
		done = fmt.Sprintf("nothing was promoted: %s still mirrors %s", p.Target, p.Source)
	} else if p.Topics != nil {
		done = fmt.Sprintf("%s no longer mirrors %s of %s", p.Target, strings.Join(p.Topics, ", "), p.Source)
	}
	switch {
	case p.Unknown != "":
		return done + "; it is unknown whether records after these offsets are missing: " + p.Unknown
	case p.failure() != nil:
		return done + ", and lacks this:"
	case len(p.Items.In(link.LeftOut)) > 0:
		return done + ", and lacks nothing but what is listed below"
	case len(p.Users.Lacking) > 0:
		return done + ", and lacks nothing but users"
	}
	return done + ", and lacks nothing"
}

func (p promotion) failure() *problem.Error {
	const what = "the target lacks, or may lack, records, group offsets or settings"
	switch {
	case !p.Promoted:
		return &problem.Error{What: "nothing was promoted", Why: what, Kind: problem.Unhealthy,
			Next: "resolve what is listed, let the mirror catch up, and repeat; --force accepts the loss and " +
				"promotes anyway"}
	case p.Unknown != "" || len(p.Records)+len(p.Groups)+len(p.Items.Differences()) > 0:
		return &problem.Error{What: "possible data loss", Why: what, Kind: problem.Unhealthy,
			Next: "keep the source's data; unless the mirror keeps offsets, 'troupe mirror --resume' copies the rest"}
	}
	return nil
}

// lacking is what is not at the target. Of a source that is away it has each partition.
func lacking(f mirror.Flow, p *mirror.Progress) promotion {
	out := promotion{Source: f.Source, Target: f.Target, Records: []missingPart{}, Groups: []mirrorGroup{}}
	if away := cmp.Or(p.SourceAway, p.GroupAway); away != nil {
		out.Unknown = away.Error()
	}
	for _, part := range p.Partitions {
		if part.Incomplete() {
			out.Records = append(out.Records, missingPart{part.Topic, part.Partition.Partition, part.Next, atOffset(part.End), atOffset(part.Missing), part.Lost, part.Anew})
		}
	}
	out.Items = p.Items
	differs := map[string]bool{} // a group that has moved may be anywhere
	for _, i := range p.Items.Differences() {
		differs[i.Name] = differs[i.Name] || i.Kind == link.KindGroup
	}
	for _, g := range p.Groups {
		if (g.Down < 0 || g.At < g.Down) && (out.Unknown != "" || differs[g.Group]) {
			out.Groups = append(out.Groups, mirrorGroup{g.Group, g.Topic, g.Partition.Partition, atOffset(g.Up), atOffset(g.Down), atOffset(g.At)})
		}
	}
	return out
}

func mirrorPromote(a *shell.App, m *mirrorFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "promote FILE", Short: "Stop mirroring to a cluster, and report what it lacks", Long: promoteHelp, Args: shell.ArgCount(0, 1, "the mirror file")}
	target := cmd.Flags().String("cluster", "", "`ALIAS` of the cluster to promote, if the file has several targets")
	wait := cmd.Flags().Duration("wait", 10*time.Second, "how long to wait for records in flight")
	force := cmd.Flags().Bool("force", false, "promote although the source is up and something is missing")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (out promotions, err error) {
		flows, err := m.flows(a, cmd, args)
		if err == nil {
			flows, err = into(flows, *target)
		}
		if err != nil {
			return nil, err
		}
		err = eachFlow(ctx, flows, func(ctx context.Context, f mirror.Flow) error {
			s, err := m.open(a, ctx, cmd, f)
			if err != nil {
				return err
			}
			defer s.Close()
			p, promoted, err := s.promote(ctx, *wait, *force)
			if p != nil {
				one := lacking(f, p)
				one.Promoted, one.Topics, one.Users = promoted, s.topics, s.users(ctx, p)
				out = append(out, one)
			}
			return err
		})
		for _, p := range out {
			if failure := p.failure(); err == nil && failure != nil {
				err = failure
			}
		}
		return out, err
	})
}

// promote leaves the flow stopped if all its topics are promoted, and otherwise as it was.
func (s *station) promote(ctx context.Context, wait time.Duration, force bool) (*mirror.Progress, bool, error) {
	before, err := s.wanted(ctx)
	if err != nil {
		return nil, false, err
	}
	state := before
	turn := func(ctx context.Context, to worker.State) error {
		ctx, cancel := context.WithTimeout(ctx, shutdown.Timeout)
		defer cancel()
		state = to
		return s.turn(ctx, to)
	}
	p, promoted, err := s.login.PromoteTopics(ctx, s.merged(), mirror.Promotion{
		Topics: s.topics, Wait: wait, Force: force, Offsets: s.offsets, Stopped: before == worker.StateStopped,
		Stop: func(ctx context.Context) error { return turn(ctx, worker.StateStopped) },
	})
	after := before
	if promoted && s.topics == nil {
		after = worker.StateStopped
	}
	if err = explained(err); state != after {
		err = errors.Join(err, turn(context.WithoutCancel(ctx), cmp.Or(after, worker.StateRunning)))
	}
	return p, promoted, err
}
