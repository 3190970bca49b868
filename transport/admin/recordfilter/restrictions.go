//go:build !noconnect

package recordfilter

import (
	"context"
	"errors"
	"strings"
	"unicode"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

const sumSizeMax = 64 << 10 // characters

// The functions that replace CEL's. No expression can name them.
const (
	equals, notEquals = "@equals", "@not_equals"
	isIn              = "@member"
	sum, matches      = "@sum", "@matches"
)

// restrictions rewrites a parsed expression so that its cost is bounded, and so that a comparison that can never hold
// is reported instead of being false.
type restrictions struct {
	ctx      context.Context
	patterns map[string]func([]byte) bool
	names    map[string]bool // of variables
	hasLoops bool
	err      error
}

func (r *restrictions) apply(e ast.Expr) {
	switch e.Kind() {
	case ast.IdentKind:
		r.names[strings.TrimPrefix(e.AsIdent(), ".")] = true
	case ast.ComprehensionKind:
		r.hasLoops = true
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			r.requireConstant(entry.AsMapEntry().Value())
		}
	case ast.ListKind:
		if items := e.AsList().Elements(); len(items) > 1 { // the macro filter builds lists of one item
			r.requireConstant(items...)
		}
	case ast.CallKind:
		r.replaceCall(e)
	}
}

func (r *restrictions) requireConstant(all ...ast.Expr) {
	for _, e := range all {
		if kind := e.Kind(); kind != ast.LiteralKind && kind != ast.ListKind && kind != ast.MapKind {
			r.err = errors.New("a list or map may hold only constants")
		} else if kind == ast.ListKind {
			r.requireConstant(e.AsList().Elements()...)
		}
	}
}

func (r *restrictions) replaceCall(e ast.Expr) {
	call := e.AsCall()
	args := call.Args()
	if call.IsMemberFunction() {
		args = append([]ast.Expr{call.Target()}, args...)
	}
	name := map[string]string{
		operators.Equals: equals, operators.NotEquals: notEquals, operators.Add: sum, "matches": matches,
		operators.In: isIn,
	}[call.FunctionName()]
	if name == "" || len(args) != 2 || name == sum && strings.HasPrefix(args[0].AsIdent(), "@") { // a macro's result
		return
	}
	if name == matches {
		pattern, isString := args[1].AsLiteral().(types.String)
		test, err := Regex(r.ctx, string(pattern))
		if !isString {
			err = errors.New("the argument of matches must be a constant")
		}
		r.patterns[string(pattern)], r.err = test, errors.Join(r.err, err)
	}
	e.SetKindCase(ast.NewExprFactory().NewCall(e.ID(), name, args...))
}

func (r *restrictions) functions() []cel.EnvOption {
	binary := func(name string, result *cel.Type, f func(a, b ref.Val) ref.Val) cel.EnvOption {
		return cel.Function(name, cel.Overload(name, []*cel.Type{cel.DynType, cel.DynType}, result),
			cel.SingletonBinaryBinding(f))
	}
	onText := func(name string, f func(string) string) cel.EnvOption {
		return cel.Function(name, cel.MemberOverload(name, []*cel.Type{cel.StringType}, cel.StringType,
			cel.UnaryBinding(func(s ref.Val) ref.Val { return types.String(f(string(s.(types.String)))) })))
	}
	return []cel.EnvOption{
		binary(equals, cel.BoolType, func(a, b ref.Val) ref.Val { return compare(a, b, true) }),
		binary(notEquals, cel.BoolType, func(a, b ref.Val) ref.Val { return compare(a, b, false) }),
		binary(sum, cel.DynType, add), binary(matches, cel.BoolType, r.matches), binary(isIn, cel.BoolType, contains),
		onText("lowerAscii", onASCII(unicode.ToLower)), onText("upperAscii", onASCII(unicode.ToUpper)),
		onText("trim", strings.TrimSpace),
	}
}

func onASCII(change func(rune) rune) func(string) string {
	return func(s string) string {
		return strings.Map(func(r rune) rune {
			if r > unicode.MaxASCII {
				return r
			}
			return change(r)
		}, s)
	}
}

func (r *restrictions) matches(value, pattern ref.Val) ref.Val {
	if text, isString := value.(types.String); isString {
		return types.Bool(r.patterns[string(pattern.(types.String))]([]byte(text)))
	}
	return types.NewErr("matches needs a string, not %s", value.Type().TypeName())
}

func isNumber(v ref.Val) bool {
	t := v.Type()
	return t == types.IntType || t == types.UintType || t == types.DoubleType
}

// compare refuses different types, such as the text key "7" and the number 7. Anything may be compared with null.
func compare(a, b ref.Val, wantEqual bool) ref.Val {
	if a.Type() != b.Type() && a != types.NullValue && b != types.NullValue && (!isNumber(a) || !isNumber(b)) {
		return types.NewErr("cannot compare %s with %s", a.Type().TypeName(), b.Type().TypeName())
	}
	return types.Bool(types.Equal(a, b) == types.True == wantEqual)
}

// contains refuses a list in which nothing can be compared with the item.
func contains(item, container ref.Val) ref.Val {
	c, ok := container.(traits.Container)
	if !ok {
		return types.NewErr("in needs a list or a map, not %s", container.Type().TypeName())
	}
	found := c.Contains(item)
	if list, ok := container.(traits.Lister); ok && found == types.False {
		for i := list.Iterator(); i.HasNext() == types.True; {
			if found = compare(item, i.Next(), true); !types.IsError(found) {
				break
			}
		}
	}
	return found
}

// add also takes an integer and a double, because JSON does not tell them apart.
func add(a, b ref.Val) ref.Val {
	if a.Type() != b.Type() && isNumber(a) && isNumber(b) {
		a, b = a.ConvertToType(types.DoubleType), b.ConvertToType(types.DoubleType)
	}
	adder, ok := a.(traits.Adder)
	if !ok || a.Type() == types.ListType {
		return types.NewErr("cannot add to %s", a.Type().TypeName())
	}
	result := adder.Add(b)
	if sized, ok := result.(traits.Sizer); ok && sized.Size().(types.Int) > sumSizeMax {
		return types.NewErr("the result of + is longer than %d", sumSizeMax)
	}
	return result
}
