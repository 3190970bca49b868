package instance

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// beThread is the member by the streams protocol: it says what the worker has whenever the group wants to hear, and at once when the worker has given something up.
func (m *member) beThread(ctx context.Context) error {
	b := newBeats(m.topology, m.layout, m.Config, m.process, standing{protocol: Streams, id: unique(), instance: m.instance})
	b.join.RebalanceTimeoutMillis = milliseconds(duration(m.client, kgo.RebalanceTimeout))
	m.seat.stand(b.standing)
	for {
		claims, _ := m.seat.claimed()
		resp, err := m.insist(ctx, b.request(claims, m.shelf.progress()))
		if b.epoch == joinEpoch && is(err, kerr.GroupIDNotFound, kerr.InvalidRequest, kerr.UnsupportedVersion, kerr.StreamsInvalidTopologyEpoch) {
			return fmt.Errorf("group %s rejected this instance under the streams protocol: %w: %w", m.group, err, errRefused)
		}
		var n news
		if err == nil {
			n, err = b.hear(resp.(*kmsg.StreamsGroupHeartbeatResponse))
		}
		if err != nil {
			return fmt.Errorf("as a member of streams group %s: %w", m.group, err)
		}
		if m.seat.stand(b.standing); n.tasks != nil {
			m.seat.assign(n.tasks)
		}
		if n.endpoints != nil {
			m.seat.route(n.endpoints)
		}
		if m.seat.complain(n.trouble) {
			m.Log.Warn("the group cannot make progress", "application", m.group, "why", n.trouble)
		}
		if n.describe {
			m.describe(ctx, b.id)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-m.seat.freed:
		case <-time.After(n.interval):
		}
	}
}
