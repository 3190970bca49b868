package adminapi

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func backupRoutes() []route {
	return []route{
		get("/cluster/backup", "Get the state of the backup and of the restores", getClusterBackup),
		post("/topics/{name}/restore", "Begin to restore a topic from the backup", restoreTopic).
			withTimeout(15 * time.Minute),
	}
}

func getClusterBackup(ctx context.Context, c *caller, _ *struct{}) (admin.BackupReport, error) {
	return c.DescribeBackup(ctx)
}

type restoreChoice struct {
	As          string  `json:"as,omitempty" doc:"The name of the restored topic. Default: the same."`
	Series      string  `json:"series,omitempty" doc:"From the plan. Optional only in a dry run."`
	Point       int64   `json:"point,omitempty" minimum:"1" doc:"From the plan. Optional only in a dry run."`
	At          *string `json:"at,omitempty" doc:"In a dry run: the last point up to this time."`
	Groups      bool    `json:"groups,omitempty" doc:"Also restore the positions of its groups."`
	AllowDamage bool    `json:"allow_damage,omitempty" doc:"Restore it although objects are missing."`
}

// restoreTopic does not wait: GET /cluster/backup has the progress under the ID in the plan.
func restoreTopic(ctx context.Context, c *caller, in *struct {
	Destructive
	Name string `path:"name"`
	Body restoreChoice
}) (admin.TopicRestore, error) {
	b := in.Body
	if !in.DryRun && (b.Series == "" || b.Point == 0) { // the latest point may be another than the one reviewed
		return admin.TopicRestore{}, problem.Usage("?dry_run=true returns them", "send the series and point of a plan")
	}
	var at time.Time
	if b.At != nil {
		var err error
		at, err = admin.ParseTime(*b.At, c.Config().Now())
		if err != nil {
			return admin.TopicRestore{}, problem.Usage("2026-05-01T10:00:00Z, or an age such as 90m", "at: %v", err)
		}
	}
	r, err := c.PlanTopicRestore(ctx, backup.TopicRequest{
		Topic: in.Name, As: b.As, Series: b.Series, Point: b.Point, At: at, Groups: b.Groups,
		AllowDamage: b.AllowDamage,
	})
	if err != nil || in.DryRun {
		return r, err
	}
	return c.RestoreTopic(ctx, r)
}
