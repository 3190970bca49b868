package records

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// memberPatience is how long a member without partitions waits before it takes that for all it gets: others may still have to give some up.
const memberPatience = 5 * time.Second

// member reads as one member of a group. A broker that restarts, or a coordinator that moves, is waited for.
type member struct {
	app    *shell.App
	flags  *ConsumeFlags
	within admin.OffsetRange
	done   bool // --exit-at-end: everything that was there is read

	ends    []admin.PartitionRange // of all partitions of the topics when the command began; nil without --exit-at-end
	since   time.Time              // when the assignment changed last
	ahead   bool                   // a committed offset is beyond its end in ends
	upset   bool                   // what is wrong was said
	mu      sync.Mutex
	owned   map[admin.TopicPartition]bool // guarded by mu
	change  bool                          // guarded by mu: owned changed since the tracker was made
	track   *tracker
	offline *offline // the partitions that are not in ends
	gaps    batches.GapDetector
}

// options let the client tell which partitions the member has.
func (m *member) options() []kgo.Opt {
	m.owned = map[admin.TopicPartition]bool{}
	note := func(mine bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, parts map[string][]int32) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.change = true
			for topic, list := range parts {
				for _, p := range list {
					if mine {
						m.owned[admin.TopicPartition{Topic: topic, Partition: p}] = true
					} else {
						delete(m.owned, admin.TopicPartition{Topic: topic, Partition: p})
					}
				}
			}
		}
	}
	return []kgo.Opt{
		kgo.OnPartitionsAssigned(note(true)), kgo.OnPartitionsRevoked(note(false)), kgo.OnPartitionsLost(note(false)),
		kgo.KeepControlRecords(), kgo.AdjustFetchOffsetsFn(m.expect),
	}
}

// expect notes the group's offsets in newly assigned partitions.
func (m *member) expect(_ context.Context, offsets map[string]map[int32]kgo.Offset,
) (map[string]map[int32]kgo.Offset, error) {
	byTime := kgo.NewOffset().AfterMilli(m.within.From.At.UnixMilli())
	for topic, partitions := range offsets {
		for p, offset := range partitions {
			if offset == byTime { // no committed offset
				offset = kgo.NewOffset()
			}
			m.gaps.Expect(topic, p, offset.EpochOffset().Offset)
		}
	}
	return offsets, nil
}

// unread names the member's partitions that it could not read to their ends.
func (m *member) unread() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.offline.parts, func(at admin.TopicPartition, _ error) bool { return !m.owned[at] })
	return errors.Join(m.offline.err(), m.track.Skipped())
}

// begin notes where the partitions end now.
func (m *member) begin(ctx context.Context, c *admin.Client, topics []string) error {
	m.since = time.Now()
	if !m.within.AtEnd {
		return nil
	}
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	topics, err := c.SelectTopics(ctx, topics, m.flags.regex)
	if err != nil {
		return err
	}
	m.ends, m.offline, err = resolveAvailable(m.app, ctx, c, m.flags, topics, m.within)
	return err
}

// poll waits for records once, prints and commits them.
func (m *member) poll(ctx context.Context, c *admin.Client, out *Sink) error {
	wait := ctx
	if m.within.AtEnd {
		var cancel context.CancelFunc
		wait, cancel = context.WithTimeout(ctx, time.Second)
		defer cancel()
	}
	fetches := c.PollFetches(wait)
	defer c.AllowRebalance()
	if ctx.Err() != nil {
		return nil
	}
	gaps := m.gaps.Check(ctx, c.Client, fetches)
	if err := m.flags.reportGaps(m.app, gaps...); err != nil {
		return err
	}
	truncated, err := m.flags.reportTruncations(m.app, fetches)
	if err != nil {
		return err
	}
	if err := m.heals(c, fetchError(fetches)); err != nil {
		return err
	}
	printed, err := out.putAll(fetches)
	if err != nil {
		return err
	}
	passed := m.rewind(ctx, c, truncated)
	for _, gap := range gaps { // committed too, so that the next run does not report them again
		last := &kgo.Record{Topic: gap.Topic, Partition: gap.Partition, Offset: gap.Resume - 1, LeaderEpoch: -1}
		passed = append(passed, last)
	}
	passed = append(passed, printed...)
	if err := m.heals(c, clientCommit(c, ctx, passed)); err != nil {
		return err
	}
	if len(printed) > 0 {
		m.upset = false
	}
	if m.within.AtEnd {
		return m.heals(c, m.look(ctx, c, passed))
	}
	return nil
}

