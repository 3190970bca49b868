package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
	"github.com/troupe-broker/troupe/actors/connect/internal/refresh"
)

// This file connects the source to package refresh. A refresh reads its chunks as an incremental snapshot does.

func (t tableName) forRefresh() refresh.Name { return refresh.Name{Schema: t.schema, Table: t.name} }

func refreshNames(tables []tableName) (names []refresh.Name) {
	for _, t := range tables {
		names = append(names, t.forRefresh())
	}
	return names
}

// repairedBySnapshot leaves out the tables whose later changes the stream will lack.
func (s *source) repairedBySnapshot(tables []tableName) []refresh.Name {
	return refreshNames(slices.DeleteFunc(slices.Clone(tables), func(t tableName) bool {
		return slices.Contains(s.definitions.unstreamed, t)
	}))
}

// described takes the form of the next events of a table.
func (s *source) described(t *table) {
	name := tableName{t.schema, t.name}
	s.copies.Described(name.forRefresh(), t.Table)
	if s.sent == nil {
		s.sent = map[tableName][]column{}
	}
	if s.copies.HasCopy(name.forRefresh()) {
		s.sent[name] = t.columns
	}
}

// lacksSent reports, once, that the last events had a column that a table no longer has. It may have come and gone
// between two looks at the catalog.
func (s *source) lacksSent(d definition) bool {
	name := tableName{d.Schema, d.Name}
	lacks := slices.ContainsFunc(s.sent[name], func(c column) bool {
		text := fmt.Sprint(c.name, " ", c.oid, " ", c.modifier)
		return !slices.ContainsFunc(d.Columns, func(has definitionPart) bool { return has.Text == text })
	})
	if lacks {
		delete(s.sent, name)
	}
	return lacks
}

// definitionsDue reports whether to look for DDL. With copies that happens soon after each write to the WAL, but takes
// no more than a twentieth of the time.
func (s *source) definitionsDue() bool {
	const pauseMin = 250 * time.Millisecond
	d := &s.definitions
	age := time.Since(d.checked)
	written := max(s.at.commit, s.stream.idleAt) > d.checkedAt
	return age >= s.task.Config.Millis("status.update.interval.ms") ||
		s.copies.HasCopies() && written && age >= max(pauseMin, 20*d.took)
}

// hidesRows reports changes that changeSince cannot prove, but that may leave a copy with other values than the table:
// a new column that was rewritten or that replaces a dropped one, and a table that has joined the publication.
func (d definition) hidesRows(f fingerprint) bool {
	added := slices.DeleteFunc(slices.Clone(d.Columns), func(c definitionPart) bool { return c.Number <= f.lastColumn })
	now := d.fingerprint()
	published := func(p definitionPart) bool { return p.Number > f.lastOID && p.Text == "" }
	return slices.ContainsFunc(d.Others, published) ||
		len(added) > 0 && (now.files != f.files || now.lastColumn != f.lastColumn+uint32(len(added)))
}

// changedUnseen reports DDL that leaves a table defined as it was, and may hide changes from the stream while it is in
// effect: SET UNLOGGED and back, which looks like VACUUM FULL, or a partition that was detached for a while.
func (s *source) changedUnseen(d definition, old fingerprint, known bool) bool {
	if !known {
		return d.Unlogged > 0
	}
	rewritten := old.files != d.File^versions(d.Partitions, old.lastOID) && s.truncatedBy[d.OID] != d.AlteredBy
	return rewritten || old.history != 0 && old.history != d.history(old.lastOID)
}

// history is a checksum, other than 0, of the transactions that have last named the table, attached its partitions and
// altered its publication and enum labels.
func (d definition) history(lastOID uint32) uint32 {
	text := fmt.Appendln(nil, d.NamedBy, d.Unlogged)
	for _, p := range slices.Concat(d.Partitions, d.Others) {
		if p.Number <= lastOID {
			text = fmt.Appendln(text, p.AlteredBy)
		}
	}
	return max(1, crc32.ChecksumIEEE(text))
}

// unloggedParts returns a query for a table and its partitions, as far as the WAL lacks their changes.
func unloggedParts(table string) string {
	return `SELECT FROM (SELECT relid::oid FROM pg_partition_tree(` + table + `) UNION SELECT ` + table + `::oid) p
		JOIN pg_class r ON r.oid = p.relid WHERE r.relpersistence = 'u' AND r.relkind = 'r' OR r.relkind = 'f'`
}

// unpublished returns a condition: the publication exists, and lacks a table or some of its changes. table is its
// schema and name.
func unpublished(table, publication string) string {
	return `(EXISTS (SELECT FROM pg_publication WHERE pubname = ` + publication + `) AND (` + table + `) NOT IN (
		SELECT schemaname, tablename FROM pg_publication_tables JOIN pg_publication USING (pubname)
		WHERE pubname = ` + publication + ` AND pubinsert AND pubupdate AND pubdelete))`
}

// followRelation takes a table that the stream describes. With publish_via_partition_root, a partition follows its
// root. One that the catalog lacks may have come and gone between two looks, and has left its rows in the copy.
func (s *source) followRelation(ctx context.Context, oid uint32, t *table) error {
	root := s.stream.root
	s.stream.root = nil
	if t != nil && s.definitions.partitioned[oid] {
		s.stream.root = t
	}
	owner := cmp.Or(root, t)
	if owner == nil || !s.copies.HasCopies() || s.definitions.has(oid) {
		return nil
	}
	if err := s.checkDefinitions(ctx); err != nil {
		return err
	}
	if !s.definitions.has(oid) {
		s.copies.Changed(tableName{owner.schema, owner.name}.forRefresh())
	} else if s.definitions.partitioned[oid] {
		s.stream.root = t
	}
	return nil
}

