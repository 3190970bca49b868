package diagnose

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// topicFacts are what the cluster tells of a topic at a moment.
type topicFacts struct {
	name   string
	parts  []kadm.PartitionDetail // in order
	there  []int32                // nodes that are
	silent []int32                // of these, those that do not answer: while most of the voters are away nobody is fenced
	minISR int                    // min.insync.replicas; 0 if it is not known
	failed map[int32]string       // by node: a log directory that is offline there, and why
	adding map[int32]int          // by partition: replicas that a reassignment adds, which min.insync.replicas does not count on
	open   admin.OpenTransactions // transactions on its partitions

	running   []int32          // nodes that do not respond, but are running; they are not among the silent ones
	isolated  []int32          // nodes that are fenced, but respond
	addresses map[int32]string // by node

	configErr, openErr error // why minISR or open is not known

	writes    *writeSample // nil if it was not measured
	writesErr error
}

func (q *inquiry) learnTopic(ctx context.Context) (*topicFacts, error) {
	c, name := q.client, q.name
	ctx, cancel := withShare(ctx, 0.8) // what is missing after that is unknown, and the rest still counts
	defer cancel()
	if err := q.denial(ctx, protocol.ACLDescribe, protocol.ACLTopic); err != nil {
		return nil, err
	}
	meta, err := c.Admin.Metadata(ctx, name)
	if err != nil {
		return nil, err
	}
	t, ok := meta.Topics[name]
	if !ok || t.Err != nil {
		return nil, t.Err
	}
	f := &topicFacts{name: name, parts: t.Partitions.Sorted(), there: meta.Brokers.NodeIDs(), failed: map[int32]string{}, adding: map[int32]int{}}
	unreachable := q.silentNodes(ctx, meta.Brokers)
	f.silent, f.running, f.addresses = admin.WithoutNodes(unreachable, q.running), q.running, map[int32]string{}
	f.isolated = q.isolated
	for _, n := range q.cluster.Nodes {
		f.addresses[n.ID] = n.Address
	}
	leaderless := func(p kadm.PartitionDetail) bool { return p.Leader < 0 }
	var writes *pending[*writeSample]
	if len(unreachable) == 0 && !slices.ContainsFunc(f.parts, leaderless) {
		writes = begin(ctx, q.sampleWrites)
	}
	least, err := q.avoidingDenials().MinISRs(ctx, name)
	f.minISR, f.configErr = least[name], err
	if slices.ContainsFunc(f.parts, func(p kadm.PartitionDetail) bool { return len(p.ISR) < len(p.Replicas) || p.Leader < 0 }) {
		f.learnMoves(ctx, c)
		defer f.learnFailedDirs(ctx, c.Lane(diskLane)) // last, because a hung disk takes all the time
	}
	online := admin.Selection{Topic: name}
	for _, p := range f.parts {
		if p.Leader >= 0 && !slices.Contains(unreachable, p.Leader) {
			online.Partitions = append(online.Partitions, p.Partition)
		}
	}
	f.openErr = q.denial(ctx, protocol.ACLRead, protocol.ACLTopic)
	if len(online.Partitions) > 0 && f.openErr == nil {
		f.open, f.openErr = c.Lane(logLane).OpenTransactions(ctx, []admin.Selection{online}, -1, c.Config().Now())
	}
	if writes != nil {
		f.writes, f.writesErr = writes.wait()
	}
	return f, nil
}

func (t *topicFacts) learnFailedDirs(ctx context.Context, c *admin.Client) {
	dirs, _ := begin(ctx, func(ctx context.Context) (kadm.DescribedAllLogDirs, error) {
		return c.Admin.DescribeAllLogDirs(ctx, nil)
	}).wait()
	for _, d := range dirs.Sorted() {
		if d.Err != nil {
			t.failed[d.Broker] = d.Dir + ": " + d.Err.Error()
		}
	}
}

