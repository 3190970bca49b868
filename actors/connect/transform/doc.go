// Package transform has what changes single records between a connector and its topics: Kafka Connect's transforms and predicates under their classes, the two of
// Debezium that nearly everybody uses, and expressions. All and Predicates are the tables for workers.
//
// A connector names them in order, each with its settings, and may have one for some records only:
//
//	transforms=unwrap,route
//	transforms.unwrap.type=io.debezium.transforms.ExtractNewRecordState
//	transforms.route.type=org.apache.kafka.connect.transforms.RegexRouter
//	transforms.route.regex=shop\\.public\\.(.*)
//	transforms.route.replacement=$1
//	transforms.route.predicate=orders
//	predicates=orders
//	predicates.orders.type=org.apache.kafka.connect.transforms.predicates.TopicNameMatches
//	predicates.orders.pattern=.*orders
//
// Expressions say more in one line:
//
//	transforms=large,shape
//	transforms.large.type=cel
//	transforms.large.filter=has(value.amount) && value.amount > 100
//	transforms.large.set.total=value.price * double(value.count)
//	transforms.shape.type=jq
//	transforms.shape.value={id, total, day: ($timestamp / 1000 | todate)}
//
// cel keeps the schema of a value, and gives the fields that it sets a type by their results; jq makes values without one. Decimal numbers are floating point to
// both. What an expression does with one record is bounded in steps; how much memory a step takes is not, so expressions are for people who may configure.
//
// # What goes wrong
//
// A transform that does not understand a record returns an error, which errors.tolerance decides about. Fields are asked for by name: one that is missing is an
// error where the record has a schema, and null where it has none, as in Kafka Connect.
//
// To jq a tombstone is null, of which {id} makes a value: if . == null then . else {id} end keeps it. cel sets no field of a tombstone.
//
// Regular expressions are Go's (RE2): without look-around and references back, in return for a time that grows with the text alone.
//
// # Where Debezium's two differ here
//
// ExtractNewRecordState makes a true tombstone of a deleted row, also with JsonConverter, and understands events without schemas. EventRouter expands payloads that
// are arrays. TestTransformsAnswerAsKafkas and its sister have all differences, with their reasons.
//
// # For who changes this package
//
// A transform belongs to one task, and so to one goroutine: it may remember. What follows from a schema is made once for it (remembered), since converters know
// schemas by their address too.
package transform
