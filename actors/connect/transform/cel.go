package transform

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/ext"
	"cel.dev/cel-go/parser"
	expr "google.golang.org/genproto/googleapis/api/expr/v1alpha1"

	"github.com/troupe-broker/troupe/actors/connect"
)

var celPlugin = connect.TransformPlugin{
	Class: "cel",
	Doc: "Filters and routes records, and sets fields, with Common Expression Language (CEL). The variables are value, key, headers, topic, partition and timestamp. " +
		"set.NAME sets the field NAME of the value: set.total=value.price * value.count",
	Settings: connect.Settings{
		{Name: "filter", Type: connect.Text, Importance: connect.High, Doc: "Records for which this is false are dropped: has(value.amount) && value.amount > 100"},
		{Name: "topic", Type: connect.Text, Importance: connect.High, Doc: "The topic of the record: value.kind == 'error' ? 'errors' : topic"},
	},
	Keys: connect.Classify(connect.KeyImplemented, "The expression for a field.", "set.*"),
	New:  newCEL,
}

// celCost bounds what an expression does with one record, in the language's own units: about one for an operation, and one for ten characters of a text.
const celCost = 1_000_000

// untypedCost charges for the sum of two texts whose type was not known when the expression was compiled, as that of any field is not.
// The library counts such a call as one operation.
type untypedCost struct{}

func (untypedCost) CallCost(function, overload string, _ []ref.Val, result ref.Val) *uint64 {
	if function != operators.Add || overload != "" {
		return nil
	}
	switch made := result.(type) {
	case types.String:
		return new(uint64(1 + len(made)/10))
	case types.Bytes:
		return new(uint64(1 + len(made)/10))
	}
	return nil
}

type celTransform struct {
	filter, topic cel.Program // nil: none
	sets          []assignment
	known         remembered[*connect.Schema]
}

// assignment sets a field of the value.
type assignment struct {
	field   string
	program cel.Program
	// schema is that of the last result that was not null. Where it changes, known is empty again.
	schema *connect.Schema
}

func newCEL(config connect.Config) (connect.Transform, error) {
	env, err := cel.NewEnv(
		cel.Variable("value", cel.DynType), cel.Variable("key", cel.DynType), cel.Variable("headers", cel.MapType(cel.StringType, cel.DynType)),
		cel.Variable("topic", cel.StringType), cel.Variable("partition", cel.IntType), cel.Variable("timestamp", cel.TimestampType),
		cel.CrossTypeNumericComparisons(true), cel.OptionalTypes(), ext.Strings(),
	)
	if err != nil {
		return nil, err
	}
	c := &celTransform{known: remembered[*connect.Schema]{}}
	if c.filter, err = compile(env, config, "filter", cel.BoolType); err != nil {
		return nil, err
	}
	if c.topic, err = compile(env, config, "topic", cel.StringType); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(config.Under("set."))) {
		program, err := compile(env, config, "set."+name, cel.DynType)
		if err != nil {
			return nil, err
		}
		c.sets = append(c.sets, assignment{field: name, program: program, schema: optionalString})
	}
	if c.filter == nil && c.topic == nil && c.sets == nil {
		return nil, errors.New("set at least one of filter, topic and set.NAME")
	}
	return c.apply, nil
}

