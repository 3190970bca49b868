package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// mirrorView is how far a flow is.
type mirrorView struct {
	Source     string        `json:"source"`
	Target     string        `json:"target"`
	Paused     bool          `json:"paused" doc:"by 'troupe mirror pause', whether a process of the mirror runs or not"`
	Activities []activity    `json:"activities" doc:"connectors and tasks"`
	Away       string        `json:"source_away,omitempty" doc:"why the source could not be queried"`
	Topics     []mirrorTopic `json:"topics"`
	Groups     []mirrorGroup `json:"groups"`
	Users      mirrorUsers   `json:"users"`
	Items      link.Items    `json:"items" doc:"everything on the source that is not simply copied"`
}

type mirrorTopic struct {
	Topic      string     `json:"topic" doc:"its name at the source"`
	Remote     string     `json:"remote" doc:"its name at the target"`
	Partitions int        `json:"partitions"`
	Missing    *int64     `json:"missing" doc:"records not yet on the target; null if the source is unreachable"`
	Lost       int64      `json:"lost" doc:"offsets that the source deleted before they were copied"`
	Anew       int64      `json:"anew" doc:"how often a partition was recreated or truncated at the source"`
	Synced     *time.Time `json:"synced" doc:"time of the last offset sync"`
	Promoted   bool       `json:"promoted"`
}

type mirrorGroup struct {
	Group     string `json:"group"`
	Topic     string `json:"topic" doc:"its name at the target"`
	Partition int32  `json:"partition"`
	Source    *int64 `json:"source_offset" doc:"committed offset on the source; null if unknown"`
	Would     *int64 `json:"translated_offset" doc:"the same position on the target, or slightly earlier; null if not yet known"`
	Target    *int64 `json:"target_offset" doc:"committed offset on the target; null if there is none"`
}

type mirrorViews []mirrorView

func (all mirrorViews) Table() (out [][]string) {
	for i, v := range all {
		if i > 0 {
			out = append(out, nil)
		}
		out = append(out, []string{v.Source + " -> " + v.Target + oneLine(v.trouble())}, nil,
			[]string{"TOPIC", "AT " + v.Target, "PARTITIONS", "MISSING", "LOST", "SYNCED"})
		for _, t := range v.Topics {
			synced := "-"
			if t.Promoted {
				synced = "promoted"
			} else if t.Synced != nil {
				synced = t.Synced.Local().Format(time.DateTime + "Z07:00")
			}
			out = append(out, []string{t.Topic, t.Remote, display.Decimal(t.Partitions), shell.Maybe(t.Missing), display.Decimal(t.Lost), synced})
		}
		if said := v.losses(); len(said) > 0 {
			out = append(append(out, nil), said...)
		}
		if len(v.Groups) > 0 {
			out = append(out, nil, []string{"GROUP", "TOPIC", "PARTITION", "AT " + v.Source, "TRANSLATED", "AT " + v.Target})
		}
		for _, g := range v.Groups {
			out = append(out, []string{g.Group, g.Topic, display.Decimal(g.Partition), shell.Maybe(g.Source), shell.Maybe(g.Would), shell.Maybe(g.Target)})
		}
		out = slices.Concat(out, itemLines(v.Items), v.Users.lines(v.Target))
	}
	return out
}

// losses says in a sentence each what the copies will never have.
func (v mirrorView) losses() (out [][]string) {
	for _, t := range v.Topics {
		if t.Lost > 0 {
			out = append(out, []string{fmt.Sprintf("data loss in %s: %s were deleted at %s before they were copied, by retention or a client", t.Topic, display.Count(int(t.Lost), "offset"), v.Source)})
		}
		if t.Anew > 0 {
			out = append(out, []string{fmt.Sprintf("%s was recreated or truncated at %s: possible data loss. The copy appends the new records and may lack the last old ones. With keep.offsets it stops; delete or promote it", t.Topic, v.Source)})
		}
	}
	return out
}

