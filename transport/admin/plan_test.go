package admin_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// withOrders connects to a broker whose topic orders has ten records.
func withOrders(t *testing.T) (context.Context, *admin.Client) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	c := must(admin.Connect(ctx, admin.Config{Brokers: troupetest.Start(t).Bootstrap()}))
	t.Cleanup(c.Close)
	must(c.CreateTopics(ctx, []string{"orders"}, admin.TopicOptions{Partitions: 1, Replication: 1}))
	for range 10 {
		must(c.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).First())
	}
	return ctx, c
}

func TestPlansChangeNothingUntilApplied(t *testing.T) {
	t.Parallel()
	ctx, c := withOrders(t)
	orders := []string{"orders"}
	target := must(admin.ParseSeekTarget("6", time.Now()))
	seek := must(c.PlanSeek(ctx, "g", target, []admin.Selection{{Topic: "orders"}}))
	trim := must(c.PlanTrim(ctx, orders, nil, admin.Bound{Kind: admin.BoundOffset, N: 4}))
	deletion := must(c.PlanDeleteTopics(ctx, orders, false))
	start := func() int64 { return must(c.DescribeTopics(ctx, orders, false))[0].Parts[0].Start }
	_, err := c.Lag(ctx, []string{"g"})
	if err == nil || problem.Explain(err).Kind != problem.NotFound || start() != 0 {
		t.Fatalf("after planning: group: %v, log start %d", err, start())
	}

	moved := must(c.Seek(ctx, seek))
	must(c.Trim(ctx, trim))
	if lag := must(c.Lag(ctx, nil))[0].Lag; lag != 4 || start() != 4 || moved[0].DryRun {
		t.Errorf("after applying: lag %d, log start %d, %+v", lag, start(), moved)
	}
	if why := must(diagnose.Why(ctx, c, "g", diagnose.WhyOptions{})); why[0].Status != diagnose.StatusFail {
		t.Errorf("a lagging group without members: %+v", why)
	}
	if done := must(c.DeleteTopics(ctx, deletion)); done[0].Done != "deleted" {
		t.Errorf("%+v", done)
	}
}

// Kafka reads an empty list as "all topics", and an empty filter matches everything.
func TestAnEmptySelectionPlansNoDeletion(t *testing.T) {
	t.Parallel()
	ctx, c := withOrders(t)
	must(c.Seek(ctx, must(c.PlanSeek(ctx, "g", admin.SeekTarget{}, []admin.Selection{{Topic: "orders"}}))))
	if plan, _ := c.PlanTrim(ctx, nil, nil, admin.Bound{Kind: admin.BoundEnd}); len(plan) > 0 {
		t.Errorf("would trim %+v", plan)
	}
	for _, regex := range []bool{false, true} {
		if plan, _ := c.PlanDeleteTopics(ctx, nil, regex); len(plan) > 0 {
			t.Errorf("would delete %+v", plan)
		}
		if plan, _ := c.PlanDeleteGroups(ctx, nil, regex); len(plan) > 0 {
			t.Errorf("would delete %+v", plan)
		}
	}
}

func TestAnIncompleteRequestIsRefused(t *testing.T) {
	ctx, c := withOrders(t)
	orders := []admin.Selection{{Topic: "orders"}}
	must(c.Seek(ctx, must(c.PlanSeek(ctx, "g", admin.SeekTarget{}, orders))))
	errorOf := func(_ any, err error) error { return err }
	like := admin.LikeGroup("g")
	for want, err := range map[string]error{
		"deleting offsets needs": errorOf(c.PlanDeleteOffsets(ctx, "g", nil)),
		"reassignment needs":     errorOf(c.PlanReassign(ctx, nil, admin.ReassignOptions{Nodes: []int32{1}})),
		"transactions needs":     errorOf(c.PlanAbort(ctx, nil, admin.AbortOptions{Producer: -1, Start: -1})),
		"cannot copy":            errorOf(c.PlanShareSeek(ctx, "queue", orders, &like)),
		"password":               errorOf(c.CreateUser(ctx, "alice", admin.UserOptions{})),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
