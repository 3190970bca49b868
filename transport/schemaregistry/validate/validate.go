// Package validate checks produced records against the schema registry, for topics that require it.
//
// A record is accepted from the node's snapshot of the registry. It is rejected for an unregistered schema only after
// a sync that began after its batch arrived. If the sync fails there is no verdict, and the producer retries.
package validate

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

// New returns the validator of a store whose machine is a *state.State. It fits node.Config.SchemaValidator.
func New(s *store.Store) partition.SchemaValidator { return newValidator(s) }

// source is the part of store.Store that validation uses.
type source interface {
	Snapshot() store.Machine
	SyncAsync(done func(store.Machine, error))
}

type validator struct {
	source source
	syncer syncer
	cache  cache
}

func newValidator(s source) *validator {
	return &validator{
		source: s,
		syncer: syncer{source: s, retries: map[batchKey]*round{}},
		cache:  cache{schemas: map[[16]byte]*compiled{}},
	}
}

// Begin implements partition.SchemaValidator.
func (v *validator) Begin(mayBlock bool) partition.SchemaCheck {
	return &check{validator: v, mayBlock: mayBlock}
}

// check validates one request.
type check struct {
	*validator
	mayBlock bool
	waited   bool // for a sync, whose outcome holds for the whole request
	outcome  error
}

// Run implements partition.SchemaCheck.
func (c *check) Run(topic string, rules protocol.SchemaValidation, batch []byte, walk func(record.Inspector)) (
	rejected bool, err error,
) {
	before, _ := c.source.Snapshot().(*state.State)
	in := newInspector(before, &c.cache, topic, rules)
	walk(in)
	if in.missed == nil {
		return in.rejected, nil
	}
	if err := c.sync(topic, batch); err != nil {
		return false, fmt.Errorf("%w (so far, %w)", err, in.missed)
	}
	after, loaded := c.source.Snapshot().(*state.State)
	if !loaded {
		return false, errors.New("the schema registry's state is not loaded")
	}
	if after != before {
		in = newInspector(after, &c.cache, topic, rules)
		walk(in)
	}
	return in.rejected, nil
}

// sync returns nil if the snapshot now has every schema that was registered before the batch arrived.
func (c *check) sync(topic string, batch []byte) error {
	if !c.mayBlock {
		return c.syncer.poll(batchKey{topic, [record.HeaderSize]byte(batch)})
	}
	if !c.waited {
		c.waited, c.outcome = true, c.syncer.wait()
	}
	return c.outcome
}
