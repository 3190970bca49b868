package records

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const transactionHelp = "With --transaction, read_committed consumers see all of the input or none: an error or interrupt aborts it.\n"

// transaction says whether and how the input is one transaction.
type transaction struct {
	on      bool
	id      string
	timeout time.Duration
}

func (t *transaction) wanted() bool { return t.on || t.id != "" }

// options are the client's for a transaction; plain is whether other flags have given up on idempotence.
func (t *transaction) options(plain bool) ([]kgo.Opt, error) {
	if plain {
		return nil, problem.Usage("leave out --acks and --no-idempotence", "a transaction needs idempotent writes with acks=all")
	}
	if t.id == "" {
		t.id = "troupe-produce-" + strings.ToLower(rand.Text()[:16])
	}
	return []kgo.Opt{kgo.TransactionalID(t.id), kgo.TransactionTimeout(t.timeout)}, nil
}

// Values of produceSummary.Transaction.
const (
	transactionCommitted = "committed"
	transactionAborted   = "aborted"
	transactionUnknown   = "unknown"
)

// runTransaction is run between the begin and the end of a transaction. outcome is one of the above; the error is why it was not committed.
func (run *production) runTransaction(ctx context.Context, c *admin.Client) (outcome string, err error) {
	if err := c.BeginTransaction(); err != nil {
		return "", err
	}
	err = run.run(ctx, c)
	ending, cancel := c.WithTimeout(context.WithoutCancel(ctx)) // also after an interrupt
	defer cancel()
	if err == nil {
		err = c.EndTransaction(ending, kgo.TryCommit)
		if err == nil {
			return transactionCommitted, nil
		}
		return transactionUnknown, run.flags.transaction.uncertain(c.Explain(err))
	}
	aborted := c.AbortBufferedRecords(ending)
	if aborted == nil {
		aborted = c.EndTransaction(ending, kgo.TryAbort)
	}
	if aborted != nil && !fenced(aborted) {
		return transactionAborted, errors.Join(err, fmt.Errorf("the abort was not confirmed; the broker aborts the transaction after %s: %w", run.flags.transaction.timeout, aborted))
	}
	return transactionAborted, err
}

// fenced reports whether the broker has ended the transaction by itself, or another producer of its id has.
func fenced(err error) bool {
	return errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidTxnState) || errors.Is(err, kerr.InvalidProducerIDMapping)
}

// uncertain is the problem of a commit that failed.
func (t *transaction) uncertain(err error) error {
	if fenced(err) {
		return &problem.Error{What: "the transaction was aborted by the broker", Why: "it took longer than " + t.timeout.String() + ", or another producer has its id", Next: "a longer --transaction-timeout; nothing of the input was committed", Cause: err}
	}
	return &problem.Error{What: "it is unknown whether the transaction was committed", Why: err.Error(), Next: "troupe txn describe " + t.id, Cause: err}
}

// namesTopic reports whether a format reads the topic of a record.
func namesTopic(format string) bool {
	for i := 0; i+1 < len(format); i++ {
		if format[i] != '%' {
			continue
		}
		i++ // what follows a percent sign, a second one too
		if format[i] == 't' {
			return true
		}
	}
	return false
}
