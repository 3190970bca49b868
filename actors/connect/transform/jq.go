package transform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"

	"github.com/itchyny/gojq"

	"github.com/troupe-broker/troupe/actors/connect"
)

var jqPlugin = connect.TransformPlugin{
	Class: "jq",
	Doc:   "Filters records or rewrites values with jq. The input is the value as JSON; the variables are $topic, $key, $headers and $timestamp.",
	Settings: connect.Settings{
		{Name: "filter", Type: connect.Text, Importance: connect.High, Doc: "Records for which this is false or null are dropped, as in select: .amount > 100"},
		{Name: "value", Type: connect.Text, Importance: connect.High,
			Doc: "Expression for the new, schemaless value: {id, total: (.price * .count)}. No result drops the record; several results are an error."},
	},
	New: newJQ,
}

// jqSteps bounds what an expression does with one record: a tenth of a second or so.
const jqSteps = 1_000_000

type jq struct{ filter, value *gojq.Code }

func newJQ(config connect.Config) (connect.Transform, error) {
	c := &jq{}
	for _, s := range []struct {
		name string
		code **gojq.Code
	}{{"filter", &c.filter}, {"value", &c.value}} {
		text := config.Text(s.name)
		if text == "" {
			continue
		}
		query, err := gojq.Parse(text)
		if err == nil {
			*s.code, err = gojq.Compile(query, gojq.WithVariables([]string{"$topic", "$key", "$headers", "$timestamp"}))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: invalid jq expression %q: %w", s.name, text, err)
		}
	}
	if c.filter == nil && c.value == nil {
		return nil, errors.New("set at least one of filter and value")
	}
	return c.apply, nil
}

func (c *jq) apply(r connect.Record) (connect.Record, bool, error) {
	input := []any{plain(r.Value.Value, asJSON), r.Topic, plain(r.Key.Value, asJSON), headersOf(&r, asJSON), int(r.Timestamp)}
	if c.filter != nil {
		keep, ok, err := runJQ(c.filter, input)
		if err != nil || !ok || keep == nil || keep == false {
			return r, false, wrapJQ("filter", err)
		}
	}
	if c.value == nil {
		return r, true, nil
	}
	value, ok, err := runJQ(c.value, input)
	r.Value = connect.Data{Value: fromJQ(value)}
	return r, ok, wrapJQ("value", err)
}

func wrapJQ(name string, err error) error {
	if err != nil {
		return fmt.Errorf("jq expression in %s: %w", name, err)
	}
	return nil
}

// runJQ has the one result; ok is false without any.
func runJQ(code *gojq.Code, input []any) (v any, ok bool, err error) {
	results := code.RunWithContext(&budget{Context: context.Background(), steps: jqSteps}, input[0], input[1:]...)
	if v, ok = results.Next(); !ok {
		return nil, false, nil
	}
	if err, failed := v.(error); failed {
		return nil, false, err
	}
	if next, more := results.Next(); more {
		if err, failed := next.(error); failed {
			return nil, false, err
		}
		return nil, false, errors.New("more than one result for a record: collect them in an array")
	}
	return v, true, nil
}

// budget ends an expression after so many steps, each of which asks whether it is done. Unlike a timeout it makes the same of the same record each time.
type budget struct {
	context.Context
	steps int
}

var spent = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (b *budget) Done() <-chan struct{} {
	if b.steps--; b.steps < 0 {
		return spent
	}
	return nil
}

func (b *budget) Err() error {
	if b.steps < 0 {
		return fmt.Errorf("exceeded %d steps for one record", jqSteps)
	}
	return nil
}

// fromJQ has the types that values without a schema have.
func fromJQ(v any) any {
	switch v := v.(type) {
	case int:
		return int64(v)
	case json.Number: // of fromjson
		if n, err := v.Int64(); err == nil {
			return n
		}
		f, _ := v.Float64() // infinite if it is too large
		return f
	case *big.Int:
		f, _ := new(big.Float).SetInt(v).Float64()
		return f
	case []any:
		all := make([]any, len(v))
		for i := range v {
			all[i] = fromJQ(v[i])
		}
		return all
	case map[string]any:
		m := make(map[string]any, len(v))
		for name, member := range v {
			m[name] = fromJQ(member)
		}
		return m
	}
	return v
}
