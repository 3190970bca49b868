package postgres

import (
	"encoding/hex"
	"fmt"
	"math"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// dataType is a type as pg_type has it.
type dataType struct {
	name     string
	kind     byte // b: base, c: composite, d: domain, e: enum, p: pseudo, r: range, m: multirange
	element  uint32
	base     uint32 // of a domain
	modifier int32  // of a domain's base; -1: none
	labels   []string
}

// dataTypes are the types of a database by their OIDs.
type dataTypes map[uint32]*dataType

// forms are the settings that say how values go into events.
type forms struct {
	decimal, time, interval, binary, hstore string
	moneyDigits                             int
	moneyPoint                              int  // no setting: the digits that money has behind the point in the database
	unknown                                 bool // include.unknown.datatypes
	anyLabel                                bool // no setting: see relation
}

func newForms(config connect.Config) forms {
	return forms{
		decimal: config.Text("decimal.handling.mode"), time: config.Text("time.precision.mode"), interval: config.Text("interval.handling.mode"),
		binary: config.Text("binary.handling.mode"), hstore: config.Text("hstore.handling.mode"),
		moneyDigits: int(config.Int("money.fraction.digits")), unknown: config.Bool("include.unknown.datatypes"),
	}
}

// unlisted are the types whose arrays no event has unless unknown types are wanted, though it has their single values. Source: PostgresValueConverter.
var unlisted = map[string]bool{
	"money": true, "xml": true, "bit": true, "varbit": true, "interval": true, "ltree": true, "tsvector": true, "macaddr8": true,
	"point": true, "line": true, "lseg": true, "box": true, "path": true, "polygon": true, "circle": true,
}

// domainDepthMax is how many domains are looked through: a server can say that one is its own base.
const domainDepthMax = 100

// codec finds how values of a type go into events; false: they do not.
func (f forms) codec(types dataTypes, oid uint32, modifier int32) (debezium.Codec, bool) {
	t := types[oid]
	for depth := 0; t != nil && t.kind == 'd' && depth < domainDepthMax; depth++ {
		if t.modifier >= 0 {
			modifier = t.modifier
		}
		t = types[t.base]
	}
	switch {
	case t == nil || t.kind == 'd':
	case t.element != 0 && strings.HasPrefix(t.name, "_"):
		if element := types[t.element]; element != nil && !unlisted[element.name] {
			if c, ok := f.known(element, modifier); ok {
				return list(c), true
			}
		}
		c, ok := f.other()
		return list(c), ok
	default:
		if c, ok := f.known(t, modifier); ok {
			return c, true
		}
	}
	return f.other()
}

// other is how values go into events whose type nobody knows: as bytes, which are the server's text.
func (f forms) other() (debezium.Codec, bool) {
	return debezium.Binary(f.binary, func(s string) ([]byte, error) { return []byte(s), nil }), f.unknown
}

func (f forms) known(t *dataType, modifier int32) (debezium.Codec, bool) {
	if t.kind == 'e' && f.anyLabel {
		return debezium.Labelled(debezium.EnumName, t.labels), true
	}
	if t.kind == 'e' {
		return enumerated(t.labels), true
	}
	if c, ok := plain[t.name]; ok {
		return c, true
	}
	if c, ok := vectors[t.name]; ok {
		return c, true
	}
	if c, ok := shapes[t.name]; ok {
		return c, true
	}
	precision := debezium.AnyPrecision
	if modifier >= 0 {
		precision = int(modifier)
	}
	switch t.name {
	case "numeric":
		if modifier < 4 {
			return debezium.Numeric(f.decimal, 0, 0), true
		}
		// The scale has 11 bits and a sign. Avro and Parquet know no negative one: it stands for more digits before the point.
		digits, scale := int((modifier-4)>>16), int((modifier-4)<<21>>21)
		return debezium.Numeric(f.decimal, digits-min(scale, 0), max(scale, 0)), true
	case "money":
		return money(f.decimal, max(f.moneyDigits, f.moneyPoint), f.moneyPoint), true
	case "bytea":
		return debezium.Binary(f.binary, func(s string) ([]byte, error) {
			digits, ok := strings.CutPrefix(s, `\x`)
			if !ok {
				return nil, fmt.Errorf("bytea value does not start with \\x: bytea_output must be hex")
			}
			return hex.DecodeString(digits)
		}), true
	case "bit":
		return debezium.Bits(int(max(modifier, 1))), true
	case "varbit":
		if modifier < 0 {
			modifier = math.MaxInt32
		}
		return debezium.Bits(int(modifier)), true
	case "date":
		return debezium.Date(f.time), true
	case "time":
		return debezium.TimeOfDay(f.time, precision), true
	case "timestamp":
		return debezium.Timestamp(f.time, precision), true
	case "timetz":
		return debezium.ZonedTime(), true
	case "timestamptz":
		return debezium.Instant(precision), true
	case "interval":
		return interval(f.interval), true
	case "hstore":
		return hstore(f.hstore), true
	}
	return debezium.Codec{}, false
}
