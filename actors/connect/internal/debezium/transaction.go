package debezium

import (
	"github.com/troupe-broker/troupe/actors/connect"
)

var (
	boundaryKeySchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.common.TransactionMetadataKey", Version: 1, Fields: []connect.Field{
		{Name: "id", Schema: connect.StringSchema},
	}}
	collectionSchema = &connect.Schema{Type: connect.TypeStruct, Name: "event.collection", Version: 1, Optional: true, Fields: []connect.Field{
		{Name: "data_collection", Schema: connect.StringSchema}, {Name: "event_count", Schema: connect.Int64Schema},
	}}
	boundarySchema = &connect.Schema{Type: connect.TypeStruct, Name: "io.debezium.connector.common.TransactionMetadataValue", Version: 1, Fields: []connect.Field{
		{Name: "status", Schema: connect.StringSchema}, {Name: "id", Schema: connect.StringSchema}, {Name: "event_count", Schema: connect.Int64Schema.OrNull()},
		{Name: "data_collections", Schema: &connect.Schema{Type: connect.TypeArray, Optional: true, Element: collectionSchema}}, {Name: "ts_ms", Schema: connect.Int64Schema},
	}}
)

// Count counts the events of a transaction, and those of each table, in the order in which they came first.
type Count struct {
	total  int64
	tables []string
	each   map[string]int64
}

// Add counts an event.
func (c *Count) Add(table string) (total, each int64) {
	if c.each == nil {
		c.each = map[string]int64{}
	}
	if c.each[table] == 0 {
		c.tables = append(c.tables, table)
	}
	c.total++
	c.each[table]++
	return c.total, c.each[table]
}

// Block is the place of an event in its transaction, nil without provide.transaction.metadata.
func (r *Run) Block(table string) any {
	if !r.Metadata {
		return nil
	}
	total, each := r.Count.Add(table)
	return &connect.Struct{Schema: TransactionSchema, Values: []any{r.log.Transaction(), total, each}}
}

// Boundary is the event that says that a transaction begins or ends.
func (r *Run) Boundary(status string) connect.Record {
	id := r.log.Transaction()
	v := []any{status, id, nil, nil, r.changed[0]}
	if status == "END" {
		counts := []any{}
		for _, table := range r.Count.tables {
			counts = append(counts, &connect.Struct{Schema: collectionSchema, Values: []any{table, r.Count.each[table]}})
		}
		v[2], v[3] = r.Count.total, counts
	}
	return connect.Record{
		Topic: r.Topic(r.task.Config.Text("topic.transaction")), Partition: connect.NoPartition,
		Key:   connect.Data{Schema: boundaryKeySchema, Value: &connect.Struct{Schema: boundaryKeySchema, Values: []any{id}}},
		Value: connect.Data{Schema: boundarySchema, Value: &connect.Struct{Schema: boundarySchema, Values: v}},
	}
}