// followDefinitions tells the copies what DDL has done since the fingerprints in was.
func (s *source) followDefinitions(ctx context.Context, was definitions, all []definition) error {
	var names []refresh.Name
	kept := 0
	for _, d := range all {
		names = append(names, refresh.Name{Schema: d.Schema, Table: d.Name})
		if _, ok := was.of[d.OID]; ok {
			kept++
		}
	}
	s.copies.Capture(ctx, names)
	for i, d := range all {
		lacks := s.lacksSent(d)
		switch old, ok := was.of[d.OID]; {
		case !ok && kept < len(was.of), ok && d.changeSince(old) != "": // it may have replaced a table that is gone
			s.copies.Changed(names[i])
		case lacks, s.changedUnseen(d, old, ok):
			s.copies.Suspect(names[i])
		case ok && d.hidesRows(old):
			s.copies.Doubt(names[i])
		case ok && d.fingerprint().lastColumn > old.lastColumn:
			s.copies.Extended(names[i])
		}
	}
	for _, name := range s.copies.Undescribed() {
		r, err := s.describePublished(ctx, tableName{name.Schema, name.Table})
		if err == nil && len(r.columns) > 0 {
			_, err = s.shape(ctx, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readRefresh reads the next chunk of a refresh, unless rows are waiting.
func (s *source) readRefresh(ctx context.Context) error {
	s.copies.Look(ctx)
	if s.piece != nil {
		return nil
	}
	job := s.copies.Next()
	if job == nil {
		return nil
	}
	p, err := s.refreshPiece(ctx, job)
	if errors.Is(err, errTooEarly) {
		return nil
	} else if err != nil {
		return fmt.Errorf("reading a chunk of %s: %w", job.Name, explain(err))
	}
	p.until, err = endOfLog(ctx, s.db)
	s.piece = p
	return explain(err)
}

func (s *source) refreshPiece(ctx context.Context, job *refresh.Job) (*piece, error) {
	p := &piece{job: job, at: map[string]int{}, read: time.Now()}
	r, err := s.describePublished(ctx, tableName{job.Schema, job.Table})
	p.table = &table{relation: r}
	if err != nil || len(r.columns) == 0 {
		return p, err
	}
	p.table, err = s.shape(ctx, r)
	if err != nil {
		return nil, err
	}
	p.order, p.key, p.chunk.Shape = r.key, r.key, p.table.Table
	p.chunk.Excluded = !s.wanted.has(job.Schema, job.Table)
	if p.chunk.Excluded {
		return p, nil
	}
	// A query without rows does not say what it has seen.
	publication := s.task.Config.Text("publication.name")
	var visible string
	var hidden, unlogged, withheld bool
	err = s.db.QueryRow(ctx, `SELECT txid_current_snapshot()::text,
		coalesce(row_security_active(to_regclass($1)), false), EXISTS (`+unloggedParts("to_regclass($1)")+`),
		$5 AND `+unpublished("$2::name, $3::name", "$4"), r.quoted(), r.schema, r.name, publication, job.After == nil,
	).Scan(&visible, &hidden, &unlogged, &withheld)
	if err == nil {
		_, err = s.upToDate(visible)
	}
	if err != nil {
		return nil, err
	}
	limit := s.pieceLimit()
	query := selectPiece(&r, "", job.After != nil, limit)
	switch {
	case hidden:
		p.chunk.Unreadable = errors.New("row-level security hides rows: give database.user BYPASSRLS")
		return p, nil
	case job.Probe:
		query = selectAll(&r, ", txid_current_snapshot()::text") + " LIMIT 1"
	case unlogged:
		p.chunk.Unreadable = errors.New("it or a partition is unlogged or foreign, so the WAL lacks its changes")
		return p, nil
	case withheld:
		p.chunk.Unreadable = fmt.Errorf("the publication %s lacks it or some of its operations; connectors with "+
			"publication.autocreate.mode=filtered each need their own publication.name", publication)
		return p, nil
	case len(r.key) == 0:
		p.chunk.Unreadable = refresh.ErrNoKey
		return p, nil
	}
	last, err := s.fillUnchanged(ctx, p, query, job.After)
	if senseless(err) {
		p.rows, p.chunk.Unreadable = nil, err
		return p, nil
	}
	s.pieceRows = 0
	if len(p.rows) == limit || p.full() {
		p.chunk.Last, s.pieceRows = last, 2*len(p.rows)
	}
	return p, err
}

// fillUnchanged is fill, unless DDL has changed the table since it was described. The rows would then be read by the
// wrong types, and the next attempt starts over.
func (s *source) fillUnchanged(ctx context.Context, p *piece, query string, after []string) ([]string, error) {
	last, err := s.fill(ctx, p, query, after)
	if s.db.IsClosed() {
		return nil, err
	}
	was := p.table.relation
	now, failed := s.describePublished(ctx, tableName{was.schema, was.name})
	if failed != nil {
		return nil, failed
	}
	if !slices.Equal(now.columns, was.columns) || errors.Is(err, debezium.ErrOutdated) {
		return nil, errTooEarly
	}
	return last, err
}

// completeFrom gives an update the large values that it has left unchanged, from the waiting row that it outdates. The
// copy would otherwise take them from its own row, which the refresh is there to replace.
func (p *piece) completeFrom(row int, t *table, c *change) {
	if row >= len(p.cells) || p.rows[row].Topic == "" {
		return
	}
	for i := range min(len(c.After), len(t.columns)) {
		at := p.table.column(t.columns[i].name)
		if c.After[i].Kind == debezium.IsUnchanged && at >= 0 && p.table.columns[at].oid == t.columns[i].oid {
			c.After[i] = p.cells[row][at]
		}
	}
}
