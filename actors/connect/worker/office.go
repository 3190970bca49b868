package worker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/actors/connect/internal/zombies"
)

// officeTimeout bounds a transaction of the leader's, and so how long others wait for one of a leader that is gone.
const officeTimeout = 10 * time.Second

// office is the right to write configurations, which only the leader has: whoever takes it next ends it for who had it before, since both are producers of one
// transactional id, that of Kafka Connect's leaders. Source: KIP-618.
type office struct {
	topic  string
	client *kgo.Client
	over   atomic.Bool // somebody else may lead
	// expired says that the brokers have forgotten the transactional ID, as they do after a week without a change.
	expired atomic.Bool
}

func takeOffice(ctx context.Context, c *Config) (*office, error) {
	client, err := kgo.NewClient(c.client(
		kgo.TransactionalID("connect-cluster-"+c.Settings["group.id"]), kgo.TransactionTimeout(officeTimeout), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)...)
	if err != nil {
		return nil, err
	}
	if err := zombies.Fence(ctx, client); err != nil {
		client.Close()
		return nil, fmt.Errorf("becoming the exclusive writer of topic %s, with transactional id connect-cluster-%s: %w",
			c.Settings["config.storage.topic"], c.Settings["group.id"], err)
	}
	return &office{topic: c.Settings["config.storage.topic"], client: client}, nil
}

// write has all records in the topic, or none. There is one call at a time, and after an error the office is over.
func (o *office) write(ctx context.Context, records ...record) error {
	if o.over.Load() {
		return errOver
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), officeTimeout) // who asked may go away, and half a transaction would remain
	defer cancel()
	err := o.client.BeginTransaction()
	all := make([]*kgo.Record, len(records))
	for i, r := range records {
		all[i] = &kgo.Record{Topic: o.topic, Key: []byte(r.key), Value: r.value}
	}
	if err == nil {
		err = batches.ProduceSync(ctx, o.client, all...)
	}
	if err == nil {
		err = o.client.EndTransaction(ctx, kgo.TryCommit)
	}
	if err != nil {
		o.over.Store(true)
		o.expired.Store(errors.Is(err, kerr.InvalidProducerIDMapping))
		return fmt.Errorf("writing to topic %s: %w", o.topic, err)
	}
	return nil
}

var errOver = errors.New("this worker may no longer be the leader")

// leave is called by who is not the leader any more. An open transaction ends when the next leader begins.
func (o *office) leave() { o.client.Close() }
