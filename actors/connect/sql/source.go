package sql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Source reads the rows of tables, or of a query, again and again.
var Source = connect.Plugin{
	Class:   "sql-source",
	Aliases: []string{"io.confluent.connect.jdbc.JdbcSourceConnector", "io.aiven.connect.jdbc.JdbcSourceConnector"},
	Version: "1.0",
	Doc:     "Polls PostgreSQL, MySQL, MariaDB or SQLite for new and changed rows.",
	Settings: slices.Concat(connectionSettings, connect.Settings{
		{Name: "mode", Type: connect.Text, Required: true, Importance: connect.High, Group: "Mode", Valid: connect.OneOf(bulk, incrementing, timestamp, both),
			Doc: "bulk reads all rows on every poll; incrementing finds new rows by an increasing column; timestamp finds new and changed rows by a timestamp column; timestamp+incrementing uses both, and is exact."},
		{Name: "incrementing.column.name", Type: connect.Text, Empty: true, Importance: connect.Medium, Group: "Mode",
			Doc: "Strictly increasing column used to detect new rows."},
		{Name: "timestamp.column.name", Type: connect.List, Empty: true, Importance: connect.Medium, Group: "Mode",
			Doc: "Column with the last modification time. If several are listed, the first non-null one is used."},
		{Name: "timestamp.initial", Type: connect.Long, Group: "Mode", Doc: "Start after this time, in Unix milliseconds; -1 means now. Default: start at the first row."},
		{Name: "timestamp.delay.interval.ms", Type: connect.Long, Default: "0", Group: "Mode", Valid: connect.AtLeast(0),
			Doc: "Minimum age of a row before it is read. Must exceed the longest transaction: rows that appear later with an older timestamp are missed."},
		{Name: "table.whitelist", Type: connect.List, Empty: true, Group: "Database",
			Doc: "The tables that are read, as name or schema.name. Views are read only if they are named."},
		{Name: "table.blacklist", Type: connect.List, Empty: true, Group: "Database", Doc: "The tables that are not read, if table.whitelist is empty."},
		{Name: "schema.pattern", Type: connect.Text, Group: "Database", Doc: "The schema whose tables are read."},
		{Name: "query", Type: connect.Text, Empty: true, Group: "Mode",
			Doc: "Query to read instead of tables. Its rows go to the topic named by topic.prefix."},
		{Name: "query.suffix", Type: connect.Text, Empty: true, Importance: connect.Low, Group: "Mode", Doc: "Suffix for every query, such as LIMIT 1000. With mode=timestamp, all rows with the last row's timestamp are read even beyond the limit."},
		{Name: "topic.prefix", Type: connect.Text, Empty: true, Importance: connect.High, Group: "Connector",
			Doc: "Prefix added to table names to form topic names."},
		{Name: "poll.interval.ms", Type: connect.Int, Default: "5000", Importance: connect.High, Group: "Connector", Valid: connect.AtLeast(1),
			Doc: "How often each table is polled."},
		{Name: "batch.max.rows", Type: connect.Int, Default: "1000", Importance: connect.Low, Group: "Connector", Valid: connect.AtLeast(1),
			Doc: "Maximum number of rows per batch."},
		{Name: "table.poll.interval.ms", Type: connect.Long, Default: "60000", Importance: connect.Low, Group: "Connector", Valid: connect.AtLeast(1),
			Doc: "How often to look for new tables."},
		{Name: "db.timezone", Type: connect.Text, Default: "UTC", Group: "Database", Valid: validZone, Doc: "Time zone of database timestamps that are stored without one."},
		{Name: "numeric.mapping", Type: connect.Text, Default: "none", Importance: connect.Low, Group: "Database", Valid: connect.OneOf("none", "precision_only", "best_fit", "best_fit_eager_double"),
			Doc: "Whether NUMERIC is mapped to an integer or float type where it fits. none uses Decimal, which is exact."},
		{Name: "timestamp.granularity", Type: connect.Text, Default: "connect_logical", Importance: connect.Low, Group: "Database", Valid: connect.OneOf("connect_logical", "micros_long", "nanos_long"),
			Doc: "How timestamps are represented: as Connect's Timestamp (milliseconds), or as Unix micro- or nanoseconds."},
	}, selectionSettings),
	Keys:       sourceKeys,
	Review:     reviewURL,
	KeepsNulls: true,
	Capture:    capture,
	Check:      checkSource,
	Tasks:      share,
	Watch:      watch,
	Source:     func() connect.Source { return &source{} },
	// For those modes only that Check lets pass.
	ExactlyOnce: true,
}

// The values of mode.
const (
	bulk         = "bulk"
	incrementing = "incrementing"
	timestamp    = "timestamp"
	both         = "timestamp+incrementing"
)

func validZone(name string) error {
	_, err := connect.ParseZone(name)
	return err
}

