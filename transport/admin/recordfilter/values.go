//go:build !noconnect

package recordfilter

import (
	"reflect"
	"strconv"
	"unicode/utf8"
	"unsafe"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
	"github.com/tidwall/gjson"
)

const comparedSizeMax = 4 << 10

func textOrBytes(data []byte) ref.Val {
	if data == nil {
		return types.NullValue
	} else if !utf8.Valid(data) {
		return types.Bytes(data)
	}
	return types.String(data)
}

// valueOf converts a key or value, using space for an object. The result shares memory with d.
func valueOf(d Data, space *object) ref.Val {
	doc := d.document()
	if len(doc) == 0 {
		return textOrBytes(d.Bytes)
	}
	text := unsafe.String(&doc[0], len(doc))
	switch {
	case isObject(doc, d.IsJSON):
		*space = object{text: text}
		return space
	case !d.IsJSON && !isJSON(doc): // such as a log line that starts with [INFO]
		return textOrBytes(d.Bytes)
	}
	return fromJSON(gjson.Parse(text))
}

// isObject does not validate the document.
func isObject(doc []byte, decoded bool) bool {
	return len(doc) > 0 && doc[0] == '{' && (decoded || doc[len(doc)-1] == '}')
}

func fromJSON(v gjson.Result) ref.Val {
	switch v.Type {
	case gjson.Null:
		return types.NullValue
	case gjson.True, gjson.False:
		return types.Bool(v.Type == gjson.True)
	case gjson.String:
		return types.String(v.Str)
	case gjson.Number:
		if v.Num != float64(int64(v.Num)) && v.Num < 1<<63 {
			return types.Double(v.Num)
		} else if n, err := strconv.ParseInt(v.Raw, 10, 64); err == nil {
			return types.Int(n)
		} else if n, err := strconv.ParseUint(v.Raw, 10, 64); err == nil {
			return types.Uint(n)
		}
		return types.Double(v.Num)
	}
	if v.IsObject() {
		return &object{text: v.Raw}
	}
	return &array{text: v.Raw}
}

// object is a JSON object as a CEL map. It is parsed only if the expression needs more than single fields.
type object struct {
	text   string
	parsed traits.Mapper
}

func (o *object) all() traits.Mapper {
	if o.parsed == nil {
		members := map[ref.Val]ref.Val{}
		gjson.Parse(o.text).ForEach(func(key, value gjson.Result) bool {
			members[types.String(key.Str)] = fromJSON(value)
			return true
		})
		o.parsed = types.NewRefValMap(types.DefaultTypeAdapter, members)
	}
	return o.parsed
}

func (o *object) Find(key ref.Val) (ref.Val, bool) {
	if name, isString := key.(types.String); isString {
		if found := member(o.text, string(name)); found.Exists() {
			return fromJSON(found), true
		}
	}
	return nil, false
}

func (o *object) Contains(key ref.Val) ref.Val {
	_, found := o.Find(key)
	return types.Bool(found)
}

func (o *object) Get(key ref.Val) ref.Val                     { return o.all().Get(key) }
func (o *object) Iterator() traits.Iterator                   { return o.all().Iterator() }
func (o *object) Size() ref.Val                               { return o.all().Size() }
func (o *object) ConvertToNative(t reflect.Type) (any, error) { return o.all().ConvertToNative(t) }
func (o *object) ConvertToType(t ref.Type) ref.Val            { return o.all().ConvertToType(t) }
func (o *object) Type() ref.Type                              { return types.MapType }
func (o *object) Value() any                                  { return o.all().Value() }

func (o *object) Equal(other ref.Val) ref.Val {
	if _, isMap := other.(traits.Mapper); !isMap {
		return types.False
	}
	checkComparable(o.text)
	return o.all().Equal(other)
}

// array is a JSON array as a CEL list. Its items are parsed when the first is needed, so that deep nesting costs
// nothing unless the expression follows it.
type array struct {
	text   string
	parsed traits.Lister
}

func (a *array) all() traits.Lister {
	if a.parsed == nil {
		var items []ref.Val
		gjson.Parse(a.text).ForEach(func(_, value gjson.Result) bool {
			items = append(items, fromJSON(value))
			return true
		})
		a.parsed = types.NewRefValList(types.DefaultTypeAdapter, items)
	}
	return a.parsed
}

func (a *array) Add(other ref.Val) ref.Val                   { return a.all().Add(other) }
func (a *array) Contains(item ref.Val) ref.Val               { return a.all().Contains(item) }
func (a *array) Get(index ref.Val) ref.Val                   { return a.all().Get(index) }
func (a *array) Iterator() traits.Iterator                   { return a.all().Iterator() }
func (a *array) Size() ref.Val                               { return a.all().Size() }
func (a *array) ConvertToNative(t reflect.Type) (any, error) { return a.all().ConvertToNative(t) }
func (a *array) ConvertToType(t ref.Type) ref.Val            { return a.all().ConvertToType(t) }
func (a *array) Type() ref.Type                              { return types.ListType }
func (a *array) Value() any                                  { return a.all().Value() }

func (a *array) Equal(other ref.Val) ref.Val {
	checkComparable(a.text)
	return a.all().Equal(other)
}

// checkComparable ends the evaluation before a comparison that would read each level of a large document again. CEL
// would ignore an error from within a list.
func checkComparable(doc string) {
	if len(doc) > comparedSizeMax {
		panic(interpreter.EvalCancelledError{Message: "the object or array is too large to compare: name its fields"})
	}
}
