package connect

import (
	"context"
	"crypto/tls"
)

// Capture is what a source copies from a database, for comparing it with what a sink has written.
type Capture struct {
	// Connection has connection.url, connection.user, connection.password and db.timezone, as sql-source takes them.
	Connection Config
	// TLS replaces the encryption that the URL of a MySQL server asks for, unless it is nil.
	TLS    *tls.Config
	Tables []CapturedTable
	// Mark notes where the database is now. reached then reports whether offsets of the source include all of that.
	Mark func(ctx context.Context) (reached func([]SourceOffset) bool, err error)
}

// CapturedTable is a table that a source copies.
type CapturedTable struct {
	Schema, Name, Topic string
	// Source has the fields name, db, schema and table of its change events.
	Source map[string]string
	// Field returns the field for a column, or "" if records lack the column or have it masked.
	Field func(column string) string
	// Partial says why only some of its rows are copied, if that is so.
	Partial string
	// Rows reads the table as it is now, without locks that block writers. It calls begin, and then visit with the
	// event of each row. It is nil for a source without change events.
	Rows func(ctx context.Context, begin func(RowForm) error, visit func(Record) error) error
}

// RowForm describes the rows in the change events of a table.
type RowForm struct {
	Row, Key *Schema  // Key is nil for a table without one
	Columns  []string // of the table, by their names in the database
	Omitted  []string // fields that Row lacks because of their type, and that events have only as text
}

// Verification asks a sink to compare its tables with those of a source while both run.
type Verification struct {
	// Capture has the tables that reach the sink, each with the topic that the sink sees after all transforms.
	Capture
	// Limit is the number of differences at which the comparison of a table ends.
	Limit int
	// CatchUp returns when the sink has written everything that the source database has now. written returns the
	// offsets that the sink keeps itself.
	CatchUp func(ctx context.Context, written func(context.Context) (map[Partition]int64, error)) error
	// CatchUpTopic is CatchUp for one topic, of a sink that keeps all its offsets.
	CatchUpTopic func(ctx context.Context, topic string,
		written func(context.Context) (map[Partition]int64, error)) error
	// Readable returns the ID of a topic, or nothing if that does not exist. It fails if the sink may not read it.
	Readable func(ctx context.Context, topic string) (id string, err error)
	// Report is called with the state of a table as it grows, and last with Done.
	Report func(TableReport)
}

// TableReport is how a table compares with its copy.
type TableReport struct {
	Table       string       `json:"table"`
	Target      string       `json:"target"`
	Rows        int64        `json:"rows" doc:"of the source, compared so far"`
	Done        bool         `json:"done"`
	Differences []Difference `json:"differences,omitempty"`
	Truncated   bool         `json:"truncated,omitempty" doc:"the comparison ended at the limit of differences"`
	Changing    int64        `json:"changing,omitempty" doc:"rows that changed too often to be compared"`
	Uncompared  []string     `json:"uncompared,omitempty" doc:"columns that the target stores in another form"`
	Error       string       `json:"error,omitempty" doc:"why the table could not be compared"`
}

// Difference is a row that is not the same in both tables.
type Difference struct {
	Kind string `json:"kind" doc:"changed, missing (in the target) or extra"`
	Key  string `json:"key"`
}
