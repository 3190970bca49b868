package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/space"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

const (
	// stallLook is the time between checks for moves that cannot progress.
	stallLook = 2 * time.Second
	// stallMax is how long a command waits for a copy that lacks disk space.
	stallMax = 30 * time.Second
	// reportWait is three times the default auto.balance.interval.ms.
	reportWait = 15 * time.Second
)

// stall is a copy to a broker that lacks disk space.
type stall struct {
	copied int64
	since  time.Time
}

// awaitsReport reports whether a move that was refused is to be requested again. The controller judges disk space by
// load reports, which can be older than what the plan has read, such as right after an operator has freed space.
func (m *mover) awaitsReport(one *Move, refusal kmsg.AlterPartitionAssignmentsResponseTopicPartition) bool {
	if !strings.Contains(display.OrEmpty(refusal.ErrorMessage), space.Lacking) {
		return false
	}
	if m.refusedAt.IsZero() {
		m.refusedAt = time.Now()
		m.client.config.Info("the last load reports show too little disk space; waiting for newer ones")
	}
	one.retryAt = time.Now().Add(stallLook)
	return time.Since(m.refusedAt) < reportWait
}

// checkStalls warns of moves without a source, which resume after an election, and fails those whose destination has
// lacked disk space for stallMax. The reassignment itself stays.
func (m *mover) checkStalls(ctx context.Context, l Layout) {
	if time.Since(m.checkedAt) < stallLook {
		return
	}
	m.checkedAt = time.Now()
	reports, _ := m.client.LoadReports(ctx) // without them the command keeps waiting
	var sizes replicaSizes
	var sourceless []TopicPartition
	stalls := map[TopicPartition]stall{}
	for i := range m.all {
		one := &m.all[i]
		at := TopicPartition{one.Topic, one.Partition}
		if one.State != MoveMoving {
			continue
		}
		if l.Parts[at].Leader < 0 {
			sourceless = append(sourceless, at)
			continue
		}
		var full []int32
		now := stall{since: time.Now()}
		for _, id := range WithoutNodes(one.added(), l.Parts[at].ISR) {
			if r := reports[protocol.NodeID(id)]; r.Waiting || r.Stalled {
				if sizes == nil {
					sizes = sizesOf(ctx, m.client, m.all.topics())
				}
				full, now.copied = append(full, id), now.copied+sizes[at][id]
			}
		}
		if len(full) == 0 {
			continue
		}
		if was, ok := m.stalls[at]; ok && was.copied == now.copied {
			now = was
		}
		stalls[at] = now
		if time.Since(now.since) >= stallMax {
			one.fail(&m.failed, fmt.Errorf("not enough free disk space on node %s: the move resumes when there is, "+
				"or 'troupe topic reassign --cancel' cancels it", display.List(full)), "")
		}
	}
	if len(sourceless) > m.sourceless {
		m.client.warn("waiting for a leader to copy from, for %s; see 'troupe cluster health'",
			PartitionNames(sourceless))
	}
	m.stalls, m.sourceless = stalls, len(sourceless)
	m.warnOfOfflineTargets(ctx)
}

// warnOfOfflineTargets names the moves that wait for a broker to return.
func (m *mover) warnOfOfflineTargets(ctx context.Context) {
	brokers, err := m.client.Admin.ListBrokers(ctx)
	if err != nil {
		return
	}
	var waiting []TopicPartition
	for _, one := range m.all {
		if one.State == MoveMoving && len(WithoutNodes(one.Target, brokers.NodeIDs())) > 0 {
			waiting = append(waiting, TopicPartition{one.Topic, one.Partition})
		}
	}
	if len(waiting) > m.offline {
		m.client.warn("waiting for a target node that is offline, for %s; see 'troupe cluster nodes'",
			PartitionNames(waiting))
	}
	m.offline = len(waiting)
}
