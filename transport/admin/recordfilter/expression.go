//go:build !noconnect

package recordfilter

import (
	"context"
	"errors"
	"fmt"
	"time"
	"unsafe"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/parser"
	expr "google.golang.org/genproto/googleapis/api/expr/v1alpha1"
)

const (
	expressionSizeMax = 1000
	loopCostMax       = 100_000 // for one record, in CEL's units: about one for each operation
)

var errInvalidJSON = errors.New("the key or value is not valid JSON")

// Expression is a compiled filter, for one goroutine.
type Expression struct {
	Outcome
	ReadsKey, ReadsValue bool

	ctx       context.Context
	program   cel.Program
	hasLoops  bool
	required  []comparison
	variables variables
}

// Compile parses a boolean expression over key, value, headers, topic, partition, offset and timestamp.
//
// Without loops, the time for a record is linear in its size and the expression's. The loops all, exists, exists_one
// and filter have a cost limit, and end with ctx. Nothing can multiply data: there is no map or replace, lists and maps
// hold only constants, and + joins only short strings.
func Compile(ctx context.Context, text string) (*Expression, error) {
	if len(text) > expressionSizeMax {
		return nil, fmt.Errorf("the filter is longer than %d bytes", expressionSizeMax)
	}
	source := common.NewTextSource(text)
	p, err := parser.NewParser(parser.EnablePrattParser(true), parser.EnableOptionalSyntax(true),
		parser.EnableHiddenAccumulatorName(true),
		parser.Macros(cel.HasMacro, cel.AllMacro, cel.ExistsMacro, cel.ExistsOneMacro, cel.FilterMacro))
	if err != nil {
		return nil, err
	}
	tree, faults := p.Parse(source)
	if err := firstError(faults.GetErrors()); err != nil {
		return nil, err
	}
	rules := restrictions{ctx: ctx, patterns: map[string]func([]byte) bool{}, names: map[string]bool{}}
	ast.PostOrderVisit(tree.Expr(), ast.NewExprVisitor(rules.apply))
	if rules.err != nil {
		return nil, rules.err
	}
	parsed, err := ast.ToProto(tree)
	if err != nil {
		return nil, err
	}
	env, err := cel.NewEnv(append(rules.functions(), declarations...)...)
	if err != nil {
		return nil, err
	}
	checked, issues := env.Check(cel.ParsedExprToAstWithSource(
		&expr.ParsedExpr{Expr: parsed.GetExpr(), SourceInfo: parsed.GetSourceInfo()}, source))
	if err := firstError(issues.Errors()); err != nil {
		return nil, err
	} else if t := checked.OutputType(); !t.IsExactType(cel.BoolType) && !t.IsExactType(cel.DynType) {
		return nil, fmt.Errorf("the filter is of type %s, not true or false", t)
	}
	options := []cel.ProgramOption{cel.EvalOptions(cel.OptOptimize)}
	if rules.hasLoops {
		options = append(options, cel.CostLimit(loopCostMax), cel.InterruptCheckFrequency(1))
	}
	e := &Expression{ctx: ctx, hasLoops: rules.hasLoops, ReadsKey: rules.names["key"], ReadsValue: rules.names["value"]}
	e.required = requiredComparisons(tree.Expr())
	e.program, err = env.Program(checked, options...)
	return e, err
}

var declarations = []cel.EnvOption{
	cel.Variable("key", cel.DynType), cel.Variable("value", cel.DynType),
	cel.Variable("headers", cel.MapType(cel.StringType, cel.DynType)), cel.Variable("topic", cel.StringType),
	cel.Variable("partition", cel.IntType), cel.Variable("offset", cel.IntType),
	cel.Variable("timestamp", cel.TimestampType), cel.CrossTypeNumericComparisons(true), cel.OptionalTypes(),
}

func firstError(all []*common.Error) error {
	if len(all) == 0 {
		return nil
	} else if at := all[0].Location; at.Line() > 0 {
		return fmt.Errorf("column %d: %s", at.Column()+1, all[0].Message)
	}
	return errors.New(all[0].Message)
}

// Match evaluates the expression, and counts a failure in the Outcome.
func (e *Expression) Match(r *Record) bool {
	if doc := r.Value.document(); isObject(doc, r.Value.IsJSON) {
		for i := range e.required {
			if e.required[i].fails(unsafe.String(&doc[0], len(doc))) {
				return false
			}
		}
	}
	e.variables = variables{record: r}
	matches, err := e.evaluate()
	if (matches || err != nil) && e.variables.revalidate() { // rare in a search, so most records are read only once
		if matches, err = e.evaluate(); err != nil {
			err = errInvalidJSON
		}
	}
	if err != nil {
		e.Failed++
		if e.Failed == 1 {
			e.Example = fmt.Sprintf("offset %d of partition %d: %s", r.Offset, r.Partition, explain(err, r))
		}
	}
	return matches
}

func (e *Expression) evaluate() (_ bool, err error) {
	var result ref.Val
	if e.hasLoops {
		result, _, err = e.program.ContextEval(e.ctx, &e.variables)
	} else {
		result, _, err = e.program.Eval(&e.variables)
	}
	if _, isBool := result.(types.Bool); err == nil && !isBool {
		err = fmt.Errorf("the result is of type %s, not true or false", result.Type().TypeName())
	}
	return result == types.True, err
}

func explain(err error, r *Record) string {
	text := fmt.Sprintf("%.200s", err)
	switch {
	case r.Value.Bytes == nil:
		text += " (the value is null)"
	case r.Value.document() == nil:
		text += " (the value is not JSON)"
	}
	return text
}

// variables implements cel.Activation. It converts a part of the record when the expression first reads it.
type variables struct {
	record     *Record
	key, value ref.Val
	objects    [2]object // so that a record causes no allocation
}

func (v *variables) Parent() cel.Activation { return nil }

func (v *variables) ResolveName(name string) (any, bool) {
	switch r := v.record; name {
	case "value":
		if v.value == nil {
			v.value = valueOf(r.Value, &v.objects[0])
		}
		return v.value, true
	case "key":
		if v.key == nil {
			v.key = valueOf(r.Key, &v.objects[1])
		}
		return v.key, true
	case "headers":
		headers := map[string]any{}
		for _, h := range r.Headers {
			headers[h.Key] = textOrBytes(h.Value)
		}
		return headers, true
	case "topic":
		return r.Topic, true
	case "partition":
		return types.Int(r.Partition), true
	case "offset":
		return types.Int(r.Offset), true
	case "timestamp":
		return time.UnixMilli(r.Timestamp).UTC(), true
	}
	return nil, false
}

// revalidate turns a key or value that only started like JSON into text, and reports whether there was one.
func (v *variables) revalidate() (changed bool) {
	check := func(value *ref.Val, d Data) {
		if doc := d.document(); *value != nil && !d.IsJSON && doc != nil && !isJSON(doc) {
			*value, changed = textOrBytes(d.Bytes), true
		}
	}
	check(&v.key, v.record.Key)
	check(&v.value, v.record.Value)
	return changed
}
