package iceberg

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/copymark"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// capture writes change events with an embedded schema, as a connector does.
type capture struct {
	*world
	fields string
	mark   copymark.Mark // none without an epoch
	prefix string
}

func newCapture(t *testing.T, partitions int, settings ...string) *capture {
	c := &capture{world: newWorld(t, partitions, settings...), prefix: "shop"}
	c.mark.Source = copymark.SourceOf(topic)
	c.define("v int32")
	return c
}

// define takes the columns after id as "NAME TYPE", with "!" after one that is never null.
func (c *capture) define(columns ...string) {
	c.fields = `{"field":"id","type":"int32"}`
	for _, column := range columns {
		name, kind, _ := strings.Cut(column, " ")
		kind, required := strings.CutSuffix(kind, "!")
		kind, logical, _ := strings.Cut(kind, ":")
		c.fields += fmt.Sprintf(`,{"field":%q,"type":%q,"optional":%t`, name, kind, !required)
		if logical != "" {
			c.fields += `,"name":"io.debezium.time.` + logical + `"`
		}
		c.fields += "}"
	}
}

// event takes the fields of the row after id. The operation "first" is the first read of a snapshot.
func (c *capture) event(op string, id int, fields string) *connect.Record {
	after, snapshot := fmt.Sprintf(`{"id":%d,%s}`, id, fields), "false"
	switch op {
	case "d":
		after = "null"
	case "first":
		op, snapshot = "r", "first"
	}
	row := `"type":"struct","optional":true,"fields":[` + c.fields + `]}`
	value := embedded(`{"field":"before",`+row+`,{"field":"after",`+row+`,{"field":"op","type":"string"},
		{"field":"source","type":"struct","fields":[{"field":"snapshot","type":"string"}]}`,
		fmt.Sprintf(`"before":null,"after":%s,"op":%q,"source":{"snapshot":%q}`, after, op, snapshot))
	r := c.produce(int32(id%len(c.logs)), fmt.Sprint(id), value)
	r.Headers = []connect.Header{{Key: connectorHeader, Value: data([]byte(c.prefix))}}
	if c.mark.Epoch > 0 {
		r.Headers = append(r.Headers, connect.Header{Key: copymark.Header, Value: data([]byte(c.mark.String()))})
	}
	return r
}

// begin starts a generation after all that a table may request.
func (c *capture) begin(phase copymark.Phase) {
	c.mark.Epoch = max(c.mark.Epoch, now()) + 1000
	c.mark.Phase, c.mark.Generation = phase, c.mark.Epoch
}

func (c *capture) truncate() {
	c.begin(copymark.Ended)
	c.mark.Void = true
	c.event("d", 0, "")
	c.mark.Void = false
}

// expectState runs a new writer. problem is empty for a running table.
func (c *capture) expectState(problem string) protocol.TableStatus {
	c.t.Helper()
	d, err := c.start()
	c.check(err)
	c.check(d.sync())
	s, _ := d.Status(topic)
	if problem == "" && s.State != protocol.TableRunning ||
		problem != "" && (s.State != protocol.TableIncomplete || !strings.Contains(s.Problem, problem)) {
		c.t.Fatalf("the table is %s (%s), want the problem %q", s.State, s.Problem, problem)
	}
	return s
}

func TestDDLInEventsWithoutMarksMakesTheTableIncomplete(t *testing.T) {
	for problem, change := range map[string][2]string{
		"v was dropped or renamed":   {"w int32", `"w":2`},
		"v has changed its type":     {"v string", `"v":"two"`},
		"w was added with a default": {"v int32,w int32!", `"v":2,"w":2`},
		"":                           {"v int64,w int32", `"v":2,"w":2`},
	} {
		for _, partitions := range []int{1, 2} { // of which the one with the later event is read first
			c := newCapture(t, partitions)
			c.event("r", 1, `"v":1`)
			c.define(strings.Split(change[0], ",")...)
			c.event("c", 2, change[1])
			c.expectState(problem)
			s := c.expectState(problem)
			c.expectDead()
			if problem == "" {
				continue
			} else if s.Refresh == 0 {
				t.Errorf("%s: no refresh is requested", problem)
			}
			c.config[acceptSetting] = regexp.MustCompile(`\d+$`).FindString(s.Advice)
			c.expectState("")
			delete(c.config, acceptSetting)
			c.expectState("")
		}
	}
}

