package mysql

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/actors/connect"
)

// fromCatalog describes rows that were logged without binlog_row_metadata=FULL, as those at an offset of Debezium
// usually are. The catalog can stand in only if the table was not rebuilt since, and still has the logged types.
func (s *source) fromCatalog(
	ctx context.Context, e event, m *replication.TableMapEvent, now relation,
) (relation, error) {
	made, err := s.db.made(ctx, now.tableName)
	if err != nil {
		return now, err
	}
	same := len(now.columns) == len(m.ColumnType) && made != "" &&
		made <= time.Unix(int64(e.Header.Timestamp), 0).UTC().Format(time.DateTime)
	for i := 0; same && i < len(now.columns); i++ {
		c, logged := now.columns[i], typed("", m.ColumnType[i], m.ColumnMeta[i])
		_, readable := encodings[c.charset]
		same = readable && (c.kind == logged.kind && (c.kind != "decimal" || c.scale == logged.scale) ||
			c.kind == asBytes.Replace(logged.kind) || m.IsEnumOrSetColumn(i) && c.labels != nil ||
			logged.kind == "geometry" && slices.Contains(figures, c.kind))
	}
	if !same {
		return now, fmt.Errorf("the log does not name the columns of %s, since binlog_row_metadata was not FULL when "+
			"it was written, and the table has changed: %w", now, errLost)
	}
	connect.Warn(s.task.Log,
		"changes of %s were logged without binlog_row_metadata=FULL: its current columns are used", now)
	now.key, err = s.db.keyOf(ctx, now)
	return now, err
}
