package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// OpenTransaction is a transaction that is open on one partition, as the partition's leader sees it.
type OpenTransaction struct {
	Topic            string     `json:"topic"`
	Partition        int32      `json:"partition"`
	ProducerID       int64      `json:"producer_id"`
	ProducerEpoch    int16      `json:"producer_epoch"`
	CoordinatorEpoch int32      `json:"coordinator_epoch" doc:"-1 if no coordinator ever ended a transaction of this producer here"`
	Start            int64      `json:"start_offset" doc:"first offset of the transaction: read_committed stops here"`
	Last             *time.Time `json:"last_write"`
	Age              *float64   `json:"age_seconds" doc:"since the producer last wrote here"`
	ID               string     `json:"transactional_id,omitempty" doc:"if a coordinator knows the producer"`
	State            string     `json:"state" doc:"hanging: no coordinator will ever end it; open: its coordinator knows of it"`
	Done             string     `json:"done,omitempty" doc:"by txn abort"`
	Error            string     `json:"error,omitempty"`
	DryRun           bool       `json:"dry_run,omitempty"`
}

const (
	TransactionHanging = "hanging"
	TransactionOpen    = "open"
)

type OpenTransactions []OpenTransaction

// MarshalJSON keeps a dry run from saying that something was done.
func (r OpenTransaction) MarshalJSON() ([]byte, error) {
	type plain OpenTransaction
	r.Done = display.WouldBe(r.Done, r.DryRun)
	return display.JSON(plain(r))
}

func (r OpenTransaction) String() string {
	return fmt.Sprintf("%s:%d from offset %d (producer %d)", r.Topic, r.Partition, r.Start, r.ProducerID)
}

// OpenTransactions finds the transactions that are open on the chosen partitions and asks their coordinators whether they know of
// them. An error that comes with rows is about partitions that could not be asked.
//
// Source: KIP-664; TransactionsCommand.FindHangingTransactionsCommand.
func (c *Client) OpenTransactions(ctx context.Context, selected []Selection, broker int32, now time.Time) (OpenTransactions, error) {
	names := []string{}
	for _, s := range selected {
		names = append(names, s.Topic)
	}
	topics, err := c.Admin.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, err
	}
	ask, unreadable := kadm.TopicsSet{}, c.forbiddenTopics(ctx, protocol.ACLRead, topics.Names())
	for _, t := range topics {
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return nil, unknownTopic(ctx, c, t.Topic)
		}
		for _, p := range t.Partitions {
			if !unreadable[t.Topic] && Selects(selected, t.Topic, p.Partition) && (broker < 0 || p.Leader == broker) {
				ask.Add(t.Topic, p.Partition)
			}
		}
	}
	if len(ask) == 0 {
		return OpenTransactions{}, nil
	}
	rows, bad := openOn(ctx, c, ask, now)
	bad = errors.Join(bad, judgeOpen(ctx, c, rows))
	if !slices.ContainsFunc(rows, func(r OpenTransaction) bool { return r.State == TransactionHanging }) {
		return rows, bad
	}
	// One that ended between the two questions is not known to its coordinator either, and a marker for it would abort its producer's next one.
	still, err := openOn(ctx, c, ask, now)
	if err != nil {
		return rows, errors.Join(bad, err)
	}
	return slices.DeleteFunc(rows, func(r OpenTransaction) bool {
		return r.State == TransactionHanging && !slices.ContainsFunc(still, r.is)
	}), bad
}

// is reports whether two rows are about one transaction.
func (r OpenTransaction) is(other OpenTransaction) bool {
	return r.Topic == other.Topic && r.Partition == other.Partition && r.Start == other.Start
}

// openOn asks the leaders of partitions which transactions are open there. It removes deleted topics from ask.
func openOn(ctx context.Context, c *Client, ask kadm.TopicsSet, now time.Time) (OpenTransactions, error) {
	described, err := c.Admin.DescribeProducers(ctx, ask)
	if err != nil || slices.ContainsFunc(described.SortedPartitions(), failedProducers) {
		deleted := c.deletedTopics(ctx, ask.Topics()...)
		maps.DeleteFunc(ask, func(topic string, _ map[int32]struct{}) bool { return deleted[topic] })
		if len(ask) == 0 {
			return OpenTransactions{}, nil
		}
		if len(deleted) > 0 {
			return openOn(ctx, c, ask, now)
		}
	}
	bad := noTransactions(problem.ShardError(err))
	rows := OpenTransactions{}
	described.EachPartition(func(p kadm.DescribedProducersPartition) {
		if p.Err != nil {
			bad = errors.Join(bad, fmt.Errorf("topic %q partition %d: %w", p.Topic, p.Partition, p.Err))
		}
		for _, producer := range p.ActiveProducers {
			if producer.CurrentTxnStartOffset >= 0 {
				rows = append(rows, openOf(producer, now))
			}
		}
	})
	slices.SortFunc(rows, func(x, y OpenTransaction) int {
		return cmp.Or(ComparePartitions(x.Topic, x.Partition, y.Topic, y.Partition), cmp.Compare(x.Start, y.Start))
	})
	return rows, bad
}

func failedProducers(p kadm.DescribedProducersPartition) bool { return p.Err != nil }

