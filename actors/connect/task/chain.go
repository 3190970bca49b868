package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/pattern"
)

// chain is what happens to each record between a connector and a topic.
type chain struct {
	steps                []step
	keys, values, header converter
	tolerance
}

// step is a transform and what it is for.
type step struct {
	class  string
	config connect.Config
	apply  connect.Transform
	only   connect.Predicate // nil: for all
	negate bool
}

type converter struct {
	class string
	connect.Converter
}

// readFrom reads the key, the value or a header of r.
func (c converter) readFrom(r *kgo.Record, b []byte) (connect.Data, error) {
	reader, ok := c.Converter.(connect.HeaderReader)
	if !ok {
		return c.Read(r.Topic, b)
	}
	return reader.ReadWithHeaders(r.Topic, b, func(name string) (value []byte) {
		for _, h := range r.Headers {
			if h.Key == name {
				value = h.Value
			}
		}
		return value
	})
}

// newChain makes what the settings of the connector name, or those of the worker where they name nothing.
func newChain(s *Spec) (c chain, err error) {
	c.tolerance = toleranceOf(s)
	keys, err1 := converterOf(s, "key.converter", "")
	values, err2 := converterOf(s, "value.converter", "")
	headers, err3 := converterOf(s, "header.converter", "org.apache.kafka.connect.storage.SimpleHeaderConverter")
	steps, err4 := stepsOf(s)
	c.keys, c.values, c.header, c.steps = keys, values, headers, steps
	return c, errors.Join(err1, err2, err3, err4)
}

// converterOf takes class and settings from the same place. Source: Worker.startTask.
func converterOf(s *Spec, name, otherwise string) (converter, error) {
	from := s.Config
	if from.Text(name) == "" && s.Plugin.Converter != "" {
		otherwise = s.Plugin.Converter
	} else if from.Text(name) == "" {
		from = s.Worker
	}
	class := cmp.Or(from.Text(name), otherwise)
	plugin, ok := s.Plugins.Converter(class)
	if !ok {
		return converter{}, fmt.Errorf("%s: unknown converter %q", name, class)
	}
	config := WithNullsKept(s.Plugin, plugin.Keys.Rename(from.Under(name+".")))
	c, err := plugin.New(plugin.Settings.Filled(config), name == "key.converter")
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	} else if warner, ok := c.(connect.Warner); ok {
		warner.WarnTo(s.Log)
	}
	return converter{plugin.Class, c}, err
}

// stepsOf makes the transforms. Source: ConnectorConfig.transformationStages.
func stepsOf(s *Spec) (steps []step, err error) {
	for _, name := range s.Config.List("transforms") {
		prefix := "transforms." + name + "."
		config := s.Config.Under(prefix)
		plugin, ok := s.Plugins.Transform(config.Text("type"))
		if !ok {
			return nil, fmt.Errorf("%stype: unknown transform %q", prefix, config.Text("type"))
		}
		config = WithNullsKept(s.Plugin, plugin.Keys.Rename(config))
		next := step{class: plugin.Class, config: config, negate: config.Bool("negate")}
		if next.apply, err = plugin.New(plugin.Settings.Filled(config)); err != nil {
			return nil, fmt.Errorf("transform %s: %w", name, err)
		}
		if predicate := config.Text("predicate"); predicate != "" {
			if next.only, err = predicateOf(s, predicate); err != nil {
				return nil, fmt.Errorf("%spredicate: %w", prefix, err)
			}
		}
		steps = append(steps, next)
	}
	return steps, nil
}

func predicateOf(s *Spec, name string) (connect.Predicate, error) {
	config := s.Config.Under("predicates." + name + ".")
	plugin, ok := s.Plugins.Predicate(config.Text("type"))
	if !ok {
		return nil, fmt.Errorf("predicates.%s.type: unknown predicate %q", name, config.Text("type"))
	}
	return plugin.New(plugin.Settings.Filled(config))
}

// transform is false for a record that is left out.
func (c *chain) transform(ctx context.Context, r connect.Record) (connect.Record, bool, *fault) {
	for _, s := range c.steps {
		if s.only != nil && s.only(r) == s.negate {
			continue
		}
		out, keep := connect.Record{}, false
		if err := c.attempt(ctx, func() (err error) { out, keep, err = s.apply(r); return err }); err != nil {
			return r, false, &fault{transformation, s.class, err}
		}
		if !keep {
			c.counters.Filtered.Add(1)
			return r, false, nil
		}
		r = out
	}
	return r, true, nil
}

// write makes the bytes of a record for its topic.
func (c *chain) write(ctx context.Context, r connect.Record) (*kgo.Record, *fault) {
	out := &kgo.Record{Topic: r.Topic, Partition: r.Partition}
	bytes := func(at stage, by converter, d connect.Data, into *[]byte) *fault {
		if err := c.attempt(ctx, func() (err error) { *into, err = by.Write(r.Topic, d); return err }); err != nil {
			return &fault{at, by.class, err}
		}
		return nil
	}
	if f := bytes(keyConverter, c.keys, r.Key, &out.Key); f != nil {
		return nil, f
	}
	if f := bytes(valueConverter, c.values, r.Value, &out.Value); f != nil {
		return nil, f
	}
	if len(r.Headers) > 0 {
		out.Headers = make([]kgo.RecordHeader, len(r.Headers))
	}
	for i, h := range r.Headers {
		out.Headers[i].Key = h.Key
		if f := bytes(headerConverter, c.header, h.Value, &out.Headers[i].Value); f != nil {
			return nil, f
		}
	}
	return out, nil
}

// read makes a record of the bytes in a topic.
func (c *chain) read(ctx context.Context, r *kgo.Record) (out connect.Record, f *fault) {
	out = connect.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
		Timestamp: r.Timestamp.UnixMilli(), Stamped: true,
		Original: connect.Partition{Topic: r.Topic, Partition: r.Partition}, Raw: r,
	}
	data := func(at stage, by converter, b []byte, into *connect.Data) *fault {
		if err := c.attempt(ctx, func() (err error) { *into, err = by.readFrom(r, b); return err }); err != nil {
			return &fault{at, by.class, err}
		}
		return nil
	}
	if f = data(keyConverter, c.keys, r.Key, &out.Key); f != nil {
		return out, f
	}
	if f = data(valueConverter, c.values, r.Value, &out.Value); f != nil {
		return out, f
	}
	if len(r.Headers) > 0 {
		out.Headers = make([]connect.Header, len(r.Headers))
	}
	for i, h := range r.Headers {
		out.Headers[i].Key = h.Key
		if f = data(headerConverter, c.header, h.Value, &out.Headers[i].Value); f != nil {
			return out, f
		}
	}
	return out, nil
}

// whole is an expression that has to match all of a name, as in Java.
func whole(expression string) (*regexp.Regexp, error) {
	return pattern.Whole(strings.TrimSpace(expression))
}
