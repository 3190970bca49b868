package postgres

import (
	"math"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// inexact is debezium.Column.Inexact for a type: it names what Debezium's form of a value loses.
func (f forms) inexact(types dataTypes, oid uint32) func(string) string {
	t := types[oid]
	for depth := 0; t != nil && t.kind == 'd' && depth < domainDepthMax; depth++ {
		t = types[t.base]
	}
	if t == nil {
		return nil
	}
	name, array := strings.CutPrefix(t.name, "_")
	scalar := f.inexactScalar(name)
	if !array || t.element == 0 {
		return scalar
	}
	return func(text string) (reason string) {
		if strings.HasPrefix(text, "{{") || strings.HasPrefix(text, "[") {
			return "arrays lose their dimensions and bounds"
		}
		if scalar != nil {
			_ = elements(text, func(item string, null bool) error { // the codec reports a malformed array
				if !null && reason == "" {
					reason = scalar(item)
				}
				return nil
			})
		}
		return reason
	}
}

func (f forms) inexactScalar(name string) func(string) string {
	when := func(reason string, lossy func(string) bool) func(string) string {
		return func(text string) string {
			if lossy(text) {
				return reason
			}
			return ""
		}
	}
	switch {
	case (name == "numeric" || name == "money") && f.decimal == "double":
		return debezium.BeyondDouble
	case (name == "time" || name == "timestamp") && f.time == "connect":
		return debezium.BeyondMillis
	case name == "timetz":
		return when("times lose their offset from UTC", func(text string) bool {
			return !strings.HasSuffix(text, "+00")
		})
	case name == "varbit":
		return when("bit strings lose their leading zeros", func(text string) bool {
			return strings.HasPrefix(text, "0")
		})
	case name == "interval" && f.interval != "string":
		return when("months and very long intervals need interval.handling.mode=string", func(text string) bool {
			l, _ := parseInterval(text)
			return l.months != 0 || l.total() == math.MaxInt64 || l.total() == math.MinInt64
		})
	}
	return nil
}