// compile has the expression of a setting, nil if it is not set.
func compile(env *cel.Env, config connect.Config, setting string, want *cel.Type) (cel.Program, error) {
	text := config.Text(setting)
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	parsed, err := parseCEL(env, common.NewTextSource(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	checked, issues := env.Check(parsed)
	if err := firstOf(issues.Errors()); err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	if t := checked.OutputType(); !want.IsExactType(cel.DynType) && !t.IsExactType(want) && !t.IsExactType(cel.DynType) {
		return nil, fmt.Errorf("%s: the expression is of type %s, not %s", setting, t, want)
	}
	return env.Program(checked, cel.EvalOptions(cel.OptOptimize), cel.CostTracking(untypedCost{}), cel.CostLimit(celCost))
}

// parseCEL is env.Parse by the library's other parser, which an Env cannot be told to use. ANTLR's lexer takes some kilobytes for each character beyond ASCII,
// and again for each string before it that does not end.
func parseCEL(env *cel.Env, source common.Source) (*cel.Ast, error) {
	p, err := parser.NewParser(parser.EnablePrattParser(true), parser.Macros(env.Macros()...), parser.EnableOptionalSyntax(true))
	if err != nil {
		return nil, err
	}
	tree, faults := p.Parse(source)
	if err := firstOf(faults.GetErrors()); err != nil {
		return nil, err
	}
	parsed, err := ast.ToProto(tree)
	if err != nil {
		return nil, err
	}
	return cel.ParsedExprToAstWithSource(&expr.ParsedExpr{Expr: parsed.GetExpr(), SourceInfo: parsed.GetSourceInfo()}, source), nil
}

// firstOf is the first error and its place. The library would draw a line under the text, in a time that grows with the square of its length.
func firstOf(all []*common.Error) error {
	if len(all) == 0 {
		return nil
	}
	if at := all[0].Location; at.Line() > 0 {
		return fmt.Errorf("line %d, column %d: %s", at.Line(), at.Column()+1, all[0].Message)
	}
	return errors.New(all[0].Message)
}

func (c *celTransform) apply(r connect.Record) (connect.Record, bool, error) {
	same := func(v any) any { return v }
	input := map[string]any{
		"value": plain(r.Value.Value, same), "key": plain(r.Key.Value, same), "headers": headersOf(&r, same),
		"topic": r.Topic, "partition": int64(r.Partition), "timestamp": time.UnixMilli(r.Timestamp).UTC(),
	}
	if c.filter != nil {
		keep, err := evaluate(c.filter, input)
		if err != nil {
			return r, false, fmt.Errorf("filter: %w", err)
		}
		if is, ok := keep.(bool); !ok {
			return r, false, fmt.Errorf("filter: the expression returned %s, not true or false", kind(keep))
		} else if !is {
			return r, false, nil
		}
	}
	if c.topic != nil {
		topic, err := evaluate(c.topic, input)
		if err != nil {
			return r, false, fmt.Errorf("topic: %w", err)
		}
		if text, ok := topic.(string); !ok || text == "" {
			return r, false, fmt.Errorf("topic: the expression returned %s, not a topic name", kind(topic))
		}
		r.Topic = topic.(string)
	}
	if len(c.sets) == 0 || r.Value.Value == nil {
		return r, true, nil
	}
	var err error
	r.Value, err = c.set(r.Value, input)
	return r, true, err
}

// set has the value with all fields set, which do not see each other.
func (c *celTransform) set(d connect.Data, input map[string]any) (connect.Data, error) {
	results := make([]any, len(c.sets))
	for i := range c.sets {
		var err error
		if results[i], err = evaluate(c.sets[i].program, input); err != nil {
			return d, fmt.Errorf("set.%s: %w", c.sets[i].field, err)
		}
	}
	if d.Schema == nil {
		m, err := mapOf(d, "setting fields")
		m = maps.Clone(m)
		for i := 0; i < len(results) && err == nil; i++ {
			m[c.sets[i].field] = results[i]
		}
		return connect.Data{Value: m}, err
	}
	s, err := structOf(d, "setting fields")
	if err != nil {
		return d, err
	}
	for i, v := range results {
		schema, err := simpleSchema(v)
		if err != nil {
			return d, fmt.Errorf("set.%s: %w", c.sets[i].field, err)
		}
		if schema != nil && schema != c.sets[i].schema {
			c.sets[i].schema = schema
			clear(c.known)
		}
	}
	schema, _ := c.known.of(s.Schema, func() (*connect.Schema, error) { return c.schema(s.Schema), nil })
	changed := connect.NewStruct(schema)
	copy(changed.Values, s.Values)
	for i, v := range results {
		changed.Set(c.sets[i].field, v)
	}
	return connect.Data{Schema: schema, Value: changed}, nil
}

func (c *celTransform) schema(s *connect.Schema) *connect.Schema {
	changed := s.Clone()
	changed.Default = nil
	for _, set := range c.sets {
		field := connect.Field{Name: set.field, Schema: set.schema}
		if i := s.Field(set.field); i >= 0 {
			changed.Fields[i] = field
		} else {
			changed.Fields = append(changed.Fields, field)
		}
	}
	return changed
}

var (
	optionalString    = connect.StringSchema.OrNull()
	optionalInt       = connect.Int64Schema.OrNull()
	optionalDouble    = connect.Float64Schema.OrNull()
	optionalBoolean   = connect.BooleanSchema.OrNull()
	optionalBytes     = connect.BytesSchema.OrNull()
	optionalTimestamp = timestampSchema.OrNull()
)

// simpleSchema is always the same for a type; nil for null.
func simpleSchema(v any) (*connect.Schema, error) {
	switch v.(type) {
	case nil:
		return nil, nil
	case string:
		return optionalString, nil
	case int64:
		return optionalInt, nil
	case float64:
		return optionalDouble, nil
	case bool:
		return optionalBoolean, nil
	case []byte:
		return optionalBytes, nil
	case time.Time:
		return optionalTimestamp, nil
	}
	return nil, fmt.Errorf("cannot store %s in a struct with a schema", kind(v))
}

func evaluate(program cel.Program, input map[string]any) (any, error) {
	v, _, err := program.Eval(input)
	if err != nil {
		return nil, err
	}
	return fromCEL(v)
}

func fromCEL(v ref.Val) (any, error) {
	switch v := v.(type) {
	case types.Null:
		return nil, nil
	case types.Uint:
		return int64(v), nil
	case types.Duration:
		return v.Milliseconds(), nil
	case *types.Optional:
		if !v.HasValue() {
			return nil, nil
		}
		return fromCEL(v.GetValue())
	case traits.Mapper:
		m := map[string]any{}
		for i := v.Iterator(); i.HasNext() == types.True; {
			key := i.Next()
			member, err := fromCEL(v.Get(key))
			if err != nil {
				return nil, err
			}
			m[fmt.Sprint(key.Value())] = member
		}
		return m, nil
	case traits.Lister:
		all := []any{}
		for i := v.Iterator(); i.HasNext() == types.True; {
			member, err := fromCEL(i.Next())
			if err != nil {
				return nil, err
			}
			all = append(all, member)
		}
		return all, nil
	}
	switch v := v.Value().(type) {
	case string, int64, float64, bool, []byte, time.Time:
		return v, nil
	}
	return nil, fmt.Errorf("cannot store a result of type %s in a record", v.Type())
}
