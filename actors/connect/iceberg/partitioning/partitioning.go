// Package partitioning parses the setting iceberg.partition.by. It is separate from the table writer so that a
// controller can validate the setting without linking Parquet.
package partitioning

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Default partitions a table by the hour of the record timestamp.
const Default = "hour(_kafka_timestamp)"

const termsMax = 8

// Term is one partition field.
type Term struct {
	Transform string // as in Iceberg's metadata: identity, year, month, day, hour, bucket[N] or truncate[N]
	Column    string // nested fields are joined by dots
}

const column = "(`[^`]+`|[^\\s(),`]+)"

var term = regexp.MustCompile(`^\s*(?:(\w+)\s*\(\s*(?:(\d+)\s*,\s*)?` + column + `\s*\)|` + column + `)\s*(,|$)`)

// Parse parses a list such as "day(created), bucket(16, id), region". It returns no terms for "none". A
// column name may be in backticks.
func Parse(text string) (terms []Term, err error) {
	if strings.TrimSpace(text) == "none" {
		return nil, nil
	}
	for more := true; more; {
		m := term.FindStringSubmatch(text)
		if m == nil {
			return nil, errors.New("expected none, or a list such as day(created), bucket(16, id), region")
		}
		t := Term{"identity", m[4]}
		if m[1] != "" {
			if t, err = transformed(strings.ToLower(m[1]), m[2], m[3]); err != nil {
				return nil, err
			}
		}
		t.Column = strings.Trim(t.Column, "`")
		if slices.ContainsFunc(terms, t.repeats) {
			return nil, fmt.Errorf("the column %s has a redundant transform", t.Column)
		}
		terms = append(terms, t)
		if len(terms) > termsMax {
			return nil, fmt.Errorf("a table has at most %d partition fields", termsMax)
		}
		text, more = text[len(m[0]):], m[5] != ""
	}
	return terms, nil
}

var timeTransforms = []string{"year", "month", "day", "hour"}

func transformed(name, width, column string) (Term, error) {
	switch {
	case name == "bucket" || name == "truncate":
		n, err := strconv.ParseInt(width, 10, 32)
		if err != nil || n < 1 {
			return Term{}, fmt.Errorf("%s needs a positive number first, as in %[1]s(16, id)", name)
		}
		return Term{fmt.Sprintf("%s[%d]", name, n), column}, nil
	case width == "" && slices.Contains(timeTransforms, name):
		return Term{name, column}, nil
	}
	return Term{}, errors.New("the transforms are year(c), month(c), day(c), hour(c), bucket(N, c) and truncate(N, c)")
}

// repeats reports whether Iceberg's Java library would refuse a partition spec with both terms.
func (t Term) repeats(other Term) bool {
	return t == other || t.Column == other.Column &&
		slices.Contains(timeTransforms, t.Transform) && slices.Contains(timeTransforms, other.Transform)
}
