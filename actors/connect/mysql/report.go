package mysql

import (
	"context"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Progress implements connect.Reporter. Rows of a snapshot are as old as that is, and changes as the log says, to the second with MariaDB; heartbeats are of now.
func (s *source) Progress() (p connect.Progress) {
	if s.snapshot != nil || s.stream != nil && s.stream.bytes > 0 {
		p.Time = s.run.Happened()
	}
	if snap := s.snapshot; snap != nil {
		p.Snapshot = connect.Snapshot{TablesLeft: len(snap.tables), Rows: snap.read, RowsExpected: snap.expected}
	}
	return p
}

// expectedRows are those that the server believes tables to have: counting them would read everything twice.
func (c *connection) expectedRows(ctx context.Context, wanted func(tableName) bool) (sum int64, err error) {
	rows, err := c.query(ctx, "SELECT table_schema, table_name, table_rows"+fromTables)
	for _, row := range rows {
		if n, _ := strconv.ParseInt(row[2], 10, 64); wanted(tableName{row[0], row[1]}) {
			sum += n
		}
	}
	return sum, err
}
