// Package convert has the converters between values and the bytes of topics, in the formats of Kafka Connect's converters. All is the table for workers.
//
// A connector chooses one for keys and one for values, and gives settings to each:
//
//	key.converter=org.apache.kafka.connect.storage.StringConverter
//	value.converter=org.apache.kafka.connect.json.JsonConverter
//	value.converter.schemas.enable=false
//
// # What goes wrong
//
// JsonConverter with schemas.enable, which is the default, reads only what was written so: {"schema": …, "payload": …}. Plain JSON needs schemas.enable=false, and
// then no value has a schema, which sinks into tables ask for.
//
// # Where JsonConverter differs from Kafka's
//
// A JSON value that is not of the schema's type is an error here; Kafka's reads 0 from "5" and from true. Members of maps and parameters of schemas are sorted by
// name, so that the same value always has the same bytes; in Kafka's they come as Java's hash tables have them. NaN and infinite numbers, which both write as text,
// are read again. Numbers beyond 64 bits are floating point without a schema; Kafka's has their last 64 bits. A record is refused if defaults and
// fields that it leaves out make it some hundred times as large as it is, and several megabytes.
//
// SimpleHeaderConverter has numbers with all their digits, where Kafka's rounds to 32 bits, and what is only in its beginning a number is a string.
package convert
