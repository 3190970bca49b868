package convert

import (
	"encoding/json/jsontext"
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
)

// open enters an array or an object.
func (r *jsonReader) open(s *connect.Schema, kind, want jsontext.Kind) error {
	if kind != want {
		if _, err := r.in.ReadValue(); err != nil {
			return malformed(err)
		}
		return mismatch(s, kind)
	}
	_, err := r.in.ReadToken()
	return err
}

// each calls one for every element or member until end, the token that closes what open entered.
func (r *jsonReader) each(end jsontext.Kind, one func() error) error {
	for kind := r.in.PeekKind(); kind != end; kind = r.in.PeekKind() {
		if kind == jsontext.KindInvalid {
			_, err := r.in.ReadToken()
			return malformed(err)
		}
		if err := one(); err != nil {
			return err
		}
	}
	_, err := r.in.ReadToken()
	return err
}

func (r *jsonReader) name() (string, error) {
	token, err := r.in.ReadToken()
	if err != nil {
		return "", malformed(err)
	}
	return token.String(), nil
}

func (r *jsonReader) array(s *connect.Schema, kind jsontext.Kind) (any, error) {
	if err := r.open(s, kind, '['); err != nil {
		return nil, err
	}
	array := []any{}
	err := r.each(']', func() error {
		v, err := r.value(s.Element)
		array = append(array, v)
		return err
	})
	return array, err
}

func (r *jsonReader) object(s *connect.Schema, kind jsontext.Kind) (any, error) {
	if err := r.open(s, kind, '{'); err != nil {
		return nil, err
	}
	object := map[string]any{}
	return object, r.each('}', func() error {
		name, err := r.name()
		if err != nil {
			return err
		}
		object[name], err = r.value(s.Element)
		return err
	})
}

// pairs reads a map whose keys are no strings: [[key, value], …].
func (r *jsonReader) pairs(s *connect.Schema, kind jsontext.Kind) (any, error) {
	if s.Key.Type >= connect.TypeBytes {
		return nil, fmt.Errorf("keys of a map cannot be of type %s", s.Key.Type)
	}
	if err := r.open(s, kind, '['); err != nil {
		return nil, err
	}
	pairs := map[any]any{}
	return pairs, r.each(']', func() error {
		if err := r.open(s, r.in.PeekKind(), '['); err != nil {
			return err
		}
		var pair []any
		err := r.each(']', func() error {
			v, err := r.value([]*connect.Schema{s.Key, s.Element}[min(len(pair), 1)])
			pair = append(pair, v)
			return err
		})
		if err == nil && len(pair) != 2 {
			err = fmt.Errorf("Found invalid map entry, expected length 2 but found :%d", len(pair))
		}
		if err == nil {
			pairs[pair[0]] = pair[1]
		}
		return err
	})
}

func (r *jsonReader) structure(s *connect.Schema, kind jsontext.Kind) (any, error) {
	if err := r.open(s, kind, '{'); err != nil {
		return nil, err
	}
	v, next := connect.NewStruct(s), 0
	type explicitNull struct{} // unlike a missing field
	err := r.each('}', func() error {
		name, err := r.name()
		if err != nil {
			return err
		}
		at := next // fields mostly come in their order
		if at >= len(s.Fields) || s.Fields[at].Name != name {
			at = s.Field(name)
		}
		if at < 0 && r.strict {
			return fmt.Errorf("the schema does not declare the field %.100q", name)
		} else if at < 0 {
			return r.in.SkipValue()
		}
		next = at + 1
		if v.Values[at], err = r.value(s.Fields[at].Schema); err != nil {
			return fmt.Errorf("field %s: %w", name, err)
		}
		if v.Values[at] == nil {
			v.Values[at] = explicitNull{}
		}
		return nil
	})
	for i := 0; i < len(v.Values) && err == nil; i++ {
		if _, null := v.Values[i].(explicitNull); null || v.Values[i] == nil {
			if v.Values[i], err = r.absent(s.Fields[i].Schema, !null); err == nil {
				err = r.fill(s.Fields[i].Name)
			}
			if err != nil {
				err = fmt.Errorf("field %s: %w", s.Fields[i].Name, err)
			}
		}
	}
	return v, err
}

// free reads a value without a schema.
func (r *jsonReader) free() (any, error) {
	switch kind := r.in.PeekKind(); kind {
	case '{':
		_, _ = r.in.ReadToken()
		object := map[string]any{}
		return object, r.each('}', func() error {
			name, err := r.name()
			if err == nil {
				object[name], err = r.free()
			}
			return err
		})
	case '[':
		_, _ = r.in.ReadToken()
		array := []any{}
		err := r.each(']', func() error {
			v, err := r.free()
			array = append(array, v)
			return err
		})
		return array, err
	case '0':
		raw, err := r.in.ReadValue()
		if err != nil {
			return nil, malformed(err)
		}
		if n, err := strconv.ParseInt(string(raw), 10, 64); err == nil {
			return n, nil
		}
		return strconv.ParseFloat(string(raw), 64)
	default:
		token, err := r.in.ReadToken()
		switch {
		case err != nil:
			return nil, malformed(err)
		case kind == 'n':
			return nil, nil
		case kind == '"':
			return token.String(), nil
		}
		return token.Bool(), nil
	}
}
