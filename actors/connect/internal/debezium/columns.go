package debezium

import (
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
)

// columnRules are the settings that choose and change columns, whose names are schema.table.column.
type columnRules struct {
	wanted       Filter
	keys         []keyRule
	edits        []editRule
	typedColumns Pattern // column.propagate.source.type
	typedTypes   Pattern // datatype.propagate.source.type
}

type keyRule struct {
	tables  Pattern
	columns []Pattern
}

type editRule struct {
	columns Pattern
	edit    func(any) any
	fitted  bool // to the length of the column. Source: MaskStrings.
	about   map[string]string
}

var (
	maskLength = regexp.MustCompile(`^column\.mask\.with\.(\d+)\.chars$`)
	truncateTo = regexp.MustCompile(`^column\.truncate\.to\.(\d+)\.chars$`)
	maskHash   = regexp.MustCompile(`^column\.mask\.hash(\.v2)?\.([^.]+)\.with\.salt\.(.+)$`)
)

func newColumnRules(config connect.Config) (rules columnRules, err error) {
	if rules.wanted, err = NewFilter(config, "column"); err != nil {
		return rules, err
	}
	if rules.typedColumns, err = PatternOf(config, "column.propagate.source.type"); err != nil {
		return rules, err
	}
	if rules.typedTypes, err = PatternOf(config, "datatype.propagate.source.type"); err != nil {
		return rules, err
	}
	for part := range strings.SplitSeq(config.Text("message.key.columns"), ";") {
		tables, columns, ok := strings.Cut(strings.TrimSpace(part), ":")
		if !ok {
			continue
		}
		p, err := NewPattern(tables)
		rule := keyRule{tables: p}
		for _, expression := range connect.SplitList(columns) {
			column, invalid := NewPattern(expression)
			rule.columns, err = append(rule.columns, column), cmp.Or(err, invalid)
		}
		if err != nil {
			return rules, fmt.Errorf("message.key.columns: %w", err)
		}
		rules.keys = append(rules.keys, rule)
	}
	for _, name := range slices.Sorted(maps.Keys(config)) {
		rule, err := newEdit(name)
		if err == nil && rule.edit != nil {
			rule.columns, err = NewPattern(config[name])
			rules.edits = append(rules.edits, rule)
		}
		if err != nil {
			return rules, fmt.Errorf("%s: %w", name, err)
		}
	}
	return rules, nil
}

// newEdit is what a setting does to its columns, nothing if it is another kind of setting.
func newEdit(name string) (editRule, error) {
	if m := maskLength.FindStringSubmatch(name); m != nil {
		n, err := strconv.Atoi(m[1])
		mask := strings.Repeat("*", min(n, 1<<20))
		return editRule{edit: func(any) any { return mask }, about: map[string]string{"masked": "true"}}, err
	}
	if m := truncateTo.FindStringSubmatch(name); m != nil {
		n, err := strconv.Atoi(m[1])
		return editRule{edit: func(v any) any { return truncated(v, n) }, about: map[string]string{"truncateLength": m[1]}}, err
	}
	if m := maskHash.FindStringSubmatch(name); m != nil {
		hashes := map[string]func() hash.Hash{"MD5": md5.New, "SHA-256": sha256.New, "SHA-384": sha512.New384, "SHA-512": sha512.New}
		algorithm := hashes[m[2]]
		if algorithm == nil {
			return editRule{}, fmt.Errorf("unknown hash algorithm %q: use MD5, SHA-256, SHA-384 or SHA-512", m[2])
		}
		return editRule{edit: func(v any) any { return hashed(v, algorithm(), m[3], m[1] == "") }, fitted: true, about: map[string]string{"masked": "true"}}, nil
	}
	return editRule{}, nil
}

func truncated(v any, n int) any {
	s, ok := v.(string)
	if !ok || utf8.RuneCountInString(s) <= n {
		return v
	}
	return string([]rune(s)[:n])
}

// hashed is over the salt and the text, which version 1 has as Java serializes it: a magic number, the version, a string, its length.
func hashed(v any, h hash.Hash, salt string, first bool) any {
	s, ok := v.(string)
	if !ok {
		return v
	}
	h.Write([]byte(salt))
	if first {
		h.Write(binary.BigEndian.AppendUint16([]byte{0xac, 0xed, 0, 5, 't'}, uint16(len(s))))
	}
	h.Write([]byte(s))
	return hex.EncodeToString(h.Sum(nil))
}

// key is that of a table, where the settings do not say another one.
func (r *columnRules) key(table string, key []string, columns []Column) ([]string, error) {
	var chosen []string
	var unmatched Pattern
	for _, rule := range r.keys {
		if !Matches(rule.tables, table) {
			continue
		}
		for _, p := range rule.columns {
			found := false
			for _, c := range columns {
				matches := c.Name != "" && Matches(p, c.Name)
				if found = found || matches; matches && !slices.Contains(chosen, c.Name) {
					chosen = append(chosen, c.Name)
				}
			}
			if !found {
				unmatched = p
			}
		}
		break
	}
	switch {
	case len(chosen) == 0:
		return key, nil
	case unmatched != nil: // a part of a key would merge rows
		return nil, fmt.Errorf("message.key.columns: no column of %s matches %s", table, unmatched)
	}
	return chosen, nil
}

func (r *columnRules) edit(column string, characters int) (func(any) any, map[string]string) {
	for _, rule := range r.edits {
		switch {
		case !Matches(rule.columns, column):
		case rule.fitted && characters > 0:
			return func(v any) any { return truncated(rule.edit(v), characters) }, rule.about
		default:
			return rule.edit, rule.about
		}
	}
	return nil, nil
}

// typed reports whether the schema of a column is to tell its type.
func (r *columnRules) typed(table, column, dataType string) bool {
	return Matches(r.typedColumns, table+"."+column) || Matches(r.typedTypes, table+"."+dataType)
}

// TypeParameters are those of the schema of a column that tell its type.
func TypeParameters(dataType, column string, length, scale int) map[string]string {
	return map[string]string{
		"__debezium.source.column.type": strings.ToUpper(dataType), "__debezium.source.column.name": column,
		"__debezium.source.column.length": strconv.Itoa(length), "__debezium.source.column.scale": strconv.Itoa(scale),
	}
}
