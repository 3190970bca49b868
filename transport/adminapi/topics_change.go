package adminapi

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type newTopic struct {
	Name        string             `json:"name" minLength:"1"`
	Partitions  int32              `json:"partitions,omitempty" minimum:"1" doc:"Default: the broker's."`
	Replication int16              `json:"replication,omitempty" minimum:"1" doc:"Default: the broker's."`
	Configs     map[string]*string `json:"configs,omitempty"`
}

func createTopic(ctx context.Context, c *caller, in *struct {
	Destructive
	Body newTopic
}) (admin.Changes, error) {
	return c.CreateTopics(ctx, []string{in.Body.Name}, admin.TopicOptions{
		Partitions: cmp.Or(in.Body.Partitions, -1), Replication: cmp.Or(in.Body.Replication, -1),
		Configs: in.Body.Configs, DryRun: in.DryRun,
	})
}

type topicChange struct {
	Configs    map[string]*string `json:"configs,omitempty" doc:"A null value unsets the setting."`
	Partitions int32              `json:"partitions,omitempty" minimum:"1" doc:"The new total."`
}

func alterTopic(ctx context.Context, c *caller, in *struct {
	Destructive
	Name string `path:"name"`
	Body topicChange
}) (admin.Changes, error) {
	if (len(in.Body.Configs) == 0) == (in.Body.Partitions == 0) { // with both, one could fail and the other apply
		return nil, problem.Usage(`{"configs":{"retention.ms":"60000"}}`, "send either configs or partitions")
	}
	return c.AlterTopics(ctx, []string{in.Name}, alterations(in.Body.Configs), in.Body.Partitions, in.DryRun)
}

// alterations unsets the settings whose value is nil.
func alterations(values map[string]*string) (out []kadm.AlterConfig) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		change := kadm.AlterConfig{Name: key, Value: values[key]}
		if change.Value == nil {
			change.Op = kadm.DeleteConfig
		}
		out = append(out, change)
	}
	return out
}

func deleteTopic(ctx context.Context, c *caller, in *struct {
	Destructive
	Name string `path:"name"`
	ID   string `query:"id" doc:"Refuse unless the topic has this ID."`
}) (admin.Changes, error) {
	plan, err := c.PlanDeleteTopics(ctx, []string{in.Name}, false)
	switch {
	case err != nil:
		return nil, err
	case in.ID != "" && in.ID != protocol.TopicID(plan[0].ID).String():
		return nil, refuse(http.StatusConflict, "the topic has another ID: it was recreated", "review it again")
	case in.DryRun:
		done := "deleted: " + display.Count(len(plan[0].Partitions), "partition")
		return admin.Changes{{Name: in.Name, Done: done, DryRun: true}}, nil
	}
	return c.DeleteTopics(ctx, plan)
}

type trimTarget struct {
	To         string          `json:"to,omitempty" doc:"The first offset to keep: 1234, -10, end, -7d or a time."`
	Partitions []int32         `json:"partitions,omitempty" doc:"Default: all."`
	Offsets    map[int32]int64 `json:"offsets,omitempty" doc:"Instead of both: a plan's offset for each partition."`
}

func (t trimTarget) plan(ctx context.Context, c *caller, topic string) (admin.Trims, error) {
	if exact := len(t.Offsets) > 0; exact == (t.To != "") || exact && len(t.Partitions) > 0 {
		return nil, problem.Usage(`{"to":"-7d"}`, `send either "to", with optional "partitions", or "offsets"`)
	} else if exact {
		return c.PlanTrimExactly(ctx, topic, t.Offsets)
	}
	bound, err := admin.ParseTrim(t.To, time.Now())
	if err != nil {
		return nil, err
	}
	return c.PlanTrim(ctx, []string{topic}, t.Partitions, bound)
}

func trimTopic(ctx context.Context, c *caller, in *struct {
	Destructive
	Name string `path:"name"`
	Body trimTarget
}) (admin.Trims, error) {
	rows, err := in.Body.plan(ctx, c, in.Name)
	if err == nil && !in.DryRun {
		rows, err = c.Trim(ctx, rows)
	}
	for i := range rows {
		rows[i].DryRun = in.DryRun
		if rows[i].Error == kerr.TopicAuthorizationFailed.Error() { // a row keeps only the error's text
			return nil, kerr.TopicAuthorizationFailed
		}
	}
	return rows, cmp.Or(err, rows.Err())
}
