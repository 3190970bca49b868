package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/connect/internal/compare"
)

// Located says where the table of a topic is.
type Located struct {
	Namespace, Name string
	Metadata        string // the URL of its current metadata file; empty if it does not exist yet
}

// Locator finds the table of a topic. Its error says why the table cannot be verified.
type Locator func(ctx context.Context, topic string) (Located, error)

// verify implements connect.Plugin.Verify.
func verify(ctx context.Context, c connect.Config, v connect.Verification) error {
	c = tableSettings.Filled(c)
	lake, err := NewLake(LakeConfig{Settings: c, Store: accessOf(c)})
	if err != nil {
		return err
	}
	defer lake.Close()
	return lake.Verify(ctx, v, func(_ context.Context, topic string) (Located, error) {
		return Located{Namespace: lake.namespace, Name: lake.tableNameOf(c, topic)}, nil
	})
}

// VerifyFiles is Lake.Verify without a catalog. It reads with the credentials of the process's environment.
func VerifyFiles(ctx context.Context, v connect.Verification, locate Locator) error {
	lake := &Lake{files: catalog.NewFiles(accessOf(connect.Config{}))}
	defer lake.Close()
	return lake.Verify(ctx, v, locate)
}

// Verify compares the tables of a database with their copies in the lake. It only reads.
func (l *Lake) Verify(ctx context.Context, v connect.Verification, locate Locator) error {
	sources := map[string]int{}
	for _, t := range v.Tables {
		if t.Rows == nil {
			return errors.New("only the tables of postgres-cdc and mysql-cdc can be compared with Iceberg tables")
		}
		sources[t.Topic]++
	}
	for _, t := range v.Tables {
		c := &verifier{Verification: v, lake: l, locate: locate, source: t}
		c.report = connect.TableReport{Table: strings.TrimPrefix(t.Schema+"."+t.Name, "."), Target: t.Topic}
		c.report.Error = t.Partial
		if sources[t.Topic] > 1 {
			c.report.Error = "several tables are written to this one"
		}
		if c.report.Error == "" {
			if err := c.run(ctx); err != nil {
				c.report.Error = err.Error()
			}
		}
		c.report.Done = true
		v.Report(c.report)
	}
	return ctx.Err()
}

// verifier compares one table.
type verifier struct {
	connect.Verification
	lake   *Lake
	locate Locator
	source connect.CapturedTable
	report connect.TableReport

	table *table.Table     // as it was last loaded; nil if it does not exist
	form  *connect.RowForm // of the source at its first scan
}

var errHasRows = errors.New("the source table has rows, and the Iceberg table does not exist")

func (v *verifier) run(ctx context.Context) error {
	if err := v.load(ctx); err != nil {
		return err
	}
	if v.table == nil { // the writer creates it for the first row
		nothing := func(connect.RowForm) error { return nil }
		err := v.source.Rows(ctx, nothing, func(connect.Record) error { return errHasRows })
		if !errors.Is(err, errHasRows) {
			return err
		}
		if err := v.catchUp(ctx); err != nil {
			return err
		} else if v.table == nil {
			return errHasRows
		}
	}
	c := compare.Comparison{
		Limit: v.Limit, CatchUp: v.catchUp, Report: &v.report, Progress: func() { v.Report(v.report) },
	}
	err := c.RunScans(ctx, v.scanSource, v.scanTable)
	if v.table != nil && v.table.Checkpoint.Copy.Incomplete() {
		return errors.New("the Iceberg table is incomplete: " + reasonsOf(v.table.Checkpoint.Copy))
	}
	return err
}