func openOf(p kadm.DescribedProducer, now time.Time) OpenTransaction {
	r := OpenTransaction{
		Topic: p.Topic, Partition: p.Partition, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch,
		CoordinatorEpoch: p.CoordinatorEpoch, Start: p.CurrentTxnStartOffset, State: TransactionOpen,
	}
	if p.LastTimestamp >= 0 {
		last := time.UnixMilli(p.LastTimestamp).UTC()
		age := max(0, now.Sub(last).Seconds())
		r.Last, r.Age = &last, &age
	}
	return r
}

// judgeOpen asks the coordinators about the producers of rows. A transaction hangs if no transactional id has its producer, or if
// that id has no open transaction with the partition. If the coordinators cannot be asked, none is called hanging.
func judgeOpen(ctx context.Context, c *Client, rows OpenTransactions) error {
	if len(rows) == 0 {
		return nil
	}
	var producers []int64
	for _, r := range rows {
		producers = append(producers, r.ProducerID)
	}
	slices.Sort(producers)
	listed, err := c.Admin.ListTransactions(ctx, slices.Compact(producers), nil)
	if err != nil {
		return noTransactions(problem.ShardError(err))
	}
	described := kadm.DescribedTransactions{}
	if len(listed) > 0 {
		if described, err = c.Admin.DescribeTransactions(ctx, listed.TransactionalIDs()...); err != nil {
			return noTransactions(problem.ShardError(err))
		}
	}
	for _, t := range described {
		if t.Err != nil && !errors.Is(t.Err, kerr.TransactionalIDNotFound) {
			return fmt.Errorf("transactional id %q: %w", t.TxnID, t.Err)
		}
	}
	seesAll := c.May(ctx, protocol.ACLDescribe, protocol.ACLTransaction, "*")
	for i := range rows {
		r := &rows[i]
		r.State = TransactionHanging
		for _, t := range described {
			if t.ProducerID != r.ProducerID {
				continue
			}
			r.ID = t.TxnID
			if knows(t, r.Topic, r.Partition) {
				r.State = TransactionOpen
			}
		}
		if r.ID == "" && !seesAll { // its coordinator may know it under an ID that is hidden from the principal
			r.State = TransactionOpen
		}
	}
	return nil
}

func findOpen(ctx context.Context, c *Client, selected []Selection, now time.Time) (OpenTransactions, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	return c.OpenTransactions(ctx, selected, -1, now)
}

// AbortOptions select the transactions to abort.
type AbortOptions struct {
	Producer, Start int64 // only this producer id, and this first offset; -1 for any
	Force           bool  // also those that their coordinator knows, which breaks their atomicity
}

// PlanAbort returns the transactions to abort. Do not apply rows that come with an error.
func (c *Client) PlanAbort(ctx context.Context, selected []Selection, o AbortOptions) (OpenTransactions, error) {
	if len(selected) == 0 {
		return nil, problem.Usage("select a topic", "aborting transactions needs at least one topic")
	}
	rows, err := findOpen(ctx, c, selected, c.config.Now())
	if err != nil {
		return nil, c.Explain(err)
	}
	rows = slices.DeleteFunc(rows, func(r OpenTransaction) bool {
		return o.Producer >= 0 && r.ProducerID != o.Producer || o.Start >= 0 && r.Start != o.Start
	})
	if len(rows) == 0 {
		return rows, &problem.Error{What: "no such transaction is open there", Next: "troupe txn hanging --all", Kind: problem.NotFound}
	}
	for _, r := range rows {
		if r.State == TransactionOpen && !o.Force {
			return rows, &problem.Error{
				What: "the transaction on " + r.String() + " is not hanging",
				Why:  "the coordinator of " + strconv.Quote(r.ID) + " knows of it",
				Next: "let its producer or its timeout end it; 'troupe txn describe " + r.ID + "' shows it",
			}
		}
	}
	return rows, nil
}

// Abort writes an abort marker for each transaction of a plan.
func (c *Client) Abort(ctx context.Context, rows OpenTransactions) (OpenTransactions, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	var bad error
	for i := range rows {
		r := &rows[i]
		if err := abortOne(ctx, c, *r); err != nil {
			r.Error = err.Error()
			bad = errors.Join(bad, fmt.Errorf("aborting on %s: %w", r, c.Explain(err)))
			continue
		}
		r.Done = "aborted"
	}
	return rows, bad
}

// abortOne writes an abort marker to one partition.
//
// Source: KIP-664; AbortTransactionHandler: a coordinator epoch that is not known is sent as 0.
func abortOne(ctx context.Context, c *Client, r OpenTransaction) error {
	part := kadm.TopicsSet{}
	part.Add(r.Topic, r.Partition)
	got, err := c.Admin.WriteTxnMarkers(ctx, kadm.TxnMarkers{
		ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch, CoordinatorEpoch: max(0, r.CoordinatorEpoch), Topics: part,
	})
	if err != nil {
		return problem.ShardError(err)
	}
	answered := false
	got.EachPartition(func(p kadm.TxnMarkersPartitionResponse) { answered, err = true, errors.Join(err, p.Err) })
	if !answered {
		return errors.New("the response lacks this partition")
	}
	return err
}
