package httpd

import (
	"context"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group"
)

const (
	// lagRowsMax bounds the positions of groups without members that one scrape shows, about half a KiB each. Groups
	// with members get more: see group.Directory.Lags. How many are left out is shown as well.
	lagRowsMax = 2000
	// lagWait bounds the time a scrape spends on asking for them.
	lagWait = 2 * time.Second
)

// groups shows the coordinators of groups and transactions.
func (c collector) groups(out chan<- prometheus.Metric) {
	m := c.Groups
	if m == nil {
		return
	}
	groups := row{"troupe_groups", "Groups coordinated by this broker, by state.", []string{"state"}}
	for i, state := range group.GroupStates {
		groups.gauge(out, float64(m.Groups[i].Load()), state)
	}
	transactions := row{"troupe_transactional_ids", "Transactional ids coordinated by this broker, by state.", []string{"state"}}
	for i, state := range group.TransactionStates {
		transactions.gauge(out, float64(m.Transactions[i].Load()), state)
	}
	rebalances := row{"troupe_group_rebalances_total", "Rebalances of groups coordinated by this broker, by cause.", []string{"cause"}}
	for i, cause := range incident.Causes {
		rebalances.counter(out, float64(m.Rebalances[i].Load()), cause)
	}
	row{name: "troupe_coordinator_reloads_total", help: "Coordinators and coordinator shards reloaded from the log after a failure."}.counter(out, float64(m.Reloads.Load()))
	row{name: "troupe_coordinator_refusals_total", help: "Groups, transactional ids and members rejected by a broker limit."}.counter(out, float64(m.Refused.Load()))
	row{name: "troupe_coordinator_busy_total", help: "Requests rejected because a coordinator's queue was full; clients retry them."}.counter(out, float64(m.Busy.Load()))
	row{name: "troupe_transaction_timeouts_total", help: "Transactions aborted because they timed out."}.counter(out,
		float64(m.TransactionTimeouts.Load()))
	row{name: "troupe_share_dead_letters_total", help: "Dead-letter records written by share groups for partitions led by this broker."}.counter(out, float64(m.DeadLetters.Load()))
	row{name: "troupe_share_deleted_offsets_total",
		help: "Offsets deleted before a share group received them, in partitions led by this broker.",
	}.counter(out, float64(m.ShareDeleted.Load()))
	row{name: "troupe_share_discarded_records_total",
		help: "Records that share groups discarded at their delivery limit without a dead letter, " +
			"in partitions led by this broker.",
	}.counter(out, float64(m.ShareDiscarded.Load()))
	row{name: "troupe_share_dead_letter_failures_total", help: "Failed dead-letter writes; the records stay pending and the cause is logged."}.counter(out, float64(m.DeadLetterFailures.Load()))
	of := func(name, help string) row { return row{name, help, []string{"topic"}} }
	for i, topic := range []string{protocol.OffsetsTopic, protocol.TransactionsTopic} {
		of("troupe_coordinator_batches_total", "Batches that coordinators appended to their logs.").counter(out, float64(m.Batches[i].Load()), topic)
		of("troupe_coordinator_records_total", "Records that coordinators appended to their logs.").counter(out, float64(m.Records[i].Load()), topic)
		of("troupe_coordinator_records_loaded_total", "Records that coordinators read from their logs.").counter(out, float64(m.Loaded[i].Load()), topic)
		of("troupe_coordinator_records_unknown_total", "Coordinator log records skipped because of their type.").counter(out, float64(m.Unknown[i].Load()), topic)
		of("troupe_coordinator_records_damaged_total", "Coordinator log records that could not be decoded.").counter(out, float64(m.Damaged[i].Load()), topic)
	}
	c.lags(out)
}

func (c collector) lags(out chan<- prometheus.Metric) {
	if c.Lags == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), lagWait)
	defer cancel()
	labels := []string{"group", "topic", "partition"}
	lag := row{"troupe_group_lag_records", "Consumer lag: the high watermark minus the group's committed offset.", labels}.desc()
	age := row{"troupe_group_lag_seconds", "Age of the record that a group reads next; 0 if there is none.", labels}.desc()
	at := row{"troupe_group_committed_offset", "Committed offset of a group.", labels}.desc()
	lags, leftOut := c.Lags(ctx, lagRowsMax)
	row{name: "troupe_group_positions_left_out",
		help: "Committed offsets omitted from this scrape by the series limit or for lack of time.",
	}.gauge(out, float64(leftOut))
	for _, l := range lags {
		partition := strconv.Itoa(int(l.Partition))
		show := func(d *prometheus.Desc, v float64) {
			if m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, v, l.Group, l.Topic, partition); err == nil { // a group's name may be no UTF-8
				out <- m
			}
		}
		show(lag, float64(l.Records))
		show(at, float64(l.Committed))
		show(age, l.Age.Seconds())
	}
}