// load opens the latest version of the table. It refuses one that is not of a topic that the caller may read.
func (v *verifier) load(ctx context.Context) error {
	topicID, err := v.Readable(ctx, v.source.Topic)
	if err != nil {
		return err
	}
	at, err := v.locate(ctx, v.source.Topic)
	if err != nil {
		return err
	}
	c := table.Config{Files: v.lake.files, Name: catalog.Name{Namespace: at.Namespace, Table: at.Name}}
	c.Catalog, v.report.Target = readOnly{v.lake.catalog, v.lake, at.Metadata}, c.Name.String()
	t, err := table.Open(ctx, c, func(m *format.Metadata) error {
		switch {
		case topicID == "" || m.Properties[topicIDKey] != topicID:
			return errors.New("the Iceberg table belongs to another topic, or to an earlier one of this name")
		case m.Properties[rules.RebuildKey] != "":
			return errors.New("the Iceberg table is being rebuilt")
		case m.Properties[modeKey] != upsertMode:
			return errors.New("the Iceberg table is in append mode, and so has a row for each event: for a copy, " +
				"rebuild it with iceberg.mode=upsert")
		}
		return nil
	})
	v.table = nil
	if err == nil {
		v.table = t
	} else if !errors.Is(err, catalog.ErrNoTable) {
		return err
	}
	return nil
}

// readOnly loads a table without the repairs that a writer makes in the built-in layout.
type readOnly struct {
	catalog.Catalog // nil if there is only file

	lake *Lake
	file string
}

// Load implements catalog.Catalog.
func (c readOnly) Load(ctx context.Context, name catalog.Name) (v catalog.Version, err error) {
	var content []byte
	switch {
	case c.lake.external:
		return c.Catalog.Load(ctx, name)
	case c.Catalog != nil:
		v.File, content, err = c.Read(ctx, name)
	case c.file == "":
		err = catalog.ErrNoTable
	default:
		if content, err = c.lake.files.Read(ctx, c.file); err != nil {
			err = fmt.Errorf("%w; only a worker inside a broker (connect.enable) has the brokers' store settings", err)
		}
	}
	if err == nil {
		v.Metadata, err = format.ParseMetadata(content)
	}
	return v, err
}

func (v *verifier) catchUp(ctx context.Context) error {
	return v.CatchUpTopic(ctx, v.source.Topic, func(ctx context.Context) (map[connect.Partition]int64, error) {
		if err := v.load(ctx); err != nil || v.table == nil {
			return nil, err
		}
		next := map[connect.Partition]int64{}
		for partition, at := range v.table.Checkpoint.Offsets {
			next[connect.Partition{Topic: v.source.Topic, Partition: partition}] = at.Next
		}
		return next, nil
	})
}

// pair notes the columns that are not compared.
func (v *verifier) pair() (*pairing, error) {
	if v.table == nil {
		return nil, errors.New("the Iceberg table has disappeared")
	}
	p, err := newPairing(v.table, *v.form)
	if err != nil {
		return nil, err
	}
	for _, name := range v.form.Columns {
		field := v.source.Field(name)
		absent := p.shape.Member(field) == nil && !slices.Contains(v.form.Omitted, field)
		if (absent || slices.Contains(p.mismatched, field)) && !slices.Contains(v.report.Uncompared, name) {
			v.report.Uncompared = append(v.report.Uncompared, name)
		}
	}
	return p, nil
}

func (v *verifier) scanSource(ctx context.Context, visit func(compare.Row) error) error {
	var p *pairing
	begin := func(form connect.RowForm) (err error) {
		v.form = cmp.Or(v.form, &form)
		if !reflect.DeepEqual(*v.form, form) {
			return errors.New("the columns of the source table have changed during the comparison")
		}
		p, err = v.pair()
		return err
	}
	return v.source.Rows(ctx, begin, func(event connect.Record) error {
		row, err := p.ofEvent(event)
		if err != nil {
			return err
		}
		return visit(row)
	})
}

// scanTable follows a scan of the source.
func (v *verifier) scanTable(ctx context.Context, visit func(compare.Row) error) error {
	if err := v.load(ctx); err != nil {
		return err
	}
	p, err := v.pair()
	if err != nil {
		return err
	}
	return v.table.EachRow(ctx, p.layout, func(row *connect.Struct) error {
		if p.isDeleted(row) {
			return nil
		}
		return visit(p.ofRow(row))
	})
}
