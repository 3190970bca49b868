package validate

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
)

const (
	// resolvedMax bounds the schemas that a part remembers during a batch. Others are looked up for each record.
	resolvedMax = 32
	// reasonMax bounds a reason in bytes, since it may quote the record.
	reasonMax = 1024
)

var errNotLoaded = errors.New("no schemas are loaded")

// inspector validates the records of one batch against one snapshot.
type inspector struct {
	state      *state.State // nil if not loaded
	cache      *cache
	topic      string
	key, value part

	rejected bool
	missed   error // a rejection that a newer snapshot might lift
}

// part is either the keys or the values of a batch.
type part struct {
	protocol.SchemaRule
	name, suffix, header string
	resolved             []*resolved
	prefix               []byte // an accepted numeric ID, if the rule requires nothing more
}

// repeats is the fast path of the ID check: most batches have one ID.
func (p *part) repeats(data []byte, headers record.RawHeaders) bool {
	return p.prefix != nil && bytes.HasPrefix(data, p.prefix) && headers.Last(p.header) == nil
}

// resolved is a schema that exists and, under TopicNameStrategy, is registered under the topic's subject.
type resolved struct {
	id     frame.ID
	entry  *state.Entry
	schema *schema.Schema // nil if the rule does not need it
	names  []string       // record names under whose subjects it is registered
}

func newInspector(s *state.State, c *cache, topic string, rules protocol.SchemaValidation) *inspector {
	return &inspector{
		state: s, cache: c, topic: topic,
		key:   part{SchemaRule: rules.Key, name: "key", suffix: "-key", header: frame.KeyHeader},
		value: part{SchemaRule: rules.Value, name: "value", suffix: "-value", header: frame.ValueHeader},
	}
}

// Inspect implements record.Inspector.
func (in *inspector) Inspect(key, value []byte, headers record.RawHeaders) string {
	if in.key.ID && key != nil && !in.key.repeats(key, headers) {
		if err := in.validate(&in.key, key, headers); err != nil {
			return in.reject(&in.key, err)
		}
	}
	if in.value.ID && value != nil && !in.value.repeats(value, headers) {
		if err := in.validate(&in.value, value, headers); err != nil {
			return in.reject(&in.value, err)
		}
	}
	return ""
}

func (in *inspector) reject(p *part, err error) string {
	in.rejected = true
	reason := p.name + ": " + err.Error()
	if len(reason) > reasonMax {
		reason = reason[:reasonMax] + "..."
	}
	return strings.ToValidUTF8(reason, "?")
}

func (in *inspector) validate(p *part, data []byte, headers record.RawHeaders) (err error) {
	defer func() { // a fault in a format's library must not let one record stop the broker
		if cause := recover(); cause != nil {
			err = fmt.Errorf("internal error in schema validation: %v", cause)
		}
	}()
	id, payload, err := frame.Split(data, headers.Last(p.header))
	if err != nil {
		return err
	}
	r, err := in.resolve(p, id)
	if err == nil && p.Strategy != protocol.TopicNameStrategy {
		err = in.checkRecordName(p, r, payload)
	}
	if err != nil || !p.Payload {
		return err
	}
	if err := r.schema.Validate(payload); err != nil {
		return fmt.Errorf("does not conform to schema %s: %w", id, err)
	}
	return nil
}

func (in *inspector) resolve(p *part, id frame.ID) (_ *resolved, err error) {
	for _, r := range p.resolved {
		if r.id == id {
			return r, nil
		}
	}
	if in.state == nil {
		return nil, in.miss(errNotLoaded)
	}
	entry := in.cache.lookup(in.state, lookupKey{in.topic, p.suffix, id})
	r, byTopic := &resolved{id: id, entry: entry}, p.Strategy == protocol.TopicNameStrategy
	switch {
	case byTopic && (entry == nil || !entry.Registered):
		return nil, in.miss(notRegistered(id, in.topic+p.suffix))
	case entry == nil:
		return nil, in.miss(fmt.Errorf("schema %s is not registered", id))
	case byTopic && !p.Payload: // nothing to parse
		if !id.IsGUID {
			p.prefix = frame.Append(p.prefix[:0], id.Number)
		}
	case entry.Err != nil:
		return nil, in.miss(fmt.Errorf("schema %s cannot be resolved: %w", id, entry.Err))
	default:
		r.schema, err = in.cache.get(*entry).parse()
		if err != nil {
			return nil, fmt.Errorf("the broker cannot parse schema %s: %w", id, err)
		}
	}
	if len(p.resolved) < resolvedMax {
		p.resolved = append(p.resolved, r)
	}
	return r, nil
}

// checkRecordName checks the subject that contains the record's name. In Protobuf, that depends on the payload.
func (in *inspector) checkRecordName(p *part, r *resolved, payload []byte) error {
	name, err := r.schema.RecordName(payload)
	if err != nil {
		return fmt.Errorf("the subject name strategy needs the record name of schema %s: %w", r.id, err)
	}
	if slices.Contains(r.names, name) {
		return nil
	}
	subject := name
	if p.Strategy == protocol.TopicRecordNameStrategy {
		subject = in.topic + "-" + name
	}
	// A name can select another context, where the same ID is another schema.
	entry := in.cache.lookup(in.state, lookupKey{prefix: subject, id: r.id})
	if entry == nil || !entry.Registered || entry.GUID != r.entry.GUID {
		return in.miss(notRegistered(r.id, subject))
	}
	r.names = append(r.names, name)
	return nil
}

func notRegistered(id frame.ID, subject string) error {
	return fmt.Errorf("schema %s is not registered under subject %.600q", id, subject)
}

func (in *inspector) miss(err error) error {
	in.missed = err
	return err
}
