package avro

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
)

// defaultsWorkMax bounds the values and bytes visited to check the defaults of a schema, or to apply them to a payload.
// Nested unions and defaults within defaults can each take exponential time, which the library does not bound.
const defaultsWorkMax = 1 << 22

// defaultsCheck applies Java's rules: any branch of a union may match, and any string is an enum or a fixed.
type defaultsCheck struct{ work int }

func checkDefaults(records []*node) error {
	var c defaultsCheck
	for _, n := range records {
		for _, f := range n.fields {
			if _, ok := f.quotedFloat(); ok || f.defaultValue == nil || c.valid(f.typ, f.defaultValue) {
				continue
			}
			if c.work > defaultsWorkMax {
				return errors.New("the defaults are too complex to check")
			}
			return fmt.Errorf("field %.100s of %s: the default, %s, is not a valid %s", f.name, n, f.defaultValue.kind,
				f.typ)
		}
	}
	return nil
}

// quotedFloat returns the default of a float or double that is given as a string, such as "NaN".
func (f field) quotedFloat() (float64, bool) {
	if !f.typ.isFloat() {
		return 0, false
	}
	x, err := strconv.ParseFloat(f.defaultValue.str(), 64)
	return x, err == nil
}

func (c *defaultsCheck) valid(n *node, v *value) bool {
	c.work += 1 + len(n.fields) + len(v.children) + len(v.text)
	if c.work > defaultsWorkMax {
		return false
	}
	switch {
	case n.kind == kindUnion:
		return slices.ContainsFunc(n.branches, func(branch *node) bool { return c.valid(branch, v) })
	case v.kind != spellings[n.kind]:
		return false
	case n.kind == kindInt || n.kind == kindLong:
		i, err := strconv.ParseInt(v.text, 10, 64)
		return err == nil && (n.kind == kindLong || i == int64(int32(i)))
	}
	given := map[string]bool{}
	for _, child := range v.children {
		if typ := childType(n, child.key); typ != nil && !c.valid(typ, child) {
			return false
		}
		given[child.key] = true
	}
	return !slices.ContainsFunc(n.fields, func(f field) bool { return f.defaultValue == nil && !given[f.name] })
}
