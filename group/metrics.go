package group

import (
	"slices"
	"sync/atomic"

	"github.com/troupe-broker/troupe/cluster/incident"
)

// Metrics are the counters and gauges of a node's coordinators. A nil Metrics counts nothing; any thread may read.
type Metrics struct {
	Groups       Gauges // by state; see GroupStates
	Transactions Gauges // by state; see TransactionStates
	// Rebalances counts how often groups shared their partitions anew, by incident.Causes.
	Rebalances [len(incident.Causes)]atomic.Int64
	// Batches and Records appended, by internal topic: offsets, transactions.
	Batches, Records [kinds]atomic.Int64
	// Reloads counts shards and single coordinators that were read anew from the log because of a failure.
	Reloads atomic.Int64
	// Refused counts those that were not let in because of a limit of the node.
	Refused atomic.Int64
	// Busy counts commands refused because very many wait already; clients send them again.
	Busy atomic.Int64
	// DeadLetters counts those of share groups that were written, DeadLetterFailures the attempts that came to nothing.
	DeadLetters, DeadLetterFailures atomic.Int64
	// ShareDeleted counts the offsets that were deleted before a share group received them.
	ShareDeleted atomic.Int64
	// ShareDiscarded counts the records that share groups discarded at their delivery limit, without a dead letter.
	ShareDiscarded atomic.Int64
	// Loaded counts records read at loading; Unknown those of kinds that are passed over, Damaged those that cannot be understood.
	Loaded, Unknown, Damaged [kinds]atomic.Int64
	// TransactionTimeouts counts the transactions that were aborted at their timeout.
	TransactionTimeouts atomic.Int64
}

// Gauges count coordinators by state.
type Gauges [8]atomic.Int64

// GroupStates and TransactionStates name the places of Gauges; the last is for all others.
var (
	GroupStates       = [...]string{"Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Assigning", "Reconciling", "Other"}
	TransactionStates = [...]string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Other"}
)

func (m *Metrics) gauge(k kind, l *listing) *atomic.Int64 {
	names, gauges := GroupStates[:], &m.Groups
	if k == transactions {
		names, gauges = TransactionStates[:], &m.Transactions
	}
	for i, name := range names {
		if name == l.state || i == len(names)-1 {
			return &gauges[i]
		}
	}
	return nil
}

// relisted moves a coordinator from one state to another; one that does not exist is in none.
func (m *Metrics) relisted(k kind, from, to *listing) {
	if m == nil {
		return
	}
	if from.exists {
		m.gauge(k, from).Add(-1)
	}
	if to.exists {
		m.gauge(k, to).Add(1)
	}
}

func (m *Metrics) rebalanced(cause string) {
	if i := slices.Index(incident.Causes[:], cause); m != nil && i >= 0 {
		m.Rebalances[i].Add(1)
	}
}

func (m *Metrics) appended(k kind, records int) {
	if m != nil {
		m.Batches[k].Add(1)
		m.Records[k].Add(int64(records))
	}
}

func (m *Metrics) reloaded() {
	if m != nil {
		m.Reloads.Add(1)
	}
}

func (m *Metrics) timedOut() {
	if m != nil {
		m.TransactionTimeouts.Add(1)
	}
}

func (m *Metrics) busy() {
	if m != nil {
		m.Busy.Add(1)
	}
}

func (m *Metrics) loaded(k kind, l *loader) {
	if m != nil {
		m.Loaded[k].Add(int64(l.records))
		m.Unknown[k].Add(int64(l.unknown))
		m.Damaged[k].Add(int64(l.damaged))
	}
}

func (m *Metrics) lettered(letters int32) {
	if m != nil {
		m.DeadLetters.Add(int64(letters))
	}
}

func (m *Metrics) unlettered() {
	if m != nil {
		m.DeadLetterFailures.Add(1)
	}
}
