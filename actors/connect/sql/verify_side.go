package sql

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/internal/compare"
)

// side implements compare.Table.
type side struct {
	db      *sql.DB
	dialect *dialect
	table   string
	// columns begin with the key. originals are those of the source, which say what a value means.
	columns, originals []*storedColumn
	keys               int
	sums               bool // both sides compute checksums alike
}

// selected returns expressions that read the first n columns exactly.
func (s *side) selected(n int) (all []string) {
	for _, c := range s.columns[:n] {
		name := s.dialect.quoted(c.name)
		switch {
		case s.dialect == mariadb && c.kind == float32s:
			name += " * 1e0"
		case c.base == "money" && !c.array && s.dialect == postgres:
			name += "::numeric"
		}
		all = append(all, name)
	}
	return all
}

func (s *side) keyNames() (names []string) {
	for _, c := range s.columns[:s.keys] {
		names = append(names, s.dialect.quoted(c.name))
	}
	return names
}

// from returns the FROM and WHERE clauses for a range, with their arguments.
func (s *side) from(r compare.Range) (clauses string, args []any) {
	parameter := func(v any) string { args = append(args, v); return s.dialect.parameter(len(args) - 1) }
	names := s.keyNames()
	bound := func(key []any, operator string) string {
		var parts []string
		switch {
		case key == nil:
			return "1 = 1"
		case s.dialect == mariadb: // it uses no index for a comparison of rows
			for i, v := range key[:s.keys-1] {
				parts = append(parts, fmt.Sprintf("(%s %s %s OR %[1]s = %[4]s", names[i], operator[:1], parameter(v),
					parameter(v)))
			}
			last := names[s.keys-1] + " " + operator + " " + parameter(key[s.keys-1])
			return strings.Join(append(parts, last), " AND ") + strings.Repeat(")", len(parts))
		}
		for _, v := range key {
			parts = append(parts, parameter(v))
		}
		return "(" + strings.Join(names, ", ") + ") " + operator + " (" + strings.Join(parts, ", ") + ")"
	}
	clauses = " FROM " + s.dialect.identifier(s.table) + " WHERE " + bound(r.After, ">") + " AND " + bound(r.Last, "<=")
	return clauses, args
}

// Boundary implements compare.Table.
func (s *side) Boundary(ctx context.Context, after []any, n int) (key []any, err error) {
	from, args := s.from(compare.Range{After: after})
	from += fmt.Sprintf(" ORDER BY %s LIMIT 1 OFFSET %d", strings.Join(s.keyNames(), ", "), n-1)
	err = s.read(ctx, s.keys, from, args, func(r compare.Row) error { key = r.Key; return nil })
	return key, err
}

// Checksum implements compare.Table.
func (s *side) Checksum(ctx context.Context, r compare.Range) (sum string, rows int64, err error) {
	if !s.sums || s.dialect == lite {
		return "", 0, nil
	}
	columns := s.selected(len(s.columns))
	hash := "hashtextextended(ROW(" + strings.Join(columns, ", ") + ")::text, 0)"
	if s.dialect == mariadb {
		for i, name := range columns {
			// Such values may exceed max_allowed_packet.
			if c := s.columns[i]; strings.HasPrefix(c.base, "long") || c.kind == documents {
				name = "IF(LENGTH(" + name + ") > 65535, SHA2(" + name + ", 256), " + name + ")"
			}
			columns[i] = "QUOTE(CAST(" + name + " AS BINARY))"
		}
		hash = "CAST(CONV(LEFT(SHA2(CONCAT(" + strings.Join(columns, ", ") + "), 256), 15), 16, 10) AS UNSIGNED)"
	}
	from, args := s.from(r)
	err = s.db.QueryRowContext(ctx, "SELECT COUNT(*), COALESCE(SUM("+hash+"), 0)"+from, args...).Scan(&rows, &sum)
	return fmt.Sprint(rows, " ", sum), rows, err
}

// Scan implements compare.Table.
func (s *side) Scan(ctx context.Context, r compare.Range, visit func(compare.Row) error) error {
	from, args := s.from(r)
	return s.read(ctx, len(s.columns), from, args, visit)
}

// Lookup implements compare.Table.
func (s *side) Lookup(ctx context.Context, keys [][]any) (found map[string]compare.Digest, err error) {
	found, l := map[string]compare.Digest{}, &layout{columns: s.keyNames(), keys: s.keys}
	for len(keys) > 0 && err == nil {
		n := batchSize(s.dialect, len(keys), s.keys)
		from, batch := " FROM "+s.dialect.identifier(s.table)+s.dialect.byKeys(l, n), map[string]compare.Digest{}
		err = s.read(ctx, len(s.columns), from, slices.Concat(keys[:n]...), func(r compare.Row) error {
			if _, again := batch[r.ID]; again {
				r.Digest = compare.Digest{1} // a duplicate differs from any row
			}
			batch[r.ID], found[r.ID] = r.Digest, r.Digest
			return nil
		})
		keys = keys[n:]
	}
	return found, err
}

// read visits rows of the first n columns.
func (s *side) read(ctx context.Context, n int, from string, args []any, visit func(compare.Row) error) error {
	values := make([]any, n)
	var row, id []byte
	return eachRow(ctx, s.db, "SELECT "+strings.Join(s.selected(n), ", ")+from, args, pointersTo(values), func() error {
		key := make([]any, s.keys)
		row, id = row[:0], id[:0]
		for i, v := range values {
			if v == nil {
				row = append(row, '-')
				continue
			}
			text := canonical(s.originals[i], s.columns[i], v)
			row = append(append(strconv.AppendInt(row, int64(len(text)), 10), ':'), text...)
			if i < s.keys {
				key[i], text = keyPart(s.originals[i], text)
				id = append(append(append(append(id, ' '), s.originals[i].name...), '='), text...)
			}
		}
		sum := sha256.Sum256(row)
		return visit(compare.Row{ID: strings.TrimPrefix(string(id), " "), Key: key, Digest: compare.Digest(sum[:])})
	})
}
