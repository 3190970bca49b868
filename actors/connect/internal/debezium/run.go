package debezium

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Version is that of Debezium whose events these are.
const Version = "3.7.1.Final"

// BatchBytes is about how much an answer of Poll may take, unless it is one row.
const BatchBytes = 8 << 20

// Log is where a connector is in the log of its database.
type Log struct {
	Connector string // what events call this kind: postgresql
	// Place sets the connector's own fields in the source of an event; as is what that says of a snapshot.
	Place func(source []any, as string)
	// Transaction names the one that is being read.
	Transaction func() string
	// Source returns what all events of a table have in common in their source. Only DeleteOfKey needs it.
	Source func(schema, table string) *connect.Struct
}

// Run makes the events of one run of a task, by its settings.
type Run struct {
	Partition connect.Position // of its offsets
	Skipped   map[string]bool  // kinds of events
	Metadata  bool             // provide.transaction.metadata
	Count     Count            // of the transaction that is being read
	// Diverged, unless nil, is told of a topic whose events have lost a delete. An empty one stands for all.
	Diverged func(topic string)
	// CopyOf, unless nil, returns the Iceberg copy of a topic, or nil.
	CopyOf func(topic string) *connect.Copy

	task                  connect.SourceTask
	log                   Log
	prefix                string // topic.prefix
	columns               columnRules
	fieldName, schemaName func(string) string
	tombstones            bool
	headers               []connect.Header // of all records of rows
	heartbeat             time.Time        // when the next is due

	warned        map[[2]string]bool // by table and column
	tablesByTopic map[string][2]string
	lossy         []int // the fields that the last row lacks or has inexactly

	looked       time.Time // at the clock
	now, changed times     // when events are made, and when it happened what they tell
}

// NewRun fails for settings about columns that cannot be read.
func NewRun(task connect.SourceTask, log Log) (r *Run, err error) {
	config := task.Config
	r = &Run{
		Partition: connect.Position{"server": config.Text("topic.prefix")}, Skipped: map[string]bool{}, Metadata: config.Bool("provide.transaction.metadata"),
		task: task, log: log, prefix: config.Text("topic.prefix"), tombstones: config.Bool("tombstones.on.delete"), heartbeat: time.Now().Add(config.Millis("heartbeat.interval.ms")),
		fieldName: adjust(config.Text("field.name.adjustment.mode"), false), schemaName: adjust(config.Text("schema.name.adjustment.mode"), true),
	}
	r.warned, r.tablesByTopic = map[[2]string]bool{}, map[string][2]string{}
	if config.Bool("sanitize.field.names") && config.Text("field.name.adjustment.mode") == "none" {
		r.fieldName = adjust("avro", false)
	}
	for _, op := range config.List("skipped.operations") {
		r.Skipped[op] = true
	}
	if config.Bool("extended.headers.enabled") {
		r.headers = slices.Clip(contextHeaders(task, log.Connector))
	}
	r.columns, err = newColumnRules(config)
	return r, err
}

// contextHeaders say who wrote a record. Source: ConnectHeaders of Debezium.
func contextHeaders(task connect.SourceTask, connectorName string) (headers []connect.Header) {
	for _, h := range [][2]string{
		{"connectorLogicalName", task.Config.Text("topic.prefix")}, {"taskId", strconv.Itoa(task.ID)},
		{"connectorName", connectorName}, {"runId", uuid.NewV7().String()},
	} {
		headers = append(headers, connect.Header{Key: "__debezium.context." + h[0], Value: connect.Data{Schema: connect.StringSchema, Value: h[1]}})
	}
	return headers
}

// adjust makes names that Avro takes, if wanted. Dots are for names of schemas alone.
func adjust(mode string, dots bool) func(string) string {
	if mode == "none" || mode == "" {
		return func(name string) string { return name }
	}
	return func(name string) string {
		b := []byte{}
		for i, r := range name {
			letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r == '_'
			digit := r >= '0' && r <= '9'
			switch {
			case letter, digit && i > 0, dots && r == '.':
				b = append(b, byte(r))
			case digit:
				b = append(b, '_', byte(r))
			case mode == "avro_unicode":
				b = fmt.Appendf(b, "_u%04x", r)
			default:
				b = append(b, '_')
			}
		}
		return string(b)
	}
}

var topicCharacters = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// Topic is the name of one, behind topic.prefix.
func (r *Run) Topic(parts ...string) string {
	return topicCharacters.ReplaceAllString(strings.Join(append([]string{r.prefix}, parts...), "."), "_")
}

// failed is for event.converting.failure.handling.mode.
func (r *Run) failed(t *Table, f *field, err error) error {
	if errors.Is(err, ErrOutdated) {
		return err
	}
	if f.required || r.task.Config.Text(convertingMode) == "fail" { // a zero would pass for a value
		return fmt.Errorf("the column %s of %s: %w", f.name, t.ID, err)
	}
	r.altered(t, f.name, "value replaced with null: "+err.Error())
	return nil
}

// Source has what is the same in all events from a database; the connector sets those of its own fields that are.
func (r *Run) Source(schema *connect.Schema, database string) *connect.Struct {
	s := connect.NewStruct(schema)
	s.Values[sourceVersion], s.Values[sourceConnector], s.Values[sourceName], s.Values[sourceDatabase] = Version, r.log.Connector, r.prefix, database
	return s
}

// Origin is the source of one event, made of what Source has.
func (r *Run) Origin(constants *connect.Struct, as string) *connect.Struct {
	v := slices.Clone(constants.Values)
	at := r.changed
	if as == FromSignal || at[0] == nil { // no change may have been read yet
		at = r.clock()
	}
	v[sourceMillis], v[sourceMicros], v[sourceNanos], v[sourceSnapshot] = at[0], at[1], at[2], as
	r.log.Place(v, as)
	return &connect.Struct{Schema: constants.Schema, Values: v}
}

// At says when it happened in the database what the next events tell.
func (r *Run) At(t time.Time) { r.changed = newTimes(t) }

// Happened is what At has said last, in milliseconds since 1970.
func (r *Run) Happened() int64 {
	millis, _ := r.changed[0].(int64)
	return millis
}

// times are milliseconds, microseconds and nanoseconds since 1970 as values of events, which are shared among those that have the same.
type times [3]any

func newTimes(t time.Time) times { return times{t.UnixMilli(), t.UnixMicro(), t.UnixNano()} }

// clock is the time, to a tenth of a millisecond.
func (r *Run) clock() times {
	if t := time.Now(); t.Sub(r.looked) > 100*time.Microsecond {
		r.looked, r.now = t, newTimes(t)
	}
	return r.now
}
