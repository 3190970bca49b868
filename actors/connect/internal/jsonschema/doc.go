// Package jsonschema maps Connect's schemas and values to JSON Schema and JSON, and back.
//
// What JSON Schema cannot say is in the keywords connect.type, connect.index, connect.version and connect.parameters.
// The title is the name of the schema, and so selects a logical type. Source: io.confluent.connect.json.JsonSchemaData.
//
// Where Confluent's converter would round, truncate or drop a value, this one returns an error. A value that has no
// Connect type, because its schema allows anything or is recursive, is read as JSON text.
package jsonschema

const (
	typeKeyword       = "connect.type"
	indexKeyword      = "connect.index"
	versionKeyword    = "connect.version"
	parametersKeyword = "connect.parameters"

	namespace     = "io.confluent.connect.json"
	unionName     = namespace + ".OneOf" // a struct of which one field is set
	enumParameter = namespace + ".Enum"  // each symbol is a parameter below it
	nullSymbol    = "<NULL>"
	textName      = "io.debezium.data.Json" // a string that sinks know to be a JSON document
)

// object is a JSON object.
type object = map[string]any
