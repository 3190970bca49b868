package mysql

import (
	"encoding/json"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// What a server's rows and log become is tested with servers, and compared with Debezium, in simulations/compat/connect.

func TestOffsetsComeBackAndDebeziumsAreRead(t *testing.T) {
	own := position{file: "binlog.000002", pos: 700, done: 3, origin: "server 1 at noon", prepared: "X'31',X'',1", snapshot: true}
	kept, _ := json.Marshal(own.offset())
	for text, want := range map[string]position{
		string(kept): own,
		`{"ts_sec": 1, "file": "b.1", "pos": 90, "row": 2, "event": 3, "server_id": 1}`: {file: "b.1", pos: 90},
		`{"file": "b.1", "pos": 90, "snapshot": true}`:                                  {file: "b.1", pos: 90, snapshot: true},
		`{"file": "b.1", "pos": 90, "snapshot": "INITIAL", "snapshot_completed": true}`: {file: "b.1", pos: 90},
	} {
		var o connect.Position
		json.Unmarshal([]byte(text), &o)
		if got, err := newPosition(o); err != nil || got != want {
			t.Errorf("%s: %#v, %v", text, got, err)
		}
	}
	for _, o := range []connect.Position{{"pos": int64(4)}, {"file": "b.1"}, {"file": "b.1", "pos": "x"}, {"file": "b.1", "pos": int64(1 << 32)}} {
		if _, err := newPosition(o); err == nil {
			t.Errorf("%v is taken", o)
		}
	}
}

func TestWhichTableIsTruncated(t *testing.T) {
	for statement, want := range map[string]string{
		"TRUNCATE a":      "used.a",
		"truncate tables": "used.tables",
		"/* x */ Truncate\n table other . größe":  "other.größe",
		"-- x\nTRUNCATE TABLE`o.p`.`a``b` WAIT 1": "o.p.a`b",
		"ALTER TABLE a TRUNCATE PARTITION p":      ".",
	} {
		if got, _ := truncated("used", statement); got.String() != want {
			t.Errorf("%q: %s, want %s", statement, got, want)
		}
	}
}