// learnMoves asks which replicas are being added. Who may not ask hears less.
func (t *topicFacts) learnMoves(ctx context.Context, c *admin.Client) {
	if t.minISR < 2 { // one is always in sync
		return
	}
	moves, err := c.ListReassignments(ctx)
	if err != nil {
		return
	}
	for _, topic := range moves.Topics {
		for _, p := range topic.Partitions {
			if topic.Topic == t.name {
				t.adding[p.Partition] = len(p.AddingReplicas)
			}
		}
	}
}

// silentNodes are those of the brokers that do not respond. It connects only to those that the survey does not know.
func (s *survey) silentNodes(ctx context.Context, brokers kadm.BrokerDetails) (out []int32) {
	ctx, cancel := withShare(ctx, 0.5)
	defer cancel()
	tries := map[int32]*pending[struct{}]{}
	for _, b := range brokers {
		if _, known := s.unreachable[b.NodeID]; !known {
			tries[b.NodeID] = s.tryNode(ctx, net.JoinHostPort(b.Host, display.Decimal(b.Port)))
		}
	}
	for _, b := range brokers {
		err := s.unreachable[b.NodeID]
		if try := tries[b.NodeID]; try != nil {
			_, err = try.wait()
		}
		if err != nil {
			out = append(out, b.NodeID)
		}
	}
	return out
}

// reasons is why a topic is as it is.
func (t *topicFacts) reasons() (out Reasons) {
	var leaderless, refusing, edge, behind []int32
	missing := map[int32]int{} // replicas out of sync, by node
	for _, p := range t.parts {
		switch kept := len(p.ISR); {
		case p.Leader < 0:
			leaderless = append(leaderless, p.Partition)
		case t.minISR > 0 && kept < min(t.minISR, len(p.Replicas)-t.adding[p.Partition]):
			refusing = append(refusing, p.Partition)
		case t.minISR > 1 && kept == t.minISR && kept < len(p.Replicas):
			edge = append(edge, p.Partition)
		}
		if p.Leader >= 0 && len(p.ISR) < len(p.Replicas) {
			behind = append(behind, p.Partition)
		}
		for _, id := range admin.WithoutNodes(p.Replicas, p.ISR) {
			missing[id]++
		}
		if p.Leader < 0 { // whoever was in sync last would lead if it were there
			for _, id := range p.ISR {
				missing[id]++
			}
		}
	}
	who := t.absent(missing)
	t.unanswered(&out)
	t.unreachableLeaders(&out)
	if len(leaderless) > 0 {
		out.report(condition.PartitionLeaderless, StatusFail, "has no leader in "+t.some(leaderless)+
			": no live replica is known to have all committed records", condition.PartitionLeaderless.Next, who...)
	}
	if len(refusing) > 0 {
		out.report(condition.BelowMinISR, StatusFail, fmt.Sprintf("rejects acks=all (NOT_ENOUGH_REPLICAS) in %s: the ISR is smaller than min.insync.replicas, %d", t.some(refusing), t.minISR),
			"bring the replicas back; consumers can still read", who...)
	}
	if rest := len(behind) - len(refusing); rest > 0 {
		text := ""
		if len(edge) > 0 {
			text = "if one more replica fails, writes with acks=all are rejected in " + t.some(edge)
		}
		out.report(condition.UnderReplicated, StatusWarn, "a replica is missing or behind in "+t.some(behind), "it rejoins the ISR automatically if its node is running: troupe cluster health", append(who, text)...)
	}
	t.held(&out)
	if len(behind) > 0 {
		out.unknown("whether it accepts acks=all", t.configErr)
	}
	out.unknown("whether a transaction blocks its consumers", t.openErr)
	out.unknown("whether its leaders serve requests", t.writesErr)
	if len(out) == 0 {
		open := ", and no transaction is open for long"
		if t.openErr != nil {
			open = "; open transactions were not checked: " + problem.Explain(t.openErr).Error()
		}
		out.note(StatusOK, fmt.Sprintf("nothing is wrong: %s, each with a leader and all replicas in sync%s",
			display.Count(len(t.parts), "partition"), open), "", t.writes.String())
	}
	return out
}

