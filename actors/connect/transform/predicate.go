package transform

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Predicates are those that configurations can name.
var Predicates = []connect.PredicatePlugin{
	{
		Class:    kafkaClasses + "predicates.HasHeaderKey",
		Doc:      "Matches records that have a header with this name.",
		Settings: connect.Settings{{Name: "name", Type: connect.Text, Required: true, Doc: "The name of the header."}},
		New: func(config connect.Config) (connect.Predicate, error) {
			name := config.Text("name")
			return func(r connect.Record) bool {
				return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == name })
			}, nil
		},
	},
	{
		Class: kafkaClasses + "predicates.RecordIsTombstone",
		Doc:   "Matches tombstones (records with a null value).",
		New: func(connect.Config) (connect.Predicate, error) {
			return func(r connect.Record) bool { return r.Value.Value == nil }, nil
		},
	},
	{
		Class:    kafkaClasses + "predicates.TopicNameMatches",
		Doc:      "Matches records whose entire topic name matches a regular expression.",
		Settings: connect.Settings{{Name: "pattern", Type: connect.Text, Required: true, Valid: validRegex, Doc: "The regular expression."}},
		New: func(config connect.Config) (connect.Predicate, error) {
			regex, err := wholeRegex(config.Text("pattern"))
			return func(r connect.Record) bool { return regex.MatchString(r.Topic) }, err
		},
	},
}
