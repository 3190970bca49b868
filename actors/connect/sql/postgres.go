package sql

import (
	"database/sql"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

var postgres = &dialect{
	name: "PostgreSQL", quote: `"`, numbered: true, parametersMax: 65535, isolation: sql.LevelReadCommitted,
	columns: map[kind]string{
		int8s: "SMALLINT", int16s: "SMALLINT", int32s: "INTEGER", int64s: "BIGINT", float32s: "REAL", float64s: "DOUBLE PRECISION", booleans: "BOOLEAN",
		texts: "TEXT", binaries: "BYTEA", decimals: "NUMERIC", dates: "DATE", times: "TIME", timestamps: "TIMESTAMP", instants: "TIMESTAMPTZ",
		documents: "JSONB", uuids: "UUID",
	},
	catalog: postgresCatalog,
	arrays:  true, exact: "TEXT", locking: " FOR UPDATE", replace: onConflict,
	bind: func(value any) (any, error) {
		if text, ok := value.(string); ok && strings.IndexByte(text, 0) >= 0 {
			return nil, errors.New("PostgreSQL cannot store a NUL character (U+0000) in text: remove it with a transform, or send bytes to a BYTEA column")
		}
		return value, nil
	},
	types: map[string]kind{
		"INT2": int16s, "INT4": int32s, "INT8": int64s, "OID": int64s, "FLOAT4": float32s, "FLOAT8": float64s, "BOOL": booleans, "BYTEA": binaries, "NUMERIC": decimals,
		"DATE": dates, "TIME": times, "TIMESTAMP": timestamps, "TIMESTAMPTZ": timestamps,
	},
	wall: []string{"TIMESTAMP"},
	tables: `SELECT n.nspname, c.relname, c.relkind IN ('v', 'm') FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm') AND NOT c.relispartition AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'`,
	required: "SELECT attname FROM pg_attribute WHERE attrelid = format('%I.%I', $1::text, $2::text)::regclass AND attnotnull AND attnum > 0 AND NOT attisdropped",
	now:      "SELECT CURRENT_TIMESTAMP",
	code: func(err error) (code, class string) {
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && len(e.Code) == 5 {
			if e.Routine == "RevalidateCachedQuery" {
				return "stale plan", ""
			}
			return e.Code, e.Code[:2]
		}
		return "", ""
	},
	faults: map[string]blame{
		"08": onMoment, "40": onMoment, "53": onMoment, "57": onMoment, "58": onMoment, // connections, deadlocks, full disks, shutdowns, files
		"25006": onMoment, "55P03": onMoment, // read-only, as after a fail-over; a lock not got
		"21": onRecord, "22": onRecord, "23": onRecord, "44": onRecord, "54": onRecord, "P0": onRecord, // data, constraints, limits, triggers
		"stale plan": onMoment,                    // a table was altered, and the statement prepared for it has to be prepared again
		"42804":      onRecord, "42846": onRecord, // a value that does not fit the type of its column
	},
	absent: "42P01",
}
