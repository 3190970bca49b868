package postgres

import (
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// Fields of sourceSchema that each event has its own of.
const (
	sourceTxID = debezium.SourceFields + 2
	sourceLSN  = debezium.SourceFields + 3
)

var sourceSchema = debezium.SourceSchema(connectorName, []connect.Field{
	{Name: "schema", Schema: connect.StringSchema},
	{Name: "table", Schema: connect.StringSchema},
	{Name: "txId", Schema: connect.Int64Schema.OrNull()},
	{Name: "lsn", Schema: connect.Int64Schema.OrNull()},
	{Name: "xmin", Schema: connect.Int64Schema.OrNull()},
	{Name: "origin", Schema: connect.StringSchema.OrNull()},
	{Name: "origin_lsn", Schema: connect.Int64Schema.OrNull()},
})
