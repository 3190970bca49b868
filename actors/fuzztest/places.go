package fuzztest

import (
	"math"
	"reflect"
)

// place is something in a message that can be changed: a field, an element, or what a pointer points to.
type place struct {
	reflect.Value
	within, name string // of the fields
}

func (p place) is(v reflect.Value) place { return place{v, p.within, p.name} }

// list reports a slice of something else than bytes.
func (p place) list() bool {
	return p.Kind() == reflect.Slice && p.Type().Elem().Kind() != reflect.Uint8
}

// fields are those of a struct that travel, and mean something to who gets it.
func (p place) fields(yield func(place) bool) {
	for i := range p.NumField() {
		f := p.Type().Field(i)
		if f.IsExported() && f.Tag.Get("wire") != "-" && f.Name != "Head" && !yield(place{p.Field(i), p.name, f.Name}) {
			return
		}
	}
}

// placesOf lists all of a message, in the order of its fields.
func placesOf(msg any) []place { return appendPlaces(nil, place{Value: reflect.ValueOf(msg).Elem()}) }

func appendPlaces(all []place, p place) []place {
	switch {
	case p.Kind() == reflect.Struct:
		for f := range p.fields {
			all = appendPlaces(all, f)
		}
		return all
	case p.Kind() == reflect.Interface: // a message within a message
		return appendPlaces(all, p.is(p.Elem().Elem()))
	}
	if all = append(all, p); p.Kind() == reflect.Pointer && !p.IsNil() {
		return appendPlaces(all, p.is(p.Elem()))
	}
	for i := 0; p.list() && i < p.Len(); i++ {
		all = appendPlaces(all, p.is(p.Index(i)))
	}
	return all
}

// Fill gives a message, a pointer to a struct, the usual words. Lists have one element; fields without words stay as they are.
func (s *Script) Fill(msg any) { s.fill(place{Value: reflect.ValueOf(msg).Elem()}, 0) }

// fill takes the nth word for everything in p.
func (s *Script) fill(p place, n int) {
	words := s.wordsFor(p)
	switch {
	case len(words) > 0 && words[n%len(words)] == nil:
		p.SetZero()
	case p.Kind() == reflect.Struct:
		if d, ok := p.Addr().Interface().(interface{ Default() }); ok { // of kmsg
			d.Default()
		}
		for f := range p.fields {
			s.fill(f, n)
		}
	case p.Kind() == reflect.Pointer && (len(words) > 0 || p.Type().Elem().Kind() == reflect.Struct):
		p.Set(reflect.New(p.Type().Elem()))
		s.fill(p.is(p.Elem()), n)
	case p.list():
		p.Set(reflect.MakeSlice(p.Type(), 1, 1))
		s.fill(p.is(p.Index(0)), n)
	case len(words) > 0:
		if p.Set(reflect.ValueOf(words[n%len(words)]).Convert(p.Type())); p.Kind() == reflect.Slice {
			p.SetBytes(append([]byte{}, p.Bytes()...)) // it may be written to
		}
	}
}

// wordsFor are those that p can hold, or what it has or points to.
func (s *Script) wordsFor(p place) (out []any) {
	words := s.words[p.within+"."+p.name]
	if words == nil {
		words = s.words[p.name]
	}
	if words == nil || p.Kind() == reflect.Struct {
		return nil
	}
	typ := p.Type()
	if p.list() || p.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	for _, w := range *words {
		if v := reflect.ValueOf(w); w == nil || v.Kind() == typ.Kind() || v.CanInt() && reflect.Zero(typ).CanInt() {
			out = append(out, w)
		}
	}
	return out
}

// spoil changes one place: to another word, or to what nobody expects there.
func (s *Script) spoil(p place, choice int) {
	switch odd := choice / 2; {
	case p.Kind() == reflect.Bool:
		p.SetBool(!p.Bool())
	case p.list() && choice%4 < 2:
		if p.SetZero(); choice%4 == 1 {
			p.Set(reflect.MakeSlice(p.Type(), 0, 0))
		}
	case p.list():
		p.Set(reflect.Append(p.Value, reflect.Zero(p.Type().Elem())))
		s.fill(p.is(p.Index(p.Len()-1)), choice/4%4)
	case p.Kind() == reflect.Pointer && p.IsNil():
		p.Set(reflect.New(p.Type().Elem()))
		s.fill(p.is(p.Elem()), odd)
	case p.Kind() == reflect.Pointer:
		p.SetZero()
	case choice%2 == 0 && len(s.wordsFor(p)) > 0:
		s.fill(p, odd)
	case p.CanInt():
		most := int64(math.MaxInt64) >> (64 - p.Type().Bits())
		odds := [...]int64{p.Int() + 1, p.Int() - 1, 0, 1, 2, 3, 4, 5, -1, -2, -3, 100, most, most - 1, most / 2, -most - 1}
		p.SetInt(odds[odd%len(odds)])
	case p.CanUint():
		p.SetUint([...]uint64{p.Uint() + 1, 0, 2, 3, math.MaxUint64}[odd%5])
	case p.CanFloat():
		p.SetFloat([...]float64{0, -1, 0.5, math.SmallestNonzeroFloat64, math.MaxFloat64, math.Inf(1), math.NaN()}[odd%7])
	case p.Kind() == reflect.String:
		p.SetString(string(s.oddBytes([]byte(p.String()), odd)))
	case p.Kind() == reflect.Slice:
		p.SetBytes(s.oddBytes(p.Bytes(), odd))
	default: // an id
		p.SetZero()
		p.Index(0).SetUint(uint64(odd % 2))
	}
}
