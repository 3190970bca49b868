package task

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
)

var (
	routers = []string{"RegexRouter", "ByLogicalTableRouter", "ToLogicalTopicRouter"}
	// rowKeepers are the other transforms that keep every row and value of a table.
	rowKeepers = []string{
		"ExtractNewRecordState", "ValueToKey", "ExtractField$Key", "InsertField$Value", "InsertHeader", "DropHeaders",
	}
)

func (s step) name() string { return s.class[strings.LastIndex(s.class, ".")+1:] }

func (s step) changesRows() bool {
	return !slices.Contains(routers, s.name()) && !slices.Contains(rowKeepers, s.name())
}

// filters reports whether a step may drop a record for its content.
func (s step) filters() bool {
	selects := s.class == "jq" && strings.Contains(s.config.Text("value"), "select")
	return selects || (s.class == "jq" || s.class == "cel") && s.config.Text("filter") != ""
}

// probed are the transforms that treat all change events of one operation and topic alike.
var probed = slices.Concat(routers, []string{"ExtractNewRecordState", "Filter", "InsertHeader", "DropHeaders"})

// probe returns what the probed transforms leave of a record, and whether they keep it.
func probe(steps []step, r connect.Record) (_ connect.Record, keep bool) {
	for _, s := range steps {
		if !slices.Contains(probed, s.name()) || s.only != nil && s.only(r) == s.negate {
			continue
		}
		out, keep, err := s.apply(r)
		if err != nil { // it needs more of a real event
			continue
		} else if !keep {
			return r, false
		}
		r = out
	}
	return r, true
}

// dropsDeletes reports whether the transforms let nothing of a delete pass, but other changes.
func dropsDeletes(steps []step, topic string) bool {
	event := map[string]any{"op": "d", "before": map[string]any{}, "after": nil}
	_, keepsEvent := probe(steps, connect.Record{Topic: topic, Value: connect.Data{Value: event}})
	_, keepsTombstone := probe(steps, connect.Record{Topic: topic})
	_, keepsInsert := probe(steps, insertInto(topic))
	return keepsInsert && !keepsEvent && !keepsTombstone
}

// dropsMarks reports whether the transforms remove the header that a copy needs.
func dropsMarks(steps []step, topic string) bool {
	out, keep := probe(steps, insertInto(topic))
	return keep && !slices.ContainsFunc(out.Headers, func(h connect.Header) bool { return h.Key == copymark.Header })
}

func insertInto(topic string) connect.Record {
	event := map[string]any{"op": "c", "before": nil, "after": map[string]any{}}
	mark := connect.Header{Key: copymark.Header, Value: connect.Data{Value: ""}}
	return connect.Record{Topic: topic, Value: connect.Data{Value: event}, Headers: []connect.Header{mark}}
}

// keyFields returns the fields of which the transforms make the key of a topic's events, or nil if they leave it.
func keyFields(steps []step, topic string) (fields []string) {
	for i, s := range steps {
		if r, _ := probe(steps[:i], insertInto(topic)); s.only != nil && s.only(r) == s.negate {
			continue
		}
		switch s.name() {
		case "ValueToKey":
			fields = s.config.List("fields")
		case "ExtractField$Key":
			fields = []string{s.config.Text("field")}
		}
	}
	return fields
}

// route returns a topic after the transforms that rename it whatever its records are.
func route(steps []step, topic string) (_ string, err error) {
	r := connect.Record{Topic: topic, Value: connect.Data{Value: ""}}
	for _, s := range steps {
		if !slices.Contains(routers, s.name()) || s.only != nil && s.only(r) == s.negate {
			continue
		}
		if r, _, err = s.apply(r); err != nil {
			return "", err
		}
	}
	return r.Topic, nil
}