// rewind has the tracker rebuilt for truncated logs, and returns records whose commit resets the group's offsets.
func (m *member) rewind(ctx context.Context, c *admin.Client, truncated []truncation) (last []*kgo.Record) {
	for _, cut := range truncated {
		for i, p := range m.ends {
			if p.Topic == cut.Topic && p.Partition == cut.Partition {
				m.ends[i].To = cut.bound(ctx, c, p.To, m.flags.Committed)
			}
		}
		m.track = nil
		last = append(last,
			&kgo.Record{Topic: cut.Topic, Partition: cut.Partition, Offset: cut.resume - 1, LeaderEpoch: -1})
	}
	return last
}

// heals passes over, with a line, what goes away by itself: the broker restarts, the coordinator moves, the group rebalances. What was
// printed and could not be committed is printed again.
func (m *member) heals(c *admin.Client, err error) error {
	if err == nil || !healing(err) {
		return err
	}
	if !m.upset {
		m.upset = true
		m.app.Say("troupe: the group is unavailable (%s); retrying", problem.Explain(c.Explain(err)).Error())
	}
	return nil
}

// healing reports whether waiting helps.
func healing(err error) bool {
	var code *kerr.Error
	var wire net.Error
	switch {
	case errors.As(err, &code):
		switch code {
		case kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.StaleMemberEpoch, kerr.GroupIDNotFound:
			return true
		}
		return code.Retriable
	case errors.As(err, &wire), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, net.ErrClosed), errors.Is(err, context.DeadlineExceeded):
		return true
	}
	var session *kgo.ErrGroupSession
	return errors.As(err, &session)
}

// look finds out whether the member has read all that was there of the partitions that it has now. What other members have is theirs to read.
func (m *member) look(ctx context.Context, c *admin.Client, printed []*kgo.Record) error {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var back []admin.PartitionRange
	if len(m.offline.parts) > 0 && len(printed) == 0 {
		var err error
		if back, err = m.offline.retry(ctx, c); err != nil && !healing(err) {
			return err
		}
		m.ends = append(m.ends, back...)
	}
	m.mu.Lock()
	changed := m.change || len(back) > 0
	m.change = false
	mine := make(map[admin.TopicPartition]bool, len(m.owned))
	for tp := range m.owned {
		mine[tp] = true
	}
	m.mu.Unlock()
	if changed || m.track == nil {
		if err := m.start(ctx, c, mine); err != nil {
			m.mu.Lock()
			m.change = true // once more
			m.mu.Unlock()
			return err
		}
		m.since = time.Now()
	}
	for _, r := range printed {
		m.track.take(r)
	}
	if len(printed) == 0 {
		if err := m.track.probeEnds(ctx, c, m.flags.Committed); err != nil {
			return err
		}
	}
	if _, generation := c.GroupMetadata(); generation <= 0 { // the join may be waiting for a dead member's session
		m.since = time.Now()
	}
	m.done = len(m.track.Open) == 0 && (len(mine) > 0 || time.Since(m.since) > memberPatience) &&
		(len(m.offline.parts) == 0 || m.offline.overdue())
	if m.ahead { // one more poll, in which the client finds out whether the log was truncated
		m.done, m.ahead = false, false
	}
	if m.done && len(mine) == 0 {
		m.app.Say("warning: group %q assigned no partition to this member, so records may be unread", m.flags.group)
	}
	return nil
}

// start makes the tracker of the partitions the member has, from where the group is.
func (m *member) start(ctx context.Context, c *admin.Client, mine map[admin.TopicPartition]bool) error {
	committed, err := c.Admin.FetchOffsets(ctx, m.flags.group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	var parts []admin.PartitionRange
	for _, a := range m.ends {
		if !mine[admin.TopicPartition{Topic: a.Topic, Partition: a.Partition}] {
			continue
		}
		if o, ok := committed.Lookup(a.Topic, a.Partition); ok && o.At >= 0 {
			a.From = o.At // -o only says where a group begins that has committed nothing
			m.ahead = m.ahead || o.At > a.To
		}
		parts = append(parts, a)
	}
	m.track = NewTracker(parts)
	return nil
}