// unanswered says what waits for nodes that do not answer, and that the metadata still counts on.
func (t *topicFacts) unanswered(out *Reasons) {
	var led, followed []int32
	for _, p := range t.parts {
		switch {
		case slices.Contains(t.silent, p.Leader):
			led = append(led, p.Partition)
		case p.Leader >= 0 && len(admin.WithoutNodes(p.ISR, t.silent)) < len(p.ISR):
			followed = append(followed, p.Partition)
		}
	}
	const next = "start the nodes; there is no failover without a majority of the voters: troupe cluster health"
	seen := "no response from node " + display.List(t.silent)
	if len(led) > 0 {
		out.report(condition.NodeUnreachable, StatusFail, "the leader does not respond in "+t.some(led), next, seen)
	}
	if len(followed) > 0 {
		out.report(condition.NodeUnreachable, StatusFail, "an ISR member that acks=all waits for does not respond in "+t.some(followed), next, seen)
	}
}

// held says which transactions keep readers of committed records from going on.
func (t *topicFacts) held(out *Reasons) {
	for _, r := range t.open {
		if r.Age == nil || *r.Age < openLong {
			continue
		}
		out.heldUp(r)
	}
}

// heldUp notes a transaction that readers of committed records wait for.
func (all *Reasons) heldUp(r admin.OpenTransaction) {
	who, next := fmt.Sprintf("producer %d, whose transactional id is %q", r.ProducerID, r.ID), "look at that producer: it has neither committed nor aborted; 'troupe txn describe "+ShellWord(r.ID, "ID")+"' shows when it times out"
	if r.State == admin.TransactionHanging {
		who = fmt.Sprintf("producer %d, unknown to all coordinators: the transaction is hanging", r.ProducerID)
		next = fmt.Sprintf("troupe txn abort %s:%d", r.Topic, r.Partition)
	} else if r.ID == "" {
		who = fmt.Sprintf("producer %d, whose transactional id is not known", r.ProducerID)
		next = "with DESCRIBE on all transactional ids, 'troupe txn hanging' shows whether it will end"
	}
	n := all.note(StatusFail, fmt.Sprintf("read_committed consumers are blocked in %s:%d at offset %d by an open transaction", r.Topic, r.Partition, r.Start), next,
		who, "it last wrote there "+display.Ago(r.Age))
	n.Since, n.Condition = r.Last, condition.TransactionLong.Name
	if r.State == admin.TransactionHanging {
		n.Condition = condition.TransactionHanging.Name
	}
}

// absent says of nodes that lack replicas why.
func (t *topicFacts) absent(missing map[int32]int) (out []string) {
	for id, n := range missing {
		line := fmt.Sprintf("node %d is running, but lags with %s", id, display.Count(n, "replica"))
		if why, broken := t.failed[id]; broken {
			line = fmt.Sprintf("node %d has a log directory offline, %s", id, why)
		} else if slices.Contains(t.isolated, id) {
			line = fmt.Sprintf("node %d is running but fenced, and has %s", id, display.Count(n, "replica"))
		} else if !slices.Contains(t.there, id) || slices.Contains(t.silent, id) {
			line = fmt.Sprintf("node %d is down, and has %s", id, display.Count(n, "replica"))
		}
		out = append(out, line)
	}
	slices.SortFunc(out, func(x, y string) int { return cmp.Compare(x, y) })
	return out
}

// some names partitions of the topic.
func (t *topicFacts) some(numbers []int32) string {
	parts := make([]admin.TopicPartition, len(numbers))
	for i, n := range numbers {
		parts[i] = admin.TopicPartition{Topic: t.name, Partition: n}
	}
	return admin.PartitionNames(parts)
}
