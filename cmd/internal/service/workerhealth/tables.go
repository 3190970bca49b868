package workerhealth

import (
	"context"
	"fmt"
	"sync"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
)

// Tables reads the status of the brokers' Iceberg tables for a worker's sources. It connects at the first request.
type Tables struct {
	Config admin.Config

	mu     sync.Mutex
	client *admin.Client
	closed bool
}

// Copies implements worker.Config.Copies.
func (t *Tables) Copies(ctx context.Context, topics []string) (map[string]connect.Copy, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	client, err := t.connect(ctx)
	if err != nil {
		return nil, err
	}
	report, err := client.DescribeIceberg(ctx, topics...)
	copies := map[string]connect.Copy{}
	for _, table := range report.Tables {
		if !table.Appends && table.Mode != "append" {
			exists := table.State != string(protocol.TableWaiting)
			copies[table.Topic] = connect.Copy{Exists: exists, Refresh: table.Refresh}
		}
	}
	return copies, err
}

// Of returns the table of a topic, and fails if that has none.
func (t *Tables) Of(ctx context.Context, topic string) (admin.IcebergTable, error) {
	client, err := t.connect(ctx)
	if err != nil {
		return admin.IcebergTable{}, err
	}
	report, err := client.DescribeIceberg(ctx, topic)
	if err != nil {
		return admin.IcebergTable{}, err
	} else if len(report.Tables) == 0 {
		return admin.IcebergTable{}, fmt.Errorf("the topic %s has no Iceberg table: set iceberg.enable=true, or name "+
			"the sink that copies it", topic)
	}
	return report.Tables[0], nil
}

func (t *Tables) connect(ctx context.Context) (_ *admin.Client, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, context.Canceled
	}
	if t.client == nil {
		t.client, err = admin.Connect(ctx, t.Config)
	}
	return t.client, err
}

// Close ends the connections.
func (t *Tables) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	if t.client != nil {
		t.client.Close()
	}
}
