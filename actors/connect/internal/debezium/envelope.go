package debezium

import (
	"github.com/troupe-broker/troupe/actors/connect"
)

// Kinds of events. Source: io.debezium.data.Envelope.Operation.
const (
	OpRead     = "r"
	OpCreate   = "c"
	OpUpdate   = "u"
	OpDelete   = "d"
	OpTruncate = "t"
	OpMessage  = "m"
)

// Fields that the sources of all connectors begin with.
const (
	sourceVersion = iota
	sourceConnector
	sourceName
	sourceMillis
	sourceSnapshot
	sourceDatabase
	SourceSequence
	sourceMicros
	sourceNanos
	SourceFields
)

// SourceSchema says where the events of a kind of connector are from, by the fields of all and its own.
func SourceSchema(connector string, own []connect.Field) *connect.Schema {
	return &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector." + connector + ".Source", Version: 1, Fields: append([]connect.Field{
		sourceVersion:   {Name: "version", Schema: connect.StringSchema},
		sourceConnector: {Name: "connector", Schema: connect.StringSchema},
		sourceName:      {Name: "name", Schema: connect.StringSchema},
		sourceMillis:    {Name: "ts_ms", Schema: connect.Int64Schema},
		sourceSnapshot: {Name: "snapshot", Schema: &connect.Schema{Type: connect.TypeString, Optional: true, Name: EnumName, Version: 1, Default: NotSnapshot,
			Parameters: map[string]string{"allowed": "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"}}},
		sourceDatabase: {Name: "db", Schema: connect.StringSchema},
		SourceSequence: {Name: "sequence", Schema: connect.StringSchema.OrNull()},
		sourceMicros:   {Name: "ts_us", Schema: connect.Int64Schema.OrNull()},
		sourceNanos:    {Name: "ts_ns", Schema: connect.Int64Schema.OrNull()},
	}, own...)}
}

// What an event says of the snapshot that it belongs to.
const (
	NotSnapshot      = "false"
	InSnapshot       = "true"
	firstOfAll       = "first"
	firstOfTable     = "first_in_data_collection"
	lastOfTable      = "last_in_data_collection"
	lastOfAll        = "last"
	FromSignal       = "incremental"
	SnapshotOfOffset = "INITIAL" // what offsets say
)

// TransactionSchema is that of the place of an event in its transaction.
var TransactionSchema = &connect.Schema{Type: connect.TypeStruct, Optional: true, Name: "event.block", Version: 1, Fields: []connect.Field{
	{Name: "id", Schema: connect.StringSchema}, {Name: "total_order", Schema: connect.Int64Schema}, {Name: "data_collection_order", Schema: connect.Int64Schema},
}}

// Fields of an envelope.
const (
	envelopeBefore = iota
	envelopeAfter
	envelopeSource
	envelopeTransaction
	envelopeOp
	envelopeMillis
	envelopeMicros
	envelopeNanos
	envelopeFields
)

func envelopeSchema(name string, row, source *connect.Schema) *connect.Schema {
	return &connect.Schema{Type: connect.TypeStruct, Name: name + ".Envelope", Version: 2, Fields: []connect.Field{
		envelopeBefore:      {Name: "before", Schema: row},
		envelopeAfter:       {Name: "after", Schema: row},
		envelopeSource:      {Name: "source", Schema: source},
		envelopeTransaction: {Name: "transaction", Schema: TransactionSchema},
		envelopeOp:          {Name: "op", Schema: connect.StringSchema},
		envelopeMillis:      {Name: "ts_ms", Schema: connect.Int64Schema.OrNull()},
		envelopeMicros:      {Name: "ts_us", Schema: connect.Int64Schema.OrNull()},
		envelopeNanos:       {Name: "ts_ns", Schema: connect.Int64Schema.OrNull()},
	}}
}
