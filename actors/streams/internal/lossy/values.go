package lossy

import (
	"reflect"
	"slices"
	"strings"
	"time"
)

const (
	// cloneValuesMax bounds the work of Clone, also for cyclic values.
	cloneValuesMax = 10_000
	// compareDepthMax is how many fields and pointers deep DifferingScalar looks.
	compareDepthMax = 8
)

var timeType = reflect.TypeFor[time.Time]()

// transient reports whether a tag says that a field is left out on purpose.
func transient(f reflect.StructField) bool {
	return slices.ContainsFunc([]string{"json", "msgpack", "avro"}, func(tag string) bool {
		return f.Tag.Get(tag) == "-"
	})
}

// Clone returns a deep copy of plain data, with its unexported fields. It returns false for a value that is very large,
// or that holds a lock, function, channel or interface. With dropTransient, the fields tagged "-" are zero in the copy.
func Clone[T any](value T, dropTransient bool) (T, bool) {
	c := cloner{budget: cloneValuesMax, dropTransient: dropTransient}
	ok := c.detach(reflect.ValueOf(&value).Elem())
	return value, ok
}

type cloner struct {
	budget        int
	dropTransient bool
}

// detach replaces everything that the addressable v refers to by a copy.
func (c *cloner) detach(v reflect.Value) bool {
	c.budget--
	if c.budget < 0 {
		return false
	}
	if v.IsZero() || v.Type() == timeType {
		return true
	}
	switch v.Kind() {
	case reflect.Func, reflect.Chan, reflect.Interface, reflect.UnsafePointer:
		return false
	case reflect.Pointer:
		target, ok := c.copyOf(v.Elem())
		v.Set(target.Addr())
		return ok
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		return c.detachElements(v)
	case reflect.Array:
		return c.detachElements(v)
	case reflect.Map:
		return c.detachMap(v)
	case reflect.Struct:
		return c.detachFields(v)
	}
	return true
}

func (c *cloner) copyOf(v reflect.Value) (reflect.Value, bool) {
	own := reflect.New(v.Type()).Elem()
	if synchronized(v.Type()) {
		return own, false
	}
	own.Set(v)
	return own, c.detach(own)
}

// synchronized reports whether a struct has a lock or an atomic field, so that other goroutines may be writing to it.
func synchronized(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
		return strings.HasPrefix(f.Type.PkgPath()+"/", "sync/")
	})
}

func (c *cloner) detachElements(v reflect.Value) bool {
	for i := range v.Len() {
		if !c.detach(v.Index(i)) {
			return false
		}
	}
	return true
}

func (c *cloner) detachMap(v reflect.Value) bool {
	own := reflect.MakeMap(v.Type())
	for key, value := range v.Seq2() {
		element, ok := c.copyOf(value)
		if !ok {
			return false
		}
		own.SetMapIndex(key, element)
	}
	v.Set(own)
	return true
}

func (c *cloner) detachFields(v reflect.Value) bool {
	for f, value := range v.Fields() {
		settable := reflect.NewAt(f.Type, value.Addr().UnsafePointer()).Elem()
		if c.dropTransient && transient(f) {
			settable.SetZero()
		} else if !c.detach(settable) {
			return false
		}
	}
	return true
}

// DifferingScalar reports whether a number, string or boolean that is set in a has another value in b. It follows
// fields and pointers. It ignores maps and slices, which may be caches, and the fields tagged "-".
func DifferingScalar[T any](a, b T) bool {
	return differingScalar(reflect.ValueOf(&a).Elem(), reflect.ValueOf(&b).Elem(), 0)
}

func differingScalar(a, b reflect.Value, depth int) bool {
	switch {
	case depth > compareDepthMax || a.IsZero() || a.Type() == timeType:
	case a.Kind() == reflect.Pointer:
		return !b.IsNil() && differingScalar(a.Elem(), b.Elem(), depth+1)
	case a.Kind() == reflect.Struct:
		for f, value := range a.Fields() {
			if !transient(f) && differingScalar(value, b.FieldByIndex(f.Index), depth+1) {
				return true
			}
		}
	case a.CanInt() || a.CanUint() || a.CanFloat() || a.Kind() == reflect.String || a.Kind() == reflect.Bool:
		return a.Equal(a) && !a.Equal(b) // NaN equals nothing
	}
	return false
}
