package postgres

import (
	"reflect"
	"strings"
	"testing"

	"github.com/jackc/pglogrepl"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzMessages has three of pgoutput's for a source that knows one table. What tables look like is only read: for more a database is asked.
func FuzzMessages(f *testing.F) {
	begin, commit := []byte("B"+strings.Repeat("\x01", 20)), []byte("C"+strings.Repeat("\x01", 25))
	for _, message := range []string{
		"I\x00\x00\x00\x01N" + string(order("7")), "U\x00\x00\x00\x01O" + string(order("7")) + "N" + string(order("8")),
		"T\x00\x00\x00\x01\x00\x00\x00\x00\x01", "M\x0112345678p\x00\x00\x00\x00\x01x", "R\x00\x00\x00\x01s\x00t\x00d\x00\x01\x01a\x00\x00\x00\x00\x17\xff\xff\xff\xff",
		"T\xff\xff\xff\xff\x00\x00\x00\x00\x01", "M\x0112345678p\x00\x7f\x00\x00\x01x", "R\x00\x00\x00\x01s\x00t\x00", // 16 GiB, and two panics
	} {
		f.Add(begin, []byte(message), commit)
	}
	fuzztest.Run(f, func(t *testing.T, first, second, third []byte) {
		s := offline(t, connect.Config{"provide.transaction.metadata": "true", "skipped.operations": "none"})
		for i, message := range [][]byte{first, second, third} {
			switch {
			case len(message) == 0:
			case pglogrepl.MessageType(message[0]) == pglogrepl.MessageTypeRelation:
				parse(message)
			case s.message(t.Context(), pglogrepl.LSN(i), message) != nil:
				return
			}
		}
	})
}

// FuzzOffsets has one that was kept, or that somebody has set. What the source makes of it, it keeps so that it is read the same.
func FuzzOffsets(f *testing.F) {
	for _, kept := range []string{
		`{"lsn":9,"lsn_proc":8,"lsn_commit":5,"txId":7,"lsn_events_processed":2,"messageType":"INSERT","ts_usec":1}`, `{"lsn":"9","snapshot":true,"snapshot_seen":"10:20:10,14@0/1234"}`,
		`{"incremental_snapshot":"{\"tables\":[{\"schema\":\"s\",\"name\":\"t\"}],\"after\":[\"1\"]}","incremental_snapshot_signal_offset":3}`, `{"incremental_snapshot":"{}"}`,
	} {
		f.Add(kept)
	}
	fuzztest.Run(f, func(t *testing.T, kept string) {
		o, _ := connecttest.Offset(kept)
		p, err := newPosition(o)
		if err != nil {
			return
		}
		if p.incremental != nil && len(p.incremental.Tables) == 0 {
			t.Error("a snapshot without a table to begin with")
		}
		once := read(t, p.offset())
		if twice := read(t, once.offset()); !reflect.DeepEqual(once, twice) {
			t.Errorf("%+v became %+v", once, twice)
		}
	})
}
