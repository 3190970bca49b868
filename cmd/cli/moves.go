package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// move is a partition whose replicas change, or would.
type move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas" doc:"nodes that have had it so far, preferred leader first"`
	Target    []int32 `json:"target" doc:"nodes that are to have it"`
	Bytes     int64   `json:"bytes" doc:"to copy between nodes; -1 if nobody tells how large the partition is"`
	State     string  `json:"state" doc:"planned, moving, moved, taken back or failed"`
	Error     string  `json:"error,omitempty"`

	size int64     // of one replica, in bytes
	seen time.Time // when it was last known to be on its way
}

// States of a move.
const (
	movePlanned   = "planned"
	moveMoving    = "moving"
	moveDone      = "moved"
	moveCancelled = "taken back"
	moveFailed    = "failed"
)

type moves []move

func (all moves) table() [][]string {
	if len(all) == 0 {
		return [][]string{{"nothing to move"}}
	}
	out := [][]string{{"TOPIC", "PARTITION", "REPLICAS", "TARGET", "TO COPY", "STATE"}}
	for _, m := range all {
		out = append(out, []string{m.Topic, decimal(m.Partition), nodeList(m.Replicas), nodeList(m.Target), bytesText(m.Bytes), m.State})
	}
	return append(out, nil, []string{count(len(all), "partition") + ", " + bytesText(all.bytes()) + " to copy"})
}

// bytes is what all have to copy; -1 if that is not known of one of them.
func (all moves) bytes() (sum int64) {
	for _, m := range all {
		if m.Bytes < 0 {
			return -1
		}
		sum += m.Bytes
	}
	return sum
}

func (all moves) in(state string) (n int) {
	for _, m := range all {
		if m.State == state {
			n++
		}
	}
	return n
}

// added are the nodes that are to get a replica.
func (m move) added() []int32 { return lessNodes(m.Target, m.Replicas) }

func lessNodes(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}

// Bounds of moving.
const (
	movesAtOnce = 20                     // partitions, unless --at-once says otherwise: copying takes disks and network from clients
	moveLook    = 200 * time.Millisecond // between two looks at what has arrived
	moveLost    = 5 * time.Second        // without a sign that a partition still moves: somebody has changed its target
)

// mover has a cluster move replicas, and watches.
type mover struct {
	client *client
	all    moves
	atOnce int
	failed failed
}

// carryOut has the cluster move what is planned, some partitions at a time, and returns when that is done or has failed. What has begun when ctx ends goes on,
// and is not throttled any more: a throttle that stays would slow down replicas that nobody thinks of then.
func carryOut(ctx context.Context, c *client, planned moves, how moveLimits) (moves, error) {
	m := &mover{client: c, all: planned, atOnce: max(1, how.atOnce)}
	if how.throttle > 0 && len(planned) > 0 {
		t, err := newThrottle(ctx, c, planned)
		if err == nil {
			defer t.remove(context.WithoutCancel(ctx))
			err = t.set(ctx, how.throttle)
		}
		if err != nil {
			return planned, c.explain(err)
		}
	}
	draw := c.config.Progress != nil
	for {
		if err := m.step(ctx); err != nil {
			return m.all, m.interrupted(err)
		}
		if m.all.in(movePlanned)+m.all.in(moveMoving) == 0 {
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
	if n := m.all.in(moveMoving); n > 0 {
		m.client.warn("%s still moving; 'troupe topic reassign' shows them, and takes them back with --cancel", are(n, "partition"))
	}
	return m.client.explain(err)
}

func are(n int, noun string) string {
	if n == 1 {
		return "1 " + noun + " is"
	}
	return count(n, noun) + " are"
}

// step notes what has arrived, and begins with as many others as there is room for.
func (m *mover) step(ctx context.Context) error {
	ctx, cancel := m.client.within(ctx)
	defer cancel()
	if m.all.in(moveMoving) > 0 {
		if err := m.look(ctx); err != nil {
			return err
		}
	}
	req, room := kadm.AlterPartitionAssignmentsReq{}, m.atOnce-m.all.in(moveMoving)
	for _, one := range m.all {
		if one.State == movePlanned && room > 0 {
			req.Assign(one.Topic, one.Partition, one.Target)
			room--
		}
	}
	if len(req) == 0 {
		return nil
	}
	got, err := m.client.admin.AlterPartitionAssignments(ctx, req)
	for i := range m.all {
		one := &m.all[i]
		answer, ok := got[one.Topic][one.Partition]
		if _, asked := req[one.Topic][one.Partition]; !asked || !ok {
			continue
		}
		if one.State, one.seen = moveMoving, time.Now(); answer.Err != nil {
			one.fail(&m.failed, answer.Err, answer.ErrMessage)
		}
	}
	return err
}

// fail notes why a partition does not move.
func (m *move) fail(bad *failed, err error, message string) {
	m.State = moveFailed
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
		if one.State != moveMoving {
			continue
		}
		now, ok := l.parts[topicPartition{one.Topic, one.Partition}]
		switch {
		case !ok:
			one.fail(&m.failed, kerr.UnknownTopicOrPartition, "")
		case slices.Equal(now.target, one.Target) && !now.moving:
			one.State = moveDone
		case slices.Equal(now.target, one.Target):
			one.seen = time.Now()
		case time.Since(one.seen) > moveLost:
			one.fail(&m.failed, fmt.Errorf("somebody has other plans: it is to be on %s", nodeList(now.target)), "")
		}
	}
	return nil
}

// progress is one line about what moves. Who may not see directories sees partitions alone.
func (m *mover) progress(ctx context.Context) string {
	line := fmt.Sprintf("%d of %s moved", m.all.in(moveDone), count(len(m.all), "partition"))
	total := m.all.bytes()
	if total <= 0 {
		return line
	}
	ctx, cancel := m.client.within(ctx)
	defer cancel()
	sizes, copied := sizesOf(ctx, m.client, m.all.topics()), int64(0)
	for _, one := range m.all {
		if one.State == moveDone {
			copied += one.Bytes
		}
		if one.State == moveMoving {
			for _, id := range one.added() {
				copied += min(one.size, max(0, sizes.of(one.Topic, one.Partition, id)))
			}
		}
	}
	return fmt.Sprintf("%s, %s of %s copied", line, bytesText(copied), bytesText(total))
}

// lead has the preferred leaders of what was moved lead. They would soon do so by themselves, so it may fail.
func (m *mover) lead(ctx context.Context) {
	ctx, cancel := m.client.within(ctx)
	defer cancel()
	set := kadm.TopicsSet{}
	for _, one := range m.all {
		if one.State == moveDone {
			set.Add(one.Topic, one.Partition)
		}
	}
	if len(set) > 0 {
		_, _ = m.client.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, set)
	}
}
