package sql

import (
	"database/sql"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/go-sql-driver/mysql"
)

// exactText has as many characters of four bytes as a key may have in every row format, and tells a from A, which are the same key to MySQL otherwise.
const exactText = "VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"

// mariadb is MySQL too.
var mariadb = &dialect{
	name: "MySQL", quote: "`", parametersMax: 65535, isolation: sql.LevelReadCommitted,
	columns: map[kind]string{
		int8s: "TINYINT", int16s: "SMALLINT", int32s: "INT", int64s: "BIGINT", float32s: "FLOAT", float64s: "DOUBLE", booleans: "BOOLEAN",
		texts: "LONGTEXT CHARACTER SET utf8mb4", binaries: "LONGBLOB", decimals: "DECIMAL(65,$scale)", dates: "DATE", times: "TIME(6)", timestamps: "DATETIME(6)", instants: "DATETIME(6)",
		documents: "JSON", uuids: "CHAR(36)",
	},
	keys:    map[kind]string{texts: exactText, binaries: "VARBINARY(255)"},
	catalog: mysqlCatalog,
	exact:   exactText, locking: " FOR UPDATE",
	replace: func(keys, others []string) string {
		if len(others) == 0 {
			others = keys[:1]
		}
		return " ON DUPLICATE KEY UPDATE " + assignments(others, func(c string) string { return "VALUES(" + c + ")" })
	},
	bind: func(value any) (any, error) {
		switch v := value.(type) {
		case float64:
			if math.IsNaN(v) || math.IsInf(v, 0) {
				return nil, errors.New("MySQL cannot store infinity or NaN")
			}
		case time.Time:
			if v.Year() < 1 || v.Year() > 9999 {
				return nil, errors.New("MySQL stores the years from 1 to 9999 only")
			}
			return text(v), nil // the driver would write 0001-01-01 as a zero date
		case []any:
			return jsonText(v)
		}
		return value, nil
	},
	types: map[string]kind{
		"TINYINT": int8s, "UNSIGNED TINYINT": int16s, "SMALLINT": int16s, "UNSIGNED SMALLINT": int32s, "MEDIUMINT": int32s, "UNSIGNED MEDIUMINT": int32s, "INT": int32s,
		"UNSIGNED INT": int64s, "BIGINT": int64s, "UNSIGNED BIGINT": int64s, "YEAR": int32s, "FLOAT": float32s, "DOUBLE": float64s, "DECIMAL": decimals,
		"DATE": dates, "TIME": times, "DATETIME": timestamps, "TIMESTAMP": timestamps,
		"BIT": binaries, "BINARY": binaries, "VARBINARY": binaries, "TINYBLOB": binaries, "BLOB": binaries, "MEDIUMBLOB": binaries, "LONGBLOB": binaries, "GEOMETRY": binaries,
	},
	wall: []string{"DATETIME"},
	tables: `SELECT table_schema, table_name, table_type LIKE '%VIEW' FROM information_schema.tables
		WHERE table_schema = DATABASE() OR DATABASE() IS NULL AND table_schema NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')`,
	required: "SELECT column_name FROM information_schema.columns WHERE table_schema = ? AND table_name = ? AND is_nullable = 'NO'",
	now:      "SELECT UTC_TIMESTAMP()",
	code: func(err error) (code, class string) {
		if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
			return strconv.Itoa(int(e.Number)), string(e.SQLState[:2])
		}
		return "", ""
	},
	faults: map[string]blame{
		"08": onMoment, "40": onMoment, "70": onMoment, // connections, deadlocks, killed queries
		"1021": onMoment, "1026": onMoment, "1030": onMoment, "1114": onMoment, "1180": onMoment, "3": onMoment, "28": onMoment, // full disks
		"1040": onMoment, "1053": onMoment, "1203": onMoment, "1205": onMoment, "1226": onMoment, "1927": onMoment, // too many connections, shutdowns, locks not got
		"1290": onMoment, "1792": onMoment, "1836": onMoment, // read-only, as after a fail-over
		"21": onRecord, "22": onRecord, "23": onRecord, "45": onRecord, "44": onRecord, // data, constraints, triggers
		"1118": onRecord, "1153": onRecord, "1264": onRecord, "1265": onRecord, "1364": onRecord, "1366": onRecord, "1406": onRecord, "3140": onRecord,
		"3819": onRecord, "4025": onRecord, // data that has no class of its own, checks
	},
	absent: "1146",
}
