package admin_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
)

func ordersAt(offset int64) admin.OffsetChanges {
	return admin.OffsetChanges{{Topic: "orders", After: &offset}}
}

func TestTrailingMarkersAreNoLag(t *testing.T) {
	t.Parallel()
	ctx, c := withOrders(t)
	var producers []*kgo.Client
	for _, id := range []string{"a", "b"} { // records at 10 and 11, markers at 12 and 13
		p := must(kgo.NewClient(kgo.SeedBrokers(c.Config().Brokers...), kgo.TransactionalID(id)))
		defer p.Close()
		must(0, p.BeginTransaction())
		must(p.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: make([]byte, 1<<16)}).First())
		producers = append(producers, p)
	}
	for _, p := range producers {
		must(0, p.EndTransaction(ctx, kgo.TryCommit))
	}
	for must(c.Admin.ListCommittedOffsets(ctx, "orders"))["orders"][0].Offset < 14 {
		time.Sleep(time.Millisecond)
	}
	for name, offset := range map[string]int64{"behind": 11, "done": 12, "done too": 12, "past one": 13} {
		must(c.SeekExactly(ctx, name, ordersAt(offset)))
	}
	rows, totals := must(c.SummarizeGroups(ctx)), must(c.Lag(ctx, nil))
	c.MeasureSummaries(ctx, rows)
	for i, want := range []int64{3, 0, 0, 0} {
		why := must(diagnose.WhyGroup(ctx, c, totals[i].Group, 0))[0]
		if *rows[i].Lag != want || rows[i].Topics["orders"] != want || rows[i].Age == nil || totals[i].Lag != want ||
			(why.Status == diagnose.StatusFail) != (want > 0) {
			t.Errorf("want lag %d: %+v, %+v, %+v", want, rows[i], totals[i], why)
		}
	}
}

func TestSeekExactlyAppliesThePlanOrNothing(t *testing.T) {
	t.Parallel()
	ctx, c := withOrders(t)
	must(c.SeekExactly(ctx, "classic", ordersAt(2)))
	must(c.ShareSeek(ctx, "share", ordersAt(2)))
	for i, name := range []string{"classic", "share"} {
		plan := must(c.PlanAnySeek(ctx, name, must(admin.ParseSeekTarget("latest", time.Now())), nil))
		must(c.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).First())
		must(c.SeekExactly(ctx, name, plan.Offsets))
		outside := ordersAt(99)
		outside[0].Before = plan.Offsets[0].After
		for why, stale := range map[string]admin.OffsetChanges{"has changed": ordersAt(0), "outside": outside} {
			_, err := c.SeekExactly(ctx, name, stale)
			if err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: want %q, got %v", name, why, err)
			}
		}
		g, row := must(c.DescribeAnyGroup(ctx, name)), must(c.SummarizeGroups(ctx))[i]
		if g.Type != name || g.Total.Lag != 1 || *row.Lag != 1 {
			t.Errorf("the record produced after the plan must remain: %+v, %+v", g, row)
		}
	}
}
