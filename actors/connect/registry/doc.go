// Package registry has the converters whose schemas are in a schema registry that speaks Confluent's interface.
//
// # Avro
//
//	value.converter=io.confluent.connect.avro.AvroConverter
//	value.converter.schema.registry.url=http://registry:8081
//
// The bytes are Confluent's: a zero, the number of the schema in 4 bytes, and the value in Avro. Schemas are registered by the subject name strategy, with what Avro
// does not know in attributes that begin with connect., so that the schema that is read is the one that was written.
//
// # Protobuf
//
//	value.converter=ProtobufConverter
//	value.converter.schema.file=/etc/shop/order.proto
//	value.converter.schema.message=shop.Order
//
// With a file, which may be a descriptor set too, a record is a message and nothing else. With schema.registry.url in its place it is Confluent's: a zero, the number of
// the schema, which of its messages it is, and the message. Package protobuf says what values messages are.
//
// Unlike Confluent's converter this one makes no schemas: it writes by the one that is the latest of its subject when the task first needs it, as that one does with
// use.latest.version.
//
// # JSON Schema
//
//	value.converter=io.confluent.connect.json.JsonSchemaConverter
//	value.converter.schema.registry.url=http://registry:8081
//
// The schema ID precedes a JSON document. docs/connectors.md describes the mapping.
//
// # What goes wrong
//
// Package codec resolves schema IDs and references.
// A transient error is retried (max.retries, then errors.retry.timeout), and never skips a record.
// A registry that refuses a schema, since it is not compatible with the last one of its subject,
// makes an error of each record. Values without a schema cannot be written as Avro: JSON is for these.
//
// In Avro the entries of a map are written in no order, so a map is of no use as a key.
//
// An Avro union of several types is read as a struct with a field for each, and written as a record. Enums are strings.
// Avro and Protobuf types that contain themselves are not read.
package registry
