package task

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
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

// dropsDeletes reports whether a step is an ExtractNewRecordState that lets nothing of a delete pass.
func (s step) dropsDeletes() bool {
	if s.name() != "ExtractNewRecordState" {
		return false
	}
	event := map[string]any{"op": "d", "before": map[string]any{}, "after": nil}
	_, keepsEvent, err := s.apply(connect.Record{Value: connect.Data{Value: event}})
	_, keepsTombstone, _ := s.apply(connect.Record{}) // which cannot fail
	return err == nil && !keepsEvent && !keepsTombstone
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
