package debezium

import "github.com/troupe-broker/troupe/actors/connect"

// ForComparison gives all events the texts that a copy gets of values that they cannot hold.
func (r *Run) ForComparison() {
	r.CopyOf = func(string) *connect.Copy { return &connect.Copy{Exists: true, Unchanged: true} }
}

// Form describes the rows in the events of a table. columns are those that the database has.
func (t *Table) Form(columns []string) (connect.RowForm, error) {
	form := connect.RowForm{Row: t.row, Key: t.key, Columns: columns}
	for _, f := range t.fields {
		if f.omitted && f.edit == nil {
			form.Omitted = append(form.Omitted, f.name)
		}
	}
	return form, t.fault
}
