package connecttest

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

func checkRecord(t testing.TB, r connect.Record) {
	t.Helper()
	for what, d := range map[string]connect.Data{"key": r.Key, "value": r.Value} {
		if err := fits(d.Schema, d.Value); err != nil {
			t.Errorf("connecttest: the %s of a record for topic %s: %v", what, r.Topic, err)
		}
	}
	for _, h := range r.Headers {
		if err := fits(h.Value.Schema, h.Value.Value); err != nil {
			t.Errorf("connecttest: the header %s of a record for topic %s: %v", h.Key, r.Topic, err)
		}
	}
}

// fits reports whether a value has the Go type that its schema asks for, as the package doc of connect lists them. Source: ConnectSchema.validateValue.
func fits(s *connect.Schema, v any) error {
	if s == nil {
		return fitsNothing(v)
	}
	if v == nil {
		if !s.Optional {
			return fmt.Errorf("null value, but schema %s is not Optional", s.Type)
		}
		return nil
	}
	switch v := v.(type) {
	case *connect.Struct:
		if s.Type != connect.TypeStruct || len(v.Values) != len(s.Fields) {
			break
		}
		for i, f := range s.Fields {
			if err := fits(f.Schema, v.Values[i]); err != nil {
				return fmt.Errorf("field %s: %w", f.Name, err)
			}
		}
		return nil
	case []any:
		if s.Type != connect.TypeArray {
			break
		}
		for i := range v {
			if err := fits(s.Element, v[i]); err != nil {
				return fmt.Errorf("element %d: %w", i, err)
			}
		}
		return nil
	case map[string]any:
		if s.Type != connect.TypeMap || s.Key.Type != connect.TypeString {
			break
		}
		for key := range v {
			if err := fits(s.Element, v[key]); err != nil {
				return fmt.Errorf("the entry %q: %w", key, err)
			}
		}
		return nil
	default:
		if simple(s, v) {
			return nil
		}
	}
	return fmt.Errorf("Go type %T does not match schema %s %s", v, s.Type, s.Name)
}

func simple(s *connect.Schema, v any) (ok bool) {
	switch s.Name {
	case connect.DecimalName:
		_, ok = v.(connect.Decimal)
		return ok
	case connect.DateName, connect.TimeName, connect.TimestampName:
		_, ok = v.(time.Time)
		return ok
	}
	return connect.TypeOf(v) == s.Type
}

// fitsNothing is for values without a schema.
func fitsNothing(v any) error {
	switch v := v.(type) {
	case nil, bool, int64, float64, string, []byte:
		return nil
	case []any:
		for i := range v {
			if err := fitsNothing(v[i]); err != nil {
				return err
			}
		}
		return nil
	case map[string]any:
		for key := range v {
			if err := fitsNothing(v[key]); err != nil {
				return fmt.Errorf("the entry %q: %w", key, err)
			}
		}
		return nil
	}
	return fmt.Errorf("Go type %T is not allowed without a schema", v)
}
