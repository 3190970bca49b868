package task

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// places are where the offsets of one connector are: in a topic of its own if it has one, and otherwise, or for what is not there yet, in that of the worker.
// Source: ConnectorOffsetBackingStore.
type places struct {
	connector    string
	own          *Offsets // nil: there is no such topic
	shared       *Offsets
	first, other ledger // what there was when they were read: of where offsets go, and of the worker's topic if that is another one
}

func openPlaces(ctx context.Context, s *Spec) (p places, err error) {
	p = places{connector: s.Connector, shared: s.Offsets}
	if p.first, err = s.Offsets.of(ctx, s.Connector); err != nil {
		return p, err
	}
	client, elsewhere := s.Client, false
	if ExactlyOnce(s) { // a transaction is in one cluster
		if client, elsewhere, err = s.cluster("producer"); err != nil {
			return p, err
		}
	}
	if topic := cmp.Or(s.Config.Text("offsets.storage.topic"), s.Offsets.topic); topic != s.Offsets.topic || elsewhere {
		if p.own, err = openOffsets(ctx, topic, s.Worker, client, s.Log); err != nil {
			return p, err
		}
		p.other = p.first
		p.first, err = p.own.of(ctx, s.Connector)
	}
	return p, err
}

func (p *places) close() {
	if p.own != nil {
		p.own.Close()
	}
}

func (p *places) get(partition connect.Position) connect.Position {
	if offset := p.first.get(p.connector, partition); offset != nil {
		return offset
	}
	return p.other.get(p.connector, partition)
}

func (p *places) store() *Offsets {
	if p.own != nil {
		return p.own
	}
	return p.shared
}

// records are offsets as they have to be written.
func (p *places) records(offsets []connect.SourceOffset) ([]*kgo.Record, error) {
	return p.first.records(p.store().topic, p.connector, offsets)
}

// copy has offsets in the topic of the worker, too, if they are elsewhere: a connector that does not have its own topic any more goes on there.
func (p *places) copy(ctx context.Context, offsets []connect.SourceOffset) error {
	if p.own == nil {
		return nil
	}
	return p.shared.write(ctx, p.other, p.connector, offsets)
}

func (p *places) write(ctx context.Context, offsets []connect.SourceOffset) error {
	return p.store().write(ctx, p.first, p.connector, offsets)
}
