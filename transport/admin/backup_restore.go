package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

const (
	// restorePlanWait is longer than a broker's limit for a plan, so that the broker's error arrives.
	restorePlanWait = 5*time.Minute + 30*time.Second
	// restorePoll is the time between requests for the progress of a restore.
	restorePoll = 200 * time.Millisecond
)

// TopicRestore is the plan of a topic's restore, and its progress once it has begun.
type TopicRestore struct {
	Plan        status.RestorePlan `json:"plan"`
	Groups      bool               `json:"groups" doc:"the positions of the plan's groups are restored"`
	AllowDamage bool               `json:"allow_damage"`
	// NotInBackup is counted by the timestamps of the records, which their producers may have chosen.
	NotInBackup *int64 `json:"not_in_backup_offsets" doc:"in the live topic after the latest point, or null"`

	Progress *status.RestoreProgress `json:"progress,omitempty" doc:"absent until the restore has begun"`
}

// PlanTopicRestore checks a restore, and changes nothing. An error may come with a plan: for damage, a name that
// exists, or groups that have members. It needs ALTER on the cluster, and may take minutes.
func (c *Client) PlanTopicRestore(ctx context.Context, req status.RestoreRequest) (TopicRestore, error) {
	if req.Point < 0 || req.Point != 0 && !req.At.IsZero() {
		return TopicRestore{}, problem.Usage("troupe backup list", "choose either a time or a positive point number")
	}
	req.DryRun = true
	plan, err := c.askRestore(ctx, req)
	if plan == nil {
		return TopicRestore{}, err
	}
	r := TopicRestore{Plan: *plan, Groups: req.Groups, AllowDamage: req.AllowDamage}
	if !slices.ContainsFunc(plan.Newer.Topics, func(t status.NewerTopic) bool { return t.Deleted }) {
		r.NotInBackup = c.offsetsAfter(ctx, req.Topic, max(plan.Newer.Latest.Time, plan.Point.Time))
	}
	if err == nil {
		err = c.checkGroupsIdle(ctx, plan.Groups)
	}
	return r, err
}

// RestoreTopic begins a planned restore, from exactly the series and point of the plan. The brokers continue it without
// the client; see AwaitRestore.
func (c *Client) RestoreTopic(ctx context.Context, r TopicRestore) (TopicRestore, error) {
	if len(r.Plan.Topics) != 1 || r.Plan.Series == "" || r.Plan.Point.Point <= 0 {
		return r, problem.Usage("", "the plan needs one topic, a series and a restore point")
	}
	if err := c.checkGroupsIdle(ctx, r.Plan.Groups); err != nil {
		return r, err
	}
	plan, err := c.askRestore(ctx, status.RestoreRequest{
		Topic: r.Plan.Topics[0].Source, As: r.Plan.Topics[0].Name, Series: r.Plan.Series, Point: r.Plan.Point.Point,
		Groups: r.Groups, AllowDamage: r.AllowDamage,
	})
	if plan != nil {
		r.Plan = *plan
	}
	return r, err
}