func checkSource(ctx context.Context, config connect.Config) map[string][]string {
	wrong := map[string][]string{}
	mode := config.Text("mode")
	refuse := func(name, format string, args ...any) {
		wrong[name] = append(wrong[name], fmt.Sprintf(format, args...))
	}
	if (mode == incrementing || mode == both) && config["incrementing.column.name"]+config["incrementing.column.mapping"] == "" {
		refuse("incrementing.column.name", "required for mode=%s", mode)
	}
	if (mode == timestamp || mode == both) && config["timestamp.column.name"]+config["timestamp.columns.mapping"] == "" {
		refuse("timestamp.column.name", "required for mode=%s", mode)
	}
	if config.Text("query") != "" && len(config.List("table.whitelist"))+len(config.List("table.blacklist")) > 0 {
		refuse("query", "query cannot be combined with table lists: remove table.whitelist and table.blacklist")
	}
	if config.Text("query") != "" && config.Text("topic.prefix") == "" {
		refuse("topic.prefix", "required as the topic name when query is set")
	}
	if strings.EqualFold(config.Text("exactly.once.support"), "required") && (mode == bulk || mode == timestamp) {
		refuse("exactly.once.support", "mode=%s reads rows again after a failure; timestamp+incrementing and incrementing do not", mode)
	}
	return add(wrong, answers(ctx, config))
}

// tasksTables is the setting of a task that has its tables.
const tasksTables = "tables"

// share deals the tables out.
func share(ctx context.Context, config connect.Config, limit int) ([]connect.Config, error) {
	if config.Text("query") != "" {
		return []connect.Config{config}, nil
	}
	tables, err := list(ctx, config)
	if err != nil {
		return nil, err
	}
	tasks := make([]connect.Config, min(limit, len(tables)))
	for i := range tasks {
		var own []string
		for j := i; j < len(tables); j += len(tasks) {
			own = append(own, tables[j])
		}
		tasks[i] = maps.Clone(config)
		tasks[i][tasksTables] = strings.Join(own, ",")
	}
	return tasks, nil
}

// list finds the tables that the settings mean, sorted, as schema.name.
func list(ctx context.Context, config connect.Config) ([]string, error) {
	if err := cmp.Or(validPatterns(config["table.include.list"]), validPatterns(config["table.exclude.list"])); err != nil {
		return nil, err
	}
	db, d, err := connection(config)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	rows, err := db.QueryContext(ctx, d.tables)
	if err != nil {
		return nil, fmt.Errorf("listing the tables: %w", d.passing(err))
	}
	defer rows.Close()
	topics := map[string]string{}
	var found []string
	for rows.Next() {
		var schema, name string
		var view bool
		if err := rows.Scan(&schema, &name, &view); err != nil {
			return nil, err
		}
		full := strings.TrimPrefix(schema+"."+name, ".")
		if !selects(config, d, schema, name, view) {
			continue
		}
		if other := topics[name]; other != "" {
			return nil, fmt.Errorf("%s and %s would go to the same topic: choose one by schema.pattern or table.whitelist", other, full)
		}
		topics[name] = full
		found = append(found, full)
	}
	slices.Sort(found)
	return found, d.passing(rows.Err())
}

// watch looks for new tables, and for those that are gone.
func watch(ctx context.Context, config connect.Config, changed func()) error {
	if config.Text("query") != "" {
		<-ctx.Done()
		return nil
	}
	known, err := list(ctx, config)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(config.Millis("table.poll.interval.ms")):
		}
		var now []string
		if now, err = list(ctx, config); err == nil && !slices.Equal(now, known) {
			known = now
			changed()
		}
	}
}

// source is one task.
type source struct {
	db      *sql.DB
	dialect *dialect
	readers []*reader
	every   time.Duration
	batch   int
}

// Start implements connect.Source.
func (s *source) Start(_ context.Context, task connect.SourceTask) error {
	config := task.Config
	db, d, err := connection(config)
	if err != nil {
		return err
	}
	s.db, s.dialect, s.every, s.batch = db, d, config.Millis("poll.interval.ms"), int(config.Int("batch.max.rows"))
	if config.Text("query") != "" {
		s.readers = []*reader{newReader(d, task, "")}
	}
	for _, table := range config.List(tasksTables) {
		s.readers = append(s.readers, newReader(d, task, table))
	}
	return nil
}

// Poll implements connect.Source. A table is read to its end before the next one.
func (s *source) Poll(ctx context.Context) ([]connect.Record, error) {
	if len(s.readers) == 0 {
		<-ctx.Done()
		return nil, nil
	}
	r := slices.MinFunc(s.readers, func(a, b *reader) int { return cmp.Or(cmp.Compare(open(b), open(a)), a.due.Compare(b.due)) })
	select {
	case <-ctx.Done():
		return nil, nil
	case <-time.After(time.Until(r.due)):
	}
	records, err := r.read(ctx, s.db, s.batch)
	if err != nil {
		r.close()
		if ctx.Err() != nil {
			return nil, nil
		}
		return nil, fmt.Errorf("reading %s: %w", cmp.Or(r.table, "the query"), s.dialect.passing(err))
	}
	if r.rows == nil {
		r.due = time.Now().Add(s.every)
	}
	return records, nil
}

func open(r *reader) int {
	if r.rows != nil {
		return 1
	}
	return 0
}

// Stop implements connect.Source.
func (s *source) Stop() {
	for _, r := range s.readers {
		r.close()
	}
	if s.db != nil {
		s.db.Close()
	}
}
