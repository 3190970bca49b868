package sql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/compare"
)

// verifier compares the tables of a source with those of this sink.
type verifier struct {
	connect.Verification
	naming
	config         connect.Config
	source, target *tables
}

// verify implements connect.Plugin.Verify. It only reads.
func verify(ctx context.Context, config connect.Config, asked connect.Verification) (err error) {
	v := verifier{Verification: asked, config: fromDebezium(config), source: &tables{}, target: &tables{}}
	v.source.known, v.target.known = map[string]*storedTable{}, map[string]*storedTable{}
	v.source.db, v.source.dialect, err = connectionWith(v.Connection, v.TLS)
	if err != nil {
		return err
	}
	defer func() { _ = v.source.db.Close() }()
	v.target.db, v.target.dialect, err = connection(v.config)
	if err != nil {
		return err
	}
	defer func() { _ = v.target.db.Close() }()
	v.naming = namingOf(v.config, v.target.dialect)
	reports, sources := make([]connect.TableReport, len(v.Tables)), map[string]int{}
	for i, t := range v.Tables {
		name, err := v.expand(t.Topic, func(field string) string { return t.Source[field] })
		if err == nil {
			name, err = v.resolve(ctx, v.target, name)
		}
		if err != nil {
			return err
		}
		reports[i] = connect.TableReport{Table: strings.TrimPrefix(t.Schema+"."+t.Name, "."), Target: name}
		sources[name]++
	}
	for i, r := range reports {
		r.Error = v.Tables[i].Partial
		if sources[r.Target] > 1 {
			r.Error = "several tables are written to this one"
		}
		if r.Error == "" {
			if err := v.table(ctx, v.Tables[i], &r); err != nil {
				r.Error = err.Error()
			}
		}
		r.Done = true
		v.Report(r)
	}
	return ctx.Err()
}

func (v *verifier) table(ctx context.Context, t connect.CapturedTable, r *connect.TableReport) error {
	catchUp := func(ctx context.Context) error { return v.CatchUp(ctx, v.written) }
	if err := cmp.Or(v.source.look(ctx, r.Table), v.target.look(ctx, r.Target)); err != nil {
		return err
	}
	if v.target.known[r.Target] == nil { // the sink creates it for the first row
		var row any
		query := "SELECT 1 FROM " + v.source.dialect.identifier(r.Table) + " LIMIT 1"
		err := eachRow(ctx, v.source.db, query, nil, []any{&row}, func() error { return nil })
		if err != nil || row == nil {
			return err
		}
		if err := cmp.Or(catchUp(ctx), v.target.look(ctx, r.Target)); err != nil {
			return err
		}
	}
	source, target, err := v.sides(t, r)
	if err != nil {
		return err
	}
	c := compare.Comparison{
		Source: source, Target: target, Limit: v.Limit, CatchUp: catchUp, Report: r, Progress: func() { v.Report(*r) },
	}
	return c.Run(ctx)
}

// sides pairs the columns of the two tables, the key first.
func (v *verifier) sides(t connect.CapturedTable, r *connect.TableReport) (source, target *side, err error) {
	from, to := v.source.known[r.Table], v.target.known[r.Target]
	if from == nil || to == nil {
		return nil, nil, errors.New("the table is missing in the source or the target")
	}
	at := slices.IndexFunc(from.keys, func(key []string) bool {
		return !slices.ContainsFunc(key, func(name string) bool {
			c := from.column(name)
			return c == nil || c.optional
		})
	})
	if at < 0 {
		return nil, nil, errors.New("the table has no primary key")
	}
	key, sums := from.keys[at], v.source.dialect == v.target.dialect
	source = &side{db: v.source.db, dialect: v.source.dialect, table: r.Table, keys: len(key), sums: sums}
	target = &side{db: v.target.db, dialect: v.target.dialect, table: r.Target, keys: len(key), sums: sums}
	names := slices.Clone(key)
	for _, c := range from.columns {
		if field := t.Field(c.name); field != "" && v.writes(t.Topic, field) && !slices.Contains(key, c.name) {
			names = append(names, c.name)
		}
	}
	for i, name := range names {
		c, copied := from.column(name), to.column(cmp.Or(t.Field(name), name))
		switch {
		case copied == nil:
			return nil, nil, fmt.Errorf("the target lacks the column %s", name)
		case v.comparable(c, copied):
			source.columns, target.columns = append(source.columns, c), append(target.columns, copied)
		case i < len(key):
			return nil, nil, fmt.Errorf("the key column %s is %s in the target, not %s", name, copied.declared,
				c.declared)
		default:
			r.Uncompared = append(r.Uncompared, name)
		}
	}
	source.originals, target.originals = source.columns, source.columns
	return source, target, nil
}