// offsetsAfter counts the offsets of a topic from its first records after a time on. It is nil if that is unknown.
func (c *Client) offsetsAfter(ctx context.Context, topic string, millis int64) *int64 {
	if c.deletedTopics(ctx, topic)[topic] {
		return nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	rows, err := c.ListOffsets(ctx, []string{topic}, nil, []OffsetQuery{
		{name: "after", timestamp: millis + 1, byTime: true}, {name: "end", timestamp: logEndTimestamp},
	})
	if err != nil {
		return nil
	}
	var sum int64
	for pair := range slices.Chunk(rows, 2) {
		if len(pair) == 2 && pair[0].Offset != nil && pair[1].Offset != nil {
			sum += max(*pair[1].Offset-*pair[0].Offset, 0)
		}
	}
	return &sum
}

// checkGroupsIdle refuses groups with members, whose coordinators would reject the restored positions.
func (c *Client) checkGroupsIdle(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	groups, err := c.ListGroups(ctx, nil, nil)
	var busy []string
	for _, g := range groups {
		if slices.Contains(names, g.Group) && g.State != "Empty" && g.State != "Dead" {
			busy = append(busy, fmt.Sprintf("%q", g.Group))
		}
	}
	if len(busy) == 0 {
		return err
	}
	return &problem.Error{
		What: "cannot restore the positions of groups that have members", Why: strings.Join(busy, ", "),
		Next: "stop their consumers, or restore without --groups", Cause: kerr.NonEmptyGroup,
	}
}

// askRestore waits for its turn: a broker makes only a few plans at once, and refuses the others without any effect.
func (c *Client) askRestore(ctx context.Context, q status.RestoreRequest) (*status.RestorePlan, error) {
	for began := time.Now(); ; {
		plan, err := c.sendRestore(ctx, q)
		if !errors.Is(err, kerr.ThrottlingQuotaExceeded) || time.Since(began) > restorePlanWait {
			return plan, err
		}
		if !sleep.For(ctx, restorePoll) {
			return nil, ctx.Err()
		}
	}
}

// sendRestore sends the request once, to the broker that knows the backup best.
func (c *Client) sendRestore(ctx context.Context, q status.RestoreRequest) (*status.RestorePlan, error) {
	report, err := c.DescribeBackup(ctx)
	if err = cmp.Or(err, report.Unknown()); err != nil {
		return nil, err
	}
	node := slices.MaxFunc(report.Brokers, func(a, b BackupBroker) int {
		rank := map[bool]int{true: 1}
		return cmp.Or(cmp.Compare(rank[a.Enabled], rank[b.Enabled]), cmp.Compare(a.Latest, b.Latest))
	}).Node
	// Responses arrive in order, so on a shared connection this one would delay all others.
	cfg := c.config
	cfg.Options = append(slices.Clip(cfg.Options), kgo.RequestTimeoutOverhead(restorePlanWait))
	own, err := Connect(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer own.Close()
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.RestoreRequest.Set(&req.UnknownTags, q)
	ctx, cancel := context.WithTimeout(ctx, restorePlanWait)
	defer cancel()
	resp, err := req.RequestWith(ctx, own.Broker(int(node)))
	if err != nil && !q.DryRun {
		return nil, &problem.Error{
			What: "the restore may have begun", Why: problem.Explain(err).Error(), Next: "troupe backup status",
			Kind: problem.Explain(err).Kind, Cause: err,
		}
	} else if err != nil {
		return nil, err
	}
	plan, err := tagged.RestoreResponse.Get(&resp.UnknownTags)
	if code := kerr.ErrorForCode(resp.ErrorCode); code != nil {
		return plan, restoreRefusal(q, plan, code, display.OrEmpty(resp.ErrorMessage))
	}
	if plan == nil {
		return nil, cmp.Or[error](err, errBackupUnsupported)
	}
	return plan, nil
}

// restoreRefusal keeps the broker's reason, which names the object, the key or the format.
func restoreRefusal(q status.RestoreRequest, plan *status.RestorePlan, code error, reason string) error {
	p := &problem.Error{What: "cannot restore topic " + q.Topic, Why: cmp.Or(reason, code.Error()), Cause: code}
	switch name := cmp.Or(q.As, q.Topic); {
	case errors.Is(code, kerr.ClusterAuthorizationFailed):
		p.Kind, p.Why = problem.Auth, "a restore needs ALTER on the cluster, also as a dry run"
	case errors.Is(code, kerr.TopicAlreadyExists):
		p.Why = "topic " + name + " exists; a client may have auto-created it"
		p.Next = "restore it under another name with --as NEW, or stop its clients and delete it first: " +
			"troupe topic delete " + name
	case errors.Is(code, kerr.RequestTimedOut):
		p.Kind = problem.Timeout
		if !q.DryRun {
			p.What, p.Next = "the restore may have begun", "troupe backup status"
		}
	case errors.Is(code, kerr.InvalidTopicException):
		p.Kind = problem.Invalid
	case errors.Is(code, kerr.InvalidRequest) && strings.HasPrefix(reason, status.ErrNoPoint.Error()):
		p.Kind, p.Next = problem.NotFound, "troupe backup list"
	case errors.Is(code, kerr.CorruptMessage):
		p.Cause = nil // Kafka's code counts as retriable, and this is not
		if plan != nil && len(plan.Damage)+len(plan.Omitted.Lacking) > 0 {
			p.Next = "choose an earlier point with --point, or restore the rest with --allow-damage"
		}
	}
	return p
}

// AwaitRestore waits until clients are served a restored topic, or, with independent, until it no longer needs the
// backup. It fails if the topic is deleted, or if a problem lasts for Config.Timeout. The last known progress, which
// may be nil, also comes with an error. each may be nil, and is given every progress.
func (c *Client) AwaitRestore(ctx context.Context, id string, independent bool, each func(status.RestoreProgress),
) (last *status.RestoreProgress, _ error) {
	goal := slices.Index(restorePhases, "copying")
	if independent {
		goal = slices.Index(restorePhases, "done")
	}
	for well := time.Now(); ; {
		r, err := c.DescribeBackup(ctx)
		if ctx.Err() != nil {
			return last, ctx.Err()
		}
		i := slices.IndexFunc(r.Restores, func(p status.RestoreProgress) bool { return p.ID == id })
		if err = cmp.Or(err, r.Unknown()); err == nil && i < 0 {
			err = &problem.Error{What: "no broker knows restore " + id, Kind: problem.NotFound}
		}
		if err == nil {
			last = &r.Restores[i]
			if each != nil {
				each(*last)
			}
			if last.Problem != "" {
				err = &problem.Error{
					What: "the restore of " + RestoreName(*last) + " is held up, and the brokers keep retrying",
					Why:  last.Problem, Next: "troupe backup status",
				}
			} else if slices.Index(restorePhases, last.Phase) >= goal && !slices.Contains(r.unseen, id) {
				if last.Topic != "" && c.deletedTopics(ctx, last.Topic)[last.Topic] {
					err = &problem.Error{What: "the restore was cancelled: topic " + last.Topic + " has been deleted"}
				}
				return last, err
			}
		}
		if err == nil {
			well = time.Now()
		} else if time.Since(well) >= c.config.Timeout {
			return last, err
		}
		if !sleep.For(ctx, restorePoll) {
			return last, ctx.Err()
		}
	}
}
