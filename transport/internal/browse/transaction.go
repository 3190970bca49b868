package browse

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	transactionalIDPrefix = "troupe-import-"
	transactionTimeout    = 90 * time.Second
	markerWaitMax         = 2 * time.Second
)

// writeTransaction commits all records or none. A dry run only finds out whether it could begin.
func writeTransaction(ctx context.Context, config admin.Config, records []*kgo.Record, dry bool,
) (_ Written, begun bool, _ error) {
	id := transactionalIDPrefix + strings.ToLower(rand.Text()[:16])
	config.Options = append(config.Options[:len(config.Options):len(config.Options)],
		kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout))
	producer, err := admin.Connect(ctx, config)
	if err != nil {
		return Written{}, false, err
	}
	defer producer.Close()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(config.Timeout, producer.Close) })() // ends batches in flight
	if _, _, err = producer.ProducerID(ctx); err == nil && !dry {
		err = producer.BeginTransaction()
	}
	switch {
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return Written{}, false, &problem.Error{Kind: problem.Auth, Cause: err,
			What: "an atomic import needs WRITE on the transactional IDs " + transactionalIDPrefix + "*",
			Next: "nothing was written; ask for that ACL, or import without a transaction"}
	case err != nil:
		return Written{}, false, prefixed("cannot begin a transaction, so nothing was written", producer, err)
	case dry:
		return Written{Records: len(records), Atomic: true}, true, nil
	}
	results := producer.ProduceSync(ctx, records...)
	ending, cancel := producer.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	if err := results.FirstErr(); err != nil {
		_ = producer.EndTransaction(ending, kgo.TryAbort) // otherwise the coordinator aborts it at its timeout
		return Written{}, true, prefixed("the import was aborted, and no record was committed", producer, err)
	}
	if err := producer.EndTransaction(ending, kgo.TryCommit); err != nil {
		p := prefixed("the commit was not confirmed, so either all records or none are in the topic", producer, err)
		p.Next = "troupe txn describe " + id
		return Written{}, true, p
	}
	awaitMarkers(ending, producer, id)
	out := summarize(results)
	out.Atomic = true
	return out, true, nil
}

func prefixed(what string, c *admin.Client, err error) *problem.Error {
	p := *problem.Explain(c.Explain(err))
	p.What = what + ": " + p.What
	return &p
}

// awaitMarkers waits briefly until a read_committed consumer sees the records, as it would after a plain write.
func awaitMarkers(ctx context.Context, c *admin.Client, id string) {
	ctx, cancel := context.WithTimeout(ctx, markerWaitMax)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		described, err := c.Admin.DescribeTransactions(ctx, id)
		if err != nil || described[id].State != "PrepareCommit" {
			return
		}
	}
}
