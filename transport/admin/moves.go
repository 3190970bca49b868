package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// Move is a partition whose replicas change, or would.
type Move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas" doc:"current replicas, preferred leader first"`
	Target    []int32 `json:"target" doc:"target replicas"`
	Bytes     int64   `json:"bytes" doc:"to copy between nodes; -1 if the partition's size is unknown"`
	State     string  `json:"state" doc:"planned, moving, moved, taken back (cancelled), deleted or failed"`
	Error     string  `json:"error,omitempty"`
	Reason    string  `json:"reason,omitempty" doc:"why a rebalance moves it"`

	pinning protocol.Pinning
	pinOnly bool // done once it is accepted
	// incidental says that the move is for the sake of a node, so it is no failure if its topic is deleted.
	incidental bool
	size       int64     // of one replica, in bytes
	seen       time.Time // when it was last known to be on its way
	retryAt    time.Time // see awaitsReport
}

// States of a move.
const (
	MovePlanned   = "planned"
	MoveMoving    = "moving"
	MoveDone      = "moved"
	MoveCancelled = "taken back"
	MoveFailed    = "failed"
	MoveDeleted   = "deleted" // the topic was deleted during a drain or a rebalance
)

type Moves []Move

// Bytes is what all have to copy; -1 if that is not known of one of them.
func (all Moves) Bytes() (sum int64) {
	for _, m := range all {
		if m.Bytes < 0 {
			return -1
		}
		sum += m.Bytes
	}
	return sum
}

func (all Moves) Count(state string) (n int) {
	for _, m := range all {
		if m.State == state {
			n++
		}
	}
	return n
}

// ofNodes marks the moves as incidental.
func (all Moves) ofNodes() Moves {
	for i := range all {
		all[i].incidental = true
	}
	return all
}

// added are the nodes that are to get a replica.
func (m Move) added() []int32 { return WithoutNodes(m.Target, m.Replicas) }

// WithoutNodes returns a copy of ids without the others.
func WithoutNodes(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}

// Bounds of moving.
const (
	MovesAtOnce = 20                     // partitions, unless --at-once says otherwise: copying takes disks and network from clients
	moveLook    = 200 * time.Millisecond // between two looks at what has arrived
	moveLost    = 5 * time.Second        // without a sign that a partition still moves: somebody has changed its target
)

// mover has a cluster move replicas, and watches.
type mover struct {
	client *Client
	all    Moves
	atOnce int
	failed failed

	refusedAt  time.Time // when the controller first refused a move for lack of space
	checkedAt  time.Time // see checkStalls
	stalls     map[TopicPartition]stall
	sourceless int
	offline    int
}

// Reassign has the cluster move what is planned, some partitions at a time, and returns when that is done or has failed. What has begun when ctx ends goes on,
// and is not throttled any more: a throttle that stays would slow down replicas that nobody thinks of then.
func (c *Client) Reassign(ctx context.Context, planned Moves, how MoveLimits) (Moves, error) {
	return c.reassign(ctx, planned, how, false)
}

// ReassignResumably is Reassign for a caller that will run again: the throttle stays if it ends while partitions move.
func (c *Client) ReassignResumably(ctx context.Context, planned Moves, how MoveLimits) (Moves, error) {
	return c.reassign(ctx, planned, how, true)
}

// endThrottle removes the throttle, unless it is to be kept for moves that are still in progress.
func (m *mover) endThrottle(ctx context.Context, t *throttle, keep bool) {
	switch moving := m.all.Count(MoveMoving) > 0; {
	case moving && keep:
		m.client.warn("the throttle stays; run the command again to finish the moves and remove it")
		return
	case moving:
		m.client.warn("the throttle is removed, so the moves continue without it")
	}
	t.remove(context.WithoutCancel(ctx))
}

func (c *Client) reassign(ctx context.Context, planned Moves, how MoveLimits, keepThrottle bool) (Moves, error) {
	m := &mover{client: c, all: planned, atOnce: max(1, how.AtOnce), checkedAt: time.Now()}
	if how.Throttle > 0 && len(planned) > 0 {
		t, err := newThrottle(ctx, c, planned)
		if err == nil {
			defer m.endThrottle(ctx, t, keepThrottle)
			err = t.set(ctx, how.Throttle)
		}
		if err != nil {
			return planned, c.Explain(err)
		}
	}
	draw := c.config.Progress != nil
	for {
		if err := m.step(ctx); err != nil {
			return m.all, m.interrupted(err)
		}
		if m.all.Count(MovePlanned)+m.all.Count(MoveMoving) == 0 {
			break
		}
		if draw {
			c.config.Progress(m.progress(ctx))
		}
		select {
		case <-ctx.Done():
			return m.all, m.interrupted(ctx.Err())
		case <-time.After(moveLook):
		}
	}
	if draw {
		c.config.Progress("")
	}
	m.lead(ctx)
	return m.all, m.failed.err()
}