func TestARefreshReplacesRowsAndColumns(t *testing.T) {
	for dropped, columns := range map[string]string{"keep": "id:int old:int v:string", "drop": "id:int v:string"} {
		c := newCapture(t, 3, droppedSetting+"="+dropped)
		c.define("v int32", "old int32")
		for id := range 6 {
			c.event("r", id, `"v":1,"old":1`)
		}
		c.expectState("")
		c.define("v string")
		c.begin(copymark.Reading)
		c.event("r", 1, `"v":"a"`)
		c.event("c", 7, `"v":"b"`)
		if s := c.expectState("read again"); !s.Refreshing || s.Rows != 7 {
			t.Errorf("during the refresh: %+v", s)
		}
		c.mark.Phase = copymark.Ended
		c.event("r", 3, `"v":"c"`)
		if s := c.expectState(""); s.Refresh != 0 {
			t.Errorf("the table still requests the generation %d", s.Refresh)
		}
		c.expectColumns(columns)
		if got := fmt.Sprint(c.scan("kafka", "id", "v")); got != "[1 a 3 c 7 b]" {
			t.Errorf("rows: %s", got)
		}
	}
}

func TestASweepWaitsForTheOtherPartitions(t *testing.T) {
	c := newCapture(t, 2)
	c.event("r", 1, `"v":1`)
	c.sync()
	c.begin(copymark.Reading)
	c.event("r", 1, `"v":2`)
	c.mark.Phase = copymark.Ended
	c.event("r", 2, `"v":2`)
	d, err := c.start()
	c.check(err)
	c.check(d.Put(c.ctx, c.logs[0]))
	c.check(d.flush())
	c.expect("1 1", "2 2")
	c.check(d.sync())
	c.expect("1 2", "2 2")
	c.expectState("")
}

func TestTruncateNeedsNoOrderAmongPartitions(t *testing.T) {
	for _, committed := range []bool{false, true} {
		c := newCapture(t, 3)
		for id := range 6 {
			c.event("c", id, `"v":1`)
		}
		if committed {
			c.sync()
		}
		c.truncate()
		c.event("c", 4, `"v":2`)
		c.expectState("")
		c.expect("4 2")
		c.truncate()
		c.expectState("")
		c.expect()
	}
}

func TestASweepKeepsTheRowsOfOtherTablesInTheTopic(t *testing.T) {
	c := newCapture(t, 1)
	c.begin(copymark.Steady)
	c.mark.Generation = 0
	for id, table := range []string{"a", "b"} {
		c.mark.Source = copymark.SourceOf(table)
		c.event("c", id, `"v":1`)
	}
	c.truncate()
	c.expectState("")
	c.expect("0 1")

	c = newCapture(t, 1)
	c.mark.Source, c.mark.Alone = copymark.SourceOf("a"), true
	c.event("c", 1, `"v":1`)
	c.prefix = "other"
	c.event("c", 2, `"v":1`)
	c.prefix = "shop"
	c.truncate()
	c.expectState("several tables")
	c.expect("2 1")
}

func TestATableThatLacksRecordsIsIncompleteUntilItHasAllRows(t *testing.T) {
	late := func() *capture {
		c := newCapture(t, 1)
		c.ranges[0] = connect.OffsetRange{Start: 1000, End: 1000}
		return c
	}
	c := late()
	if d, err := c.start(); err != nil {
		t.Fatal(err)
	} else if s, _ := d.Status(topic); s.Refresh == 0 {
		t.Error("a table that waits for its first record requests no refresh")
	}
	c.event("u", 1, `"v":1`)
	c.expectState("no longer had all records")
	c.begin(copymark.Ended)
	c.event("r", 1, `"v":1`)
	c.expectState("")

	c = late() // with Debezium, after a reset of its offsets
	c.event("first", 1, `"v":1`)
	c.event("u", 1, `"v":2`)
	c.expectState("")
	c.event("first", 1, `"v":2`)
	c.expectState("new snapshot")

	c = newCapture(t, 1, onDataLoss+"=continue")
	c.event("r", 1, `"v":1`)
	c.sync()
	c.logs[0], c.ranges[0] = nil, connect.OffsetRange{Start: 9, End: 9}
	c.expectState("no longer had all records")
}

func TestADeadLetterMakesACopyIncompleteUntilItsRowChanges(t *testing.T) {
	c := newCapture(t, 1)
	c.event("r", 1, `"v":1`)
	c.event("u", 1, `"v":"no number"`)
	if s := c.expectState("dead letter"); s.Refresh != 0 {
		t.Error("a refresh would have the same dead letter")
	}
	c.event("u", 2, `"v":2`)
	c.expectState("dead letter")
	c.event("u", 1, `"v":2`)
	c.expectState("")
}

func TestAnUpdateWithoutItsToastValueIsRefreshedAndNoDeadLetter(t *testing.T) {
	c := newCapture(t, 1)
	c.define("v string")
	c.mark.Epoch, c.mark.Phase = now(), copymark.Steady
	c.event("c", 1, `"v":"`+placeholder.Text+`"`)
	if s := c.expectState("TOAST"); s.Refresh == 0 || s.DeadLetters != 0 {
		t.Errorf("the request is %d, with %d dead letters", s.Refresh, s.DeadLetters)
	}
	c.event("r", 1, `"v":"whole"`)
	c.expectState("")
}

