// Package lossy finds the parts of a Go type that an encoding based on reflection does not write or cannot read back.
package lossy

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// Encoding describes an encoding that treats structs as encoding/json does.
type Encoding struct {
	// Tag is the struct tag that renames a field, or leaves it out with "-".
	Tag string
	// Custom are pairs of interfaces by which a type encodes and decodes itself.
	Custom [][2]reflect.Type
	// Untyped also reports values of type any, which are read back with other types than they had.
	Untyped bool
}

// JSON is encoding/json.
var JSON = Encoding{Tag: "json", Custom: [][2]reflect.Type{
	{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler]()},
	{reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()},
}}

// Check returns an error that names a part of t that does not survive a round trip.
func (e Encoding) Check(t reflect.Type) error {
	w := walker{Encoding: e, seen: map[visit]bool{}}
	return w.check(visit{t, false}, t.String())
}

// Empty reports whether t is a struct that has data, none of which is written.
func (e Encoding) Empty(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if encode, _ := e.methods(t); t.Kind() != reflect.Struct || encode != nil {
		return false
	}
	return e.allUnexported(t)
}

// allUnexported reports whether a struct has data, and no exported field.
func (e Encoding) allUnexported(t reflect.Type) bool {
	lost := false
	for _, f := range reflect.VisibleFields(t) {
		if f.IsExported() {
			return false
		}
		lost = lost || !e.ignored(f)
	}
	return lost
}

// visit is a type in a position. Methods with a pointer receiver are called only on addressable values.
type visit struct {
	t           reflect.Type
	addressable bool
}

type walker struct {
	Encoding
	seen map[visit]bool
}

func (w walker) check(v visit, path string) error {
	if w.seen[v] {
		return nil
	}
	w.seen[v] = true
	t := v.t
	if encode, decode := w.methods(t); encode != nil {
		return w.checkMethods(v, path, encode, decode)
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		return w.check(visit{t.Elem(), true}, path)
	case reflect.Array:
		return w.check(visit{t.Elem(), v.addressable}, path)
	case reflect.Map:
		return w.check(visit{t.Elem(), false}, path)
	case reflect.Struct:
		return w.checkFields(v, path, map[string]string{})
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Errorf("%s has type %s, which cannot be serialized", path, t)
	case reflect.Interface:
		// A nil interface survives, and reading any other value fails the task.
		if t.NumMethod() > 0 || w.Untyped {
			return fmt.Errorf("%s has the interface type %s, so it is not read back with the type it had", path, t)
		}
	}
	return nil
}

// methods returns the interfaces by which t encodes and decodes itself, if it implements the first.
func (e Encoding) methods(t reflect.Type) (encode, decode reflect.Type) {
	for _, pair := range e.Custom {
		if reflect.PointerTo(t).Implements(pair[0]) {
			return pair[0], pair[1]
		}
	}
	return nil, nil
}

func (w walker) checkMethods(v visit, path string, encode, decode reflect.Type) error {
	if v.t.Kind() == reflect.Struct && !reflect.PointerTo(v.t).Implements(decode) {
		if err := w.checkFields(v, path, map[string]string{}); err != nil {
			return fmt.Errorf("%s implements %s but not %s: add that", path, encode, decode)
		}
	}
	if w.writesOnlyItsTime(v.t) {
		return fmt.Errorf("%s embeds time.Time, which writes itself and no other field: give that field a name", path)
	}
	if v.addressable || v.t.Implements(encode) {
		return nil
	}
	if v.t.Kind() != reflect.Struct || w.checkFields(v, path, map[string]string{}) == nil {
		return nil
	}
	return fmt.Errorf("%s implements %s only as a pointer, and is written empty: use *%s", path, encode, v.t)
}

// writesOnlyItsTime reports whether a struct with other fields is written as the time.Time that it embeds.
func (w walker) writesOnlyItsTime(t reflect.Type) (only bool) {
	if w.Tag != JSON.Tag || t.Kind() != reflect.Struct || t.NumField() < 2 {
		return false
	}
	if f, ok := t.FieldByName("Time"); !ok || !f.Anonymous || f.Type != reflect.TypeFor[time.Time]() {
		return false
	}
	defer func() { _ = recover() }() // a method of the type's own may not expect the zero value
	zero, _ := json.Marshal(reflect.New(t).Interface())
	return string(zero) == `"0001-01-01T00:00:00Z"`
}

// checkFields checks a struct. names has the path of the field that is written under each name.
func (w walker) checkFields(v visit, path string, names map[string]string) error {
	for f := range v.t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get(w.Tag), ",")
		at := path + "." + f.Name
		var err error
		switch {
		case w.ignored(f):
		case f.Anonymous && name == "" && f.Type.Kind() == reflect.Struct:
			err = w.checkFields(visit{f.Type, v.addressable}, at, names)
		case !f.IsExported():
			err = fmt.Errorf("field %s is unexported and is not written: export it, or tag it `%s:\"-\"`", at, w.Tag)
		case name != "" && names[name] != "":
			err = fmt.Errorf("fields %s and %s have the same name %q in their tags", names[name], at, name)
		default:
			names[name] = at
			err = w.check(visit{f.Type, v.addressable}, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ignored reports whether a field is left out on purpose, or has no data: a lock, or the bookkeeping of Protobuf.
func (e Encoding) ignored(f reflect.StructField) bool {
	if f.Tag.Get(e.Tag) == "-" || f.Name == "_" || f.Type.Size() == 0 {
		return true
	}
	switch f.Type.String() {
	case "sync.Mutex", "sync.RWMutex", "sync.Once", "impl.MessageState":
		return true
	}
	return f.Name == "sizeCache" || f.Name == "unknownFields"
}
