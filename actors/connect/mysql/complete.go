package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	wire "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/troupe-broker/troupe/actors/connect"
)

// checkComplete looks for reasons why the binary log would lack changes of wanted tables. A filter of the log is an
// error before a snapshot; everything else is a warning.
func (s *source) checkComplete(ctx context.Context, snapshot bool) error {
	tables, err := s.db.tables(ctx, s.wanted.has)
	if err != nil {
		return err
	}
	if len(tables) == 0 {
		connect.Warn(s.task.Log,
			"no table that database.user may see matched the include and exclude lists at the start")
	}
	status, err := s.db.logStatus(ctx)
	if err != nil {
		return err
	}
	only, ignored := connect.SplitList(status[2]), connect.SplitList(status[3])
	for _, t := range tables {
		if len(only) > 0 && !slices.Contains(only, t.database) ||
			len(only) == 0 && slices.Contains(ignored, t.database) {
			err := fmt.Errorf("binlog-do-db or binlog-ignore-db keeps the database %s out of the log", t.database)
			if snapshot {
				return fmt.Errorf("%w: change that, or add it to database.exclude.list", err)
			}
			connect.Warn(s.task.Log, "%v", err)
		}
	}
	has, err := s.db.named(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('read_only', 'log_slave_updates')")
	if err != nil {
		return err
	}
	if has["read_only"] == "ON" && has["log_slave_updates"] == "OFF" {
		connect.Warn(s.task.Log,
			"the server is read-only and has log_slave_updates=OFF: replicated changes are missing")
	}
	cascades, err := s.db.query(ctx, `SELECT DISTINCT constraint_schema, table_name
		FROM information_schema.referential_constraints
		WHERE delete_rule IN ('CASCADE', 'SET NULL') OR update_rule IN ('CASCADE', 'SET NULL')`)
	for _, row := range cascades {
		if t := (tableName{row[0], row[1]}); s.wanted.has(t) {
			connect.Warn(s.task.Log, "a foreign key cascades to %s, and the binary log lacks such changes", t)
		}
	}
	return err
}

// checkGTIDs verifies that the server has executed the transactions that an offset of Debezium names. Our own offsets
// identify their file instead, which also works without GTIDs.
func (s *source) checkGTIDs(ctx context.Context) error {
	if s.at.gtids == "" || s.at.origin != "" {
		return nil
	}
	flavor, variable := wire.MySQLFlavor, "gtid_executed"
	if s.db.mariadb {
		flavor, variable = wire.MariaDBFlavor, "gtid_binlog_state"
	}
	rows, err := s.db.query(ctx, "SELECT @@GLOBAL."+variable)
	if err != nil || len(rows) == 0 {
		return err
	}
	executed, one := wire.ParseGTIDSet(flavor, strings.ReplaceAll(rows[0][0], "\n", ""))
	read, other := wire.ParseGTIDSet(flavor, s.at.gtids)
	if err := errors.Join(one, other); err != nil {
		connect.Warn(s.task.Log, "the GTIDs of the offset were not compared with the server's: %v", err)
	} else if !executed.Contain(read) {
		return fmt.Errorf("the server has not executed all of %s, which the offset has: %w", s.at.gtids, errLost)
	}
	return nil
}
