package admin

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// LagPoint is the lag of a group at a time.
type LagPoint struct {
	Time int64  `json:"time" doc:"Unix seconds"`
	Lag  *int64 `json:"lag" doc:"offsets, in the topics that the principal may describe; null if unknown"`
}

// GroupHistory returns the lag that the running brokers recorded while they coordinated a group, oldest first, for at
// most an hour. It needs DESCRIBE on the group. Share groups have none.
func (c *Client) GroupHistory(ctx context.Context, group string, span time.Duration) ([]LagPoint, error) {
	list := c.describeBrokersHedged(ctx)
	if list.err != nil {
		return nil, list.err
	}
	now, tags := c.config.Now(), kmsg.Tags{}
	ages := historyAges(now, span)
	tagged.GroupHistoryRequest.Set(&tags, tagged.GroupHistoryQuery{Group: group, Ages: ages})
	responses, missing := c.probeBrokers(ctx, list, tags)
	if len(responses) == 0 && len(missing) > 0 {
		return nil, &problem.Error{What: "no broker reports the group's history", Why: missing[0].Error}
	}
	var points []LagPoint
	for _, b := range list.Brokers {
		if responses[b.NodeID] == nil {
			continue
		}
		lags, _ := tagged.GroupHistoryResponse.Get(responses[b.NodeID])
		if lags == nil || len(*lags) != len(ages)-1 {
			continue
		}
		if points == nil {
			points = make([]LagPoint, len(*lags))
		}
		for i, lag := range *lags {
			points[i].Time = now.Add(-ages[i]).Unix()
			if lag != nil {
				points[i].Lag = lag
			}
		}
	}
	if points == nil {
		return nil, &problem.Error{What: "the brokers keep no history of groups", Why: otherBrokers}
	}
	for len(points) > 0 && points[len(points)-1].Lag == nil {
		points = points[:len(points)-1]
	}
	slices.Reverse(points)
	return points, nil
}