// reformatted matches the special types of PostgreSQL whose text in events is not the server's.
var reformatted = regexp.MustCompile(`^(interval.*|bit.*|time .*|tstz.*|hstore|vector|halfvec|sparsevec|geometry|` +
	`geography|point|line|lseg|box|path|polygon|circle)$`)

// comparable reports whether equal values of two columns have the same canonical text.
func (v *verifier) comparable(from, to *storedColumn) bool {
	family := func(c *storedColumn) kind {
		return cmp.Or(map[kind]kind{
			int64s: decimals, float32s: decimals, float64s: decimals, booleans: decimals, instants: timestamps,
			uuids: texts, documents: texts,
		}[c.kind], c.kind)
	}
	zone, other := cmp.Or(v.config["db.timezone"], "UTC"), cmp.Or(v.Connection["db.timezone"], "UTC")
	switch {
	case from.kind == 0 && to.kind == texts && !from.array && !to.array && v.source.dialect == postgres:
		return !reformatted.MatchString(from.base)
	case from.array || to.array || from.kind == 0:
		return from.array == to.array && v.source.dialect == v.target.dialect &&
			(from.base == to.base || from.kind == texts && to.kind == texts)
	case family(from) == timestamps && (zone != other || zone != "UTC" && from.kind != to.kind):
		return from.kind == instants && to.kind == instants
	}
	return family(from) == family(to) || family(from) == decimals && to.kind == texts
}

// written returns the offsets that the sink keeps with its rows.
func (v *verifier) written(ctx context.Context) (map[connect.Partition]int64, error) {
	next, table, d := map[connect.Partition]int64{}, v.config.Text("offsets.table"), v.target.dialect
	if table == "" {
		return next, nil
	}
	var p connect.Partition
	var offset int64
	query := "SELECT topic, topic_partition, next_offset FROM " + d.identifier(table) + " WHERE connector = " +
		d.parameter(0)
	return next, eachRow(ctx, v.target.db, query, []any{v.config["name"]}, []any{&p.Topic, &p.Partition, &offset},
		func() error { next[p] = offset; return nil })
}

// capture implements connect.Plugin.Capture for the source. Its offsets do not say how far the database is, so it
// counts as caught up after two polls, or while its offsets keep moving after ten.
func capture(ctx context.Context, config connect.Config) (connect.Capture, error) {
	c := connect.Capture{Connection: config}
	if config.Text("query") != "" {
		return c, errors.New("the source reads a query, not tables")
	}
	c.Mark = func(context.Context) (func([]connect.SourceOffset) bool, error) {
		poll := config.Millis("poll.interval.ms") + config.Millis("timestamp.delay.interval.ms") + time.Second
		began, moved, last := time.Now(), time.Now(), ""
		return func(offsets []connect.SourceOffset) bool {
			if now := fmt.Sprint(offsets); now != last {
				moved, last = time.Now(), now
			}
			return time.Since(moved) > 2*poll || time.Since(began) > 10*poll
		}, nil
	}
	names, err := list(ctx, config)
	for _, full := range names {
		dot := strings.LastIndex(full, ".")
		c.Tables = append(c.Tables, connect.CapturedTable{
			Schema: full[:max(dot, 0)], Name: full[dot+1:], Topic: config.Text("topic.prefix") + full[dot+1:],
			Field: func(column string) string { return column },
		})
	}
	return c, err
}
