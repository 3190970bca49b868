package sql

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"modernc.org/sqlite"
)

// lite is SQLite, which has no types for decimals and times: they are text that sorts as they do, but for decimals, which would lose digits as numbers.
var lite = &dialect{
	name: "SQLite", quote: `"`, parametersMax: 32766,
	columns: map[kind]string{
		int8s: "INTEGER", int16s: "INTEGER", int32s: "INTEGER", int64s: "INTEGER", float32s: "REAL", float64s: "REAL", booleans: "BOOLEAN",
		texts: "TEXT", binaries: "BLOB", decimals: "TEXT", dates: "DATE", times: "TIME", timestamps: "TIMESTAMP", instants: "TIMESTAMP",
		documents: "TEXT", uuids: "TEXT",
	},
	catalog: sqliteCatalog,
	exact:   "TEXT", replace: onConflict,
	bind: func(value any) (any, error) {
		switch v := value.(type) {
		case float64:
			if math.IsNaN(v) {
				return nil, errors.New("SQLite stores NaN as null")
			}
		case time.Time:
			return v.Format("2006-01-02 15:04:05.999999999"), nil
		case []any:
			return jsonText(v)
		}
		return value, nil
	},
	types: map[string]kind{
		"INTEGER": int64s, "INT": int64s, "TINYINT": int64s, "SMALLINT": int64s, "MEDIUMINT": int64s, "BIGINT": int64s, "REAL": float64s, "DOUBLE": float64s,
		"DOUBLE PRECISION": float64s, "FLOAT": float64s, "NUMERIC": float64s, "DECIMAL": float64s, "BOOLEAN": booleans, "BOOL": booleans, "BLOB": binaries,
		"DATE": dates, "TIME": times, "DATETIME": timestamps, "TIMESTAMP": timestamps,
	},
	// 2024-01-01T00:00:01.500Z is greater than 2024-01-01 00:00:01.5, and would be behind its own mark for ever.
	sorted: func(at string) string {
		rest := "substr(" + at + ", 20)" // a part of a second, and a zone
		fraction := fmt.Sprintf("substr(%[1]s, 1, length(%[1]s) - length(ltrim(%[1]s, '.0123456789')))", rest)
		return fmt.Sprintf("(replace(substr(%s, 1, 19), 'T', ' ') || rtrim(%s, '.0'))", at, fraction)
	},
	wall:     []string{"DATETIME", "TIMESTAMP"},
	tables:   "SELECT '', name, type = 'view' FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite_%'",
	required: `SELECT name FROM pragma_table_info(?2, nullif(?1, '')) WHERE "notnull" OR pk AND type = 'INTEGER'`,
	code: func(err error) (code, class string) {
		if e, ok := errors.AsType[*sqlite.Error](err); ok {
			return strconv.Itoa(e.Code()), strconv.Itoa(e.Code() & 0xff)
		}
		return "", ""
	},
	faults: map[string]blame{
		"5": onMoment, "6": onMoment, "8": onMoment, "10": onMoment, "13": onMoment, "14": onMoment, // busy, locked, read-only, errors of the disk, full, not to be opened
		"18": onRecord, "19": onRecord, "20": onRecord, // too big, constraints, mismatches
	},
	absent: "1", // of every mistake in a statement; the one that asks for columns has no other
}
