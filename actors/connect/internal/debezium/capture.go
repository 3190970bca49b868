package debezium

import "github.com/troupe-broker/troupe/actors/connect"

// Captured describes a table for connect.Capture.
func (r *Run) Captured(database, schema, table string) connect.CapturedTable {
	id := schema + "." + table
	t := connect.CapturedTable{
		Schema: schema, Name: table, Topic: r.Topic(schema, table),
		Source: map[string]string{"name": r.prefix, "db": database, "schema": schema, "table": table},
		Field: func(column string) string {
			if edit, _ := r.columns.edit(id+"."+column, 0); edit != nil || !r.Captures(id, column) {
				return ""
			}
			return r.fieldName(column)
		},
	}
	if r.task.Config.Text("snapshot.select.statement.overrides."+id) != "" {
		t.Partial = "snapshot.select.statement.overrides chooses its rows"
	}
	return t
}