func TestARefreshKeepsDeletedRowsIfTheConnectorDropsDeletes(t *testing.T) {
	c := newCapture(t, 1)
	c.mark.Epoch, c.mark.Phase, c.mark.Keeps = now(), copymark.Steady, true
	c.event("c", 1, `"v":1`)
	c.expectState("")
	c.begin(copymark.Ended)
	c.event("r", 2, `"v":2`)
	if s := c.expectState(""); s.Rows != 2 || !strings.Contains(fmt.Sprint(s.Warnings), "drops deletes") {
		t.Errorf("%d rows, and the warnings %q", s.Rows, s.Warnings)
	}
	c.mark.Keeps = false
	c.begin(copymark.Ended)
	c.event("r", 2, `"v":2`)
	if s := c.expectState(""); s.Rows != 1 || len(s.Warnings) != 0 {
		t.Errorf("%d rows, and the warnings %q", s.Rows, s.Warnings)
	}
}

func TestACopyWithoutASchemaIsIncompleteAfterAChangeOfType(t *testing.T) {
	c := newCapture(t, 1, formatSetting+"=json", modeSetting+"=upsert")
	c.mark.Epoch, c.mark.Phase = now(), copymark.Steady
	for _, step := range [][2]string{{`1`, ""}, {`"one"`, "need a schema"}} {
		r := c.produce(0, "1", []byte(`{"op":"u","source":{"connector":"mysql"},"after":{"id":1,"v":`+step[0]+`}}`))
		r.Headers = []connect.Header{{Key: copymark.Header, Value: data([]byte(c.mark.String()))}}
		c.expectState(step[1])
	}
}

func TestValuesThatAColumnCannotHoldAreKeptAsText(t *testing.T) {
	c := newCapture(t, 1)
	c.define("t int64:MicroTime", "z string:ZonedTimestamp")
	c.event("r", 1, `"t":5,"z":"+10000-01-01T00:00:00Z"`)
	c.event("r", 2, `"t":-90000000001,"z":"-0001-01-01T00:00:00Z"`)
	r := c.event("r", 3, `"t":null,"z":null`)
	r.Headers = append(r.Headers, connect.Header{Key: copymark.TextPrefix + "shape", Value: data([]byte("<(0,0),1>"))})
	c.expectState("")
	c.expectColumns("id:int t:time z:timestamptz t_text:string shape_text:string")
	c.expect("1 5 253402300800000000 null null", "2 null -62198755200000000 -25:00:00.000001 null",
		"3 null null null <(0,0),1>")
}

func TestAColumnThatOnlySnapshotsHaveIsRefreshedOnce(t *testing.T) {
	c := newCapture(t, 1)
	for _, requests := range []bool{true, false} {
		c.define("v int32", "generated int32")
		c.begin(copymark.Ended)
		c.event("r", 1, `"v":1,"generated":2`)
		c.expectState("")
		c.define("v int32")
		c.event("u", 1, `"v":2`)
		if s := c.expectState("generated was dropped"); (s.Refresh > 0) != requests {
			t.Errorf("the request is %d", s.Refresh)
		}
	}
}

func TestACopyWithoutASchemaKeepsUnchangedValuesOfEveryType(t *testing.T) {
	inBase64 := `"` + base64.StdEncoding.EncodeToString([]byte(placeholder.Text)) + `"`
	letters := strings.ReplaceAll(fmt.Sprintf("%d", []byte(placeholder.Text)), " ", ",")
	for _, column := range []struct{ value, unchanged, want string }{
		{`"AQI="`, inBase64, "AQI="},
		{`["AQI="]`, "[" + inBase64 + "]", "[AQI=]"},
		{`[7]`, letters, "[7]"},
		{`{"a":"b"}`, fmt.Sprintf(`{%q:%[1]q}`, placeholder.Text), "{b,null}"},
	} {
		for _, envelope := range []string{"%s", `{"op":"u","source":{"connector":"postgresql"},"after":%s}`} {
			w := newWorld(t, 1, jsonFormat, modeSetting+"=upsert")
			for n, value := range []string{column.value, column.unchanged} {
				w.produce(0, "1", fmt.Appendf(nil, envelope, fmt.Sprintf(`{"n":%d,"v":%s}`, n, value)))
				w.sync()
			}
			w.expect("1 " + column.want)
		}
	}
}

func TestACopySaysThatItsConnectorFiltersOrMergesRows(t *testing.T) {
	marks := map[string]copymark.Mark{"can drop events": {Filters: true}, "share a key": {Merges: true}}
	for want, mark := range marks {
		c := newCapture(t, 1)
		c.mark.Epoch, c.mark.Phase = now(), copymark.Steady
		c.mark.Filters, c.mark.Merges = mark.Filters, mark.Merges
		c.event("c", 1, `"v":1`)
		c.sync()
		c.expectWarnings(want)
		c.mark.Filters, c.mark.Merges = false, false
		c.begin(copymark.Ended)
		c.event("r", 1, `"v":1`)
		c.sync()
		c.expectWarnings()
	}
}