// interrupted says what goes on without the command.
func (m *mover) interrupted(err error) error {
	if n := m.all.Count(MoveMoving); n > 0 {
		m.client.warn("%s still moving; 'troupe topic reassign' shows them, and --cancel cancels them", display.Are(n, "partition"))
	}
	return m.client.Explain(err)
}

// step notes what has arrived, and begins with as many others as there is room for.
func (m *mover) step(ctx context.Context) error {
	ctx, cancel := m.client.WithTimeout(ctx)
	defer cancel()
	if m.all.Count(MoveMoving) > 0 {
		if err := m.look(ctx); err != nil {
			return err
		}
	}
	req, started := kmsg.NewPtrAlterPartitionAssignmentsRequest(), map[TopicPartition]*Move{}
	req.TimeoutMillis = int32(m.client.config.Timeout.Milliseconds())
	room := m.atOnce - m.all.Count(MoveMoving)
	for i := range m.all {
		if one := &m.all[i]; one.State == MovePlanned && len(started) < room && time.Now().After(one.retryAt) {
			started[TopicPartition{one.Topic, one.Partition}] = one
			one.addTo(req)
		}
	}
	if len(started) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return &kadm.ErrAndMessage{Err: err, ErrMessage: display.OrEmpty(resp.ErrorMessage)}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if one := started[TopicPartition{t.Topic, p.Partition}]; one != nil && !m.awaitsReport(one, p) {
				if one.State, one.seen = MoveMoving, time.Now(); p.ErrorCode != 0 {
					one.fail(&m.failed, kerr.ErrorForCode(p.ErrorCode), display.OrEmpty(p.ErrorMessage))
				} else if one.pinOnly {
					one.State = MoveDone
				}
			}
		}
	}
	return nil
}

func (m *Move) addTo(req *kmsg.AlterPartitionAssignmentsRequest) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != m.Topic {
		req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: m.Topic})
	}
	p := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition, Replicas: m.Target}
	p.UnknownTags.Set(tagged.PinTag, []byte{byte(m.pinning)})
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, p)
}

// fail notes why a partition does not move.
func (m *Move) fail(bad *failed, err error, message string) {
	if m.incidental && errors.Is(err, kerr.UnknownTopicOrPartition) {
		m.State = MoveDeleted
		return
	}
	m.State = MoveFailed
	m.Error = bad.addOf("partition", fmt.Sprintf("%s:%d", m.Topic, m.Partition), err, message).Error
}

// look compares where the replicas are with where they are to be.
func (m *mover) look(ctx context.Context) error {
	l, err := readLayout(ctx, m.client, nil)
	if err != nil {
		return err
	}
	for i := range m.all {
		one := &m.all[i]
		if one.State != MoveMoving {
			continue
		}
		now, ok := l.Parts[TopicPartition{one.Topic, one.Partition}]
		switch {
		case !ok:
			one.fail(&m.failed, kerr.UnknownTopicOrPartition, "")
		case slices.Equal(now.Target, one.Target) && !now.Moving:
			one.State = MoveDone
		case slices.Equal(now.Target, one.Target):
			one.seen = time.Now()
		case time.Since(one.seen) > moveLost:
			one.fail(&m.failed, fmt.Errorf("another reassignment changed its target to %s", display.List(now.Target)), "")
		}
	}
	m.checkStalls(ctx, l)
	return nil
}

// progress is one line about what moves. Who may not see directories sees partitions alone.
func (m *mover) progress(ctx context.Context) string {
	line := fmt.Sprintf("%d of %s moved", m.all.Count(MoveDone), display.Count(len(m.all), "partition"))
	total := m.all.Bytes()
	if total <= 0 {
		return line
	}
	ctx, cancel := m.client.WithTimeout(ctx)
	defer cancel()
	sizes, copied := sizesOf(ctx, m.client, m.all.topics()), int64(0)
	for _, one := range m.all {
		if one.State == MoveDone {
			copied += one.Bytes
		}
		if one.State == MoveMoving {
			for _, id := range one.added() {
				copied += min(one.size, max(0, sizes.of(one.Topic, one.Partition, id)))
			}
		}
	}
	return fmt.Sprintf("%s, %s of %s copied", line, display.Bytes(copied), display.Bytes(total))
}

// lead has the preferred leaders of what was moved lead. They would soon do so by themselves, so it may fail.
func (m *mover) lead(ctx context.Context) {
	ctx, cancel := m.client.WithTimeout(ctx)
	defer cancel()
	set := kadm.TopicsSet{}
	for _, one := range m.all {
		if one.State == MoveDone && !one.pinOnly {
			set.Add(one.Topic, one.Partition)
		}
	}
	if len(set) > 0 {
		_, _ = m.client.Admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, set)
	}
}