// trouble is what keeps a mirror from its work, in a sentence.
func (v mirrorView) trouble() string {
	for _, a := range v.Activities {
		if a.Error != "" {
			return fmt.Sprintf(": %s has failed: %s", a.Name, a.Error)
		}
	}
	switch {
	case v.Paused && v.Away != "":
		return ": it is paused; " + v.Away
	case v.Paused:
		return ": it is paused; 'troupe mirror resume' resumes it"
	case v.Away != "":
		return ": " + v.Away
	case len(v.Activities) == 0:
		return ": it has never run"
	case !slices.ContainsFunc(v.Activities, func(a activity) bool { return a.State == "RUNNING" }):
		return ": it is not running"
	}
	return ""
}

// failure is the error of a flow that needs the operator. Lag, a pause and a promotion are none.
func (v mirrorView) failure() error {
	why := v.Away
	if failed := v.Items.In(link.Failed); len(failed) > 0 {
		why = failed[0].String()
	}
	for _, a := range v.Activities {
		if a.State == string(worker.StateFailed) {
			why = a.Name + " has failed"
		}
	}
	if why == "" {
		return nil
	}
	return &problem.Error{What: v.Source + "->" + v.Target + " is unhealthy", Why: oneLine(why), Kind: problem.Unhealthy,
		Next: "resolve the failures in the report"}
}

const statusHelp = `Show mirrored topics, lag, group offsets, and what is left out. The mirror need not be running.
Give the same FILE, or --from and --to, as to 'troupe mirror'. --topics selects among its topics.

The exit code is 4 if a connector, task, topic or group has failed, or the source cannot be checked.`

func atOffset(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}

func mirrorViewOf(f mirror.Flow, p *mirror.Progress) mirrorView {
	v := mirrorView{Source: f.Source, Target: f.Target, Topics: []mirrorTopic{}, Groups: []mirrorGroup{}, Activities: []activity{}}
	v.Items = p.Items
	if away := cmp.Or(p.SourceAway, p.GroupAway); away != nil {
		v.Away = away.Error()
	}
	for _, part := range p.Partitions {
		if len(v.Topics) == 0 || v.Topics[len(v.Topics)-1].Topic != part.Topic {
			v.Topics = append(v.Topics, mirrorTopic{Topic: part.Topic, Remote: part.Remote, Missing: new(int64)})
		}
		t := &v.Topics[len(v.Topics)-1]
		t.Promoted = part.Promoted
		t.Partitions++
		t.Lost += part.Lost
		t.Anew += part.Anew
		if part.Missing < 0 {
			t.Missing = nil
		} else if t.Missing != nil {
			*t.Missing += part.Missing
		}
		if !part.Synced.IsZero() && (t.Synced == nil || part.Synced.After(*t.Synced)) {
			t.Synced = &part.Synced
		}
	}
	for _, g := range p.Groups {
		v.Groups = append(v.Groups, mirrorGroup{g.Group, g.Topic, g.Partition.Partition, atOffset(g.Up), atOffset(g.Down), atOffset(g.At)})
	}
	return v
}

func mirrorStatus(a *shell.App, m *mirrorFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use: "status FILE", Short: "Show mirrored topics, lag and group offsets", Args: shell.ArgCount(0, 1, "the mirror file"),
		Long: statusHelp,
	}
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (out mirrorViews, err error) {
		flows, err := m.flows(a, cmd, args)
		if err != nil {
			return nil, err
		}
		flows = slices.DeleteFunc(flows, func(f mirror.Flow) bool { return !f.Enabled })
		err = eachFlow(ctx, flows, func(ctx context.Context, f mirror.Flow) error {
			s, err := m.open(a, ctx, cmd, f)
			if err != nil {
				return err
			}
			defer s.Close()
			p, err := s.progress(ctx)
			if err != nil {
				return err
			}
			wanted, err := s.wanted(ctx)
			if err != nil {
				return err
			}
			v := mirrorViewOf(f, p)
			v.Paused, v.Users = wanted == worker.StatePaused, s.users(ctx, p)
			v.Activities, err = s.activities(ctx)
			out = append(out, v)
			return err
		})
		for _, v := range out {
			err = cmp.Or(err, v.failure())
		}
		return out, err
	})
}
