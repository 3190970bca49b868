package jsondoc

import (
	"strconv"
	"time"
)

// mongoDepthMax bounds the recursion. MongoDB's documents have at most 100 levels.
const mongoDepthMax = 200

// AppendPlain appends a value of MongoDB's Extended JSON, with object IDs as strings, dates as RFC 3339 strings and
// finite numbers as numbers. Other types, such as $binary, stay objects.
func AppendPlain(b []byte, v Value) []byte { return appendPlain(b, v, 0) }

func appendPlain(b []byte, v Value, depth int) []byte {
	kind := v.Kind()
	if kind != Object && kind != Array || v.Len() == 0 || depth > mongoDepthMax || v.Original() != "" {
		return appendVerbatim(b, v)
	} else if plain := unwrap(v); plain != "" {
		return append(b, plain...)
	}
	b = append(b, v.Raw()[0])
	for element := range v.Elements() {
		b = append(appendPlain(b, element, depth+1), ',')
	}
	for key, member := range v.Members() {
		b = append(append(b, key.Raw()...), ':')
		b = append(appendPlain(b, member, depth+1), ',')
	}
	b[len(b)-1] = closers[kind]
	return b
}

func appendVerbatim(b []byte, v Value) []byte {
	if original := v.Original(); original != "" {
		return append(b, original...)
	}
	return append(b, v.Raw()...)
}

// unwrap returns the JSON for an object such as {"$oid": "..."}, or nothing.
func unwrap(v Value) string {
	if v.Len() != 1 {
		return ""
	}
	for key, member := range v.Members() {
		switch key.Text() {
		case "$oid":
			return member.Raw()
		case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
			if IsNumber(member.Text()) {
				return member.Text()
			}
		case "$date":
			return dateOf(member)
		}
	}
	return ""
}

func dateOf(v Value) string {
	text := v.Raw()
	if v.Kind() == String {
		return text
	} else if v.Len() == 1 {
		text = v.Get("$numberLong").Text()
	}
	ms, err := strconv.ParseInt(text, 10, 64)
	t := time.UnixMilli(ms).UTC()
	if err != nil || t.Year() < 1 || t.Year() > 9999 {
		return ""
	}
	return `"` + t.Format(time.RFC3339Nano) + `"`
}
