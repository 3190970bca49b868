package admin

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/history"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// History is the recent activity of a cluster.
type History struct {
	Points  []HistoryPoint `json:"points" nullable:"false" doc:"oldest first; every 10 s, and lately every second"`
	Missing []MissingNode  `json:"missing_nodes,omitempty" doc:"nodes whose share is absent or incomplete"`
	Events  []HistoryEvent `json:"events,omitempty" doc:"oldest first, as the longest-running node saw them"`
}

// HistoryEvent is what happened in the interval before a point.
type HistoryEvent struct {
	Time      int64   `json:"time" doc:"Unix seconds"`
	Down      []int32 `json:"nodes_down,omitempty" doc:"were killed, stopped or fenced"`
	Started   []int32 `json:"nodes_started,omitempty"`
	Elections int64   `json:"leader_changes,omitempty" doc:"partitions that got another leader"`
}

// HistoryPoint describes the interval since the previous point.
type HistoryPoint struct {
	Time     int64   `json:"time" doc:"Unix seconds"`
	BytesIn  int64   `json:"bytes_in" doc:"per second, produced on client connections"`
	BytesOut int64   `json:"bytes_out" doc:"per second, consumed on client connections"`
	Records  float64 `json:"records_in" doc:"per second"`
	P50      int64   `json:"produce_p50_us,omitempty" doc:"estimate for the slowest node; absent without requests"`
	P99      int64   `json:"produce_p99_us,omitempty"`
	Lag      int64   `json:"largest_lag" doc:"offsets, of one group in one topic that the principal may describe"`
	Stored   int64   `json:"stored_bytes" doc:"size of all replicas; of a node that is down, the last known"`
}

// History returns what the running brokers recorded in the last span, at most an hour. It needs DESCRIBE on the
// cluster.
func (c *Client) History(ctx context.Context, span time.Duration) (History, error) {
	list := c.describeBrokersHedged(ctx)
	switch {
	case list.err != nil:
		return History{}, list.err
	case list.load == nil:
		return History{}, &problem.Error{What: "the brokers keep no history", Why: otherBrokers}
	case list.load.Denied:
		return History{}, kerr.ClusterAuthorizationFailed
	}
	now, tags := c.config.Now(), kmsg.Tags{}
	ages := historyAges(now, span)
	tagged.HistoryRequest.Set(&tags, tagged.HistoryQuery{Ages: ages})
	responses, missing := c.probeBrokers(ctx, list, tags)
	sums, uptimes := make([]HistoryPoint, len(ages)-1), map[int32]time.Duration{}
	var witness []*history.Point // of the node with the longest history, which also remembers the nodes that are gone
	var longest time.Duration
	for _, b := range list.Brokers {
		if responses[b.NodeID] == nil {
			continue
		}
		points, _ := tagged.HistoryResponse.Get(responses[b.NodeID])
		if points == nil || len(*points) != len(sums) {
			missing = append(missing, MissingNode{b.NodeID, "the node keeps no history"})
			continue
		}
		for i, p := range *points {
			if p != nil {
				sums[i].add(now.Add(-ages[i]), p)
				uptimes[b.NodeID] = ages[i+1]
			}
		}
		if uptimes[b.NodeID] > longest {
			witness, longest = *points, uptimes[b.NodeID]
		}
	}
	var events []HistoryEvent
	for i, p := range slices.Backward(witness) {
		if p == nil {
			continue
		}
		sums[i].Stored = max(sums[i].Stored, p.ClusterStored)
		if p.Events != nil {
			events = append(events, HistoryEvent{sums[i].Time, p.Events.Down, p.Events.Started, p.Events.Elections})
		}
	}
	missing = append(missing, startedLate(uptimes)...)
	slices.Reverse(sums)
	return History{slices.DeleteFunc(sums, func(p HistoryPoint) bool { return p.Time == 0 }), missing, events}, nil
}

// startedLate names the nodes whose history is clearly shorter than another's. A restart clears it.
func startedLate(uptimes map[int32]time.Duration) (late []MissingNode) {
	var longest time.Duration
	for _, uptime := range uptimes {
		longest = max(longest, uptime)
	}
	for _, id := range slices.Sorted(maps.Keys(uptimes)) {
		if uptime := uptimes[id]; uptime < longest-history.Step {
			late = append(late, MissingNode{id, "before it started, " + uptime.Round(time.Second).String() + " ago"})
		}
	}
	return late
}

// historyAges aligns the intervals with the clock, so that a point keeps its value from one call to the next.
func historyAges(now time.Time, span time.Duration) (ages []time.Duration) {
	for at := now.Truncate(time.Second); len(ages) < 2 || now.Sub(at) <= min(span, history.Span); {
		if age := now.Sub(at); age < history.Recent || at.Truncate(history.Step).Equal(at) {
			ages = append(ages, age)
		}
		at = at.Add(-time.Second)
	}
	return ages
}

func (sum *HistoryPoint) add(end time.Time, p *history.Point) {
	sum.Time = end.Unix()
	sum.BytesIn += int64(p.BytesIn)
	sum.BytesOut += int64(p.BytesOut)
	sum.Records = math.Round(100*(sum.Records+p.Records)) / 100
	sum.Stored += p.Stored
	sum.P50, sum.P99, sum.Lag = max(sum.P50, p.P50), max(sum.P99, p.P99), max(sum.Lag, p.Lag)
}
