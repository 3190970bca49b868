package postgres

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/actors/connect"
)

// The WAL has no DDL, but DDL can change rows: a new column with a default, another type or key, a renamed column, a
// replaced table, a detached partition. So the connector compares the catalog with fingerprints of its tables.

// fingerprintsMax bounds the fingerprints in an offset. With more tables, DDL is noticed only while the task runs.
// Tables with an Iceberg copy have a higher bound.
const fingerprintsMax, copiedFingerprintsMax = 200, 5000

// definition is a table in the catalog.
type definition struct {
	OID          uint32
	Schema, Name string
	Key          string
	File         uint32 // relfilenode
	Columns      []definitionPart
	Partitions   []definitionPart
	Others       []definitionPart // the publication, its entry there, and the labels of its enums
	// AlteredBy and NamedBy are the transactions that have last changed its row in pg_class and its row type.
	AlteredBy, NamedBy uint32
	Unlogged           int // counts unloggedParts, and 1 if it is unpublished
}

// definitionPart is a column by its number, or an object by its OID. Filled says that it came with values or rows.
type definitionPart struct {
	Number uint32
	Text   string
	Filled bool
	// Version is the transaction that last altered a column, or the relfilenode of a partition.
	Version string
	// AlteredBy is the transaction that attached a partition, or that last changed one of definition.Others.
	AlteredBy string
}

// fingerprint is a checksum of the parts that a table had. Parts added later change it only if they are filled.
type fingerprint struct{ lastColumn, lastOID, sum, columnVersions, files, history uint32 }

// changeSince returns what may have changed rows without events, or "".
func (d definition) changeSince(f fingerprint) string {
	rewritten := f.files != d.File^versions(d.Partitions, f.lastOID)
	switch {
	// ALTER COLUMN with USING can keep the type. It still alters the column and rewrites the files.
	case f.sum != d.sum(f), rewritten && f.columnVersions != versions(d.Columns, f.lastColumn):
		return "DDL has changed its name, columns, key, partitions, enum labels or publication"
	// With publish_via_partition_root, TRUNCATE of a partition is not published. VACUUM FULL looks the same.
	case rewritten && len(d.Partitions) > 0:
		return "a partition was truncated or rewritten"
	}
	return ""
}

func versions(parts []definitionPart, last uint32) (sum uint32) {
	for _, p := range parts {
		if p.Number <= last {
			sum = crc32.Update(sum, crc32.IEEETable, []byte(p.Version+" "))
		}
	}
	return sum
}

func (d definition) sum(f fingerprint) uint32 {
	text := fmt.Appendln(nil, d.Schema, d.Name, d.Key)
	add := func(parts []definitionPart, last uint32) {
		for _, p := range parts {
			if p.Number <= last || p.Filled {
				text = fmt.Appendln(text, p.Number, p.Text)
			}
		}
	}
	add(d.Columns, f.lastColumn)
	add(d.Partitions, f.lastOID)
	add(d.Others, f.lastOID)
	return crc32.ChecksumIEEE(text)
}

func (d definition) fingerprint() (f fingerprint) {
	for _, c := range d.Columns {
		f.lastColumn = max(f.lastColumn, c.Number)
	}
	for _, p := range slices.Concat(d.Partitions, d.Others) {
		f.lastOID = max(f.lastOID, p.Number)
	}
	f.sum = d.sum(f)
	f.columnVersions, f.files = versions(d.Columns, f.lastColumn), d.File^versions(d.Partitions, f.lastOID)
	f.history = d.history(f.lastOID)
	return f
}

// definitions are the fingerprints of the captured tables.
type definitions struct {
	of    map[uint32]fingerprint // by OID
	names map[uint32]string
	// partitioned has the OIDs of the tables and of their partitions, with true for partitioned tables.
	partitioned map[uint32]bool
	unstreamed  []tableName // those with definition.Unlogged
	text        string      // as offsets have them
	checked     time.Time
	// checkedAt is how far the WAL had been read then, and took is how long the check took.
	checkedAt pglogrepl.LSN
	took      time.Duration
}

const (
	definitionsField  = "table_fingerprints"
	fingerprintFormat = "%x:%x:%x:%x:%x:%x "
	// historyFormat follows the fingerprint of a table with a copy. Earlier releases ignore it.
	historyFormat = "%x/%x "
)

// has reports whether the last look at the catalog has found a table or partition.
func (d *definitions) has(oid uint32) bool {
	_, found := d.partitioned[oid]
	return found
}

func definitionsOf(offset connect.Position) definitions {
	d := definitions{of: map[uint32]fingerprint{}}
	d.text, _ = offset[definitionsField].(string)
	for entry := range strings.FieldsSeq(d.text) {
		var oid uint32
		var f fingerprint
		_, err := fmt.Sscanf(entry+" ", fingerprintFormat,
			&oid, &f.lastColumn, &f.lastOID, &f.sum, &f.columnVersions, &f.files)
		if err == nil {
			d.of[oid] = f
		} else if _, err := fmt.Sscanf(entry+" ", historyFormat, &oid, &f.history); err == nil {
			if known, ok := d.of[oid]; ok {
				known.history = f.history
				d.of[oid] = known
			}
		}
	}
	return d
}

// A partition was attached, not created empty, if another transaction made its row type.
var definitionsQuery = `SELECT c.oid, n.nspname, c.relname,
	coalesce((SELECT indkey::text FROM pg_index WHERE indrelid = c.oid AND indisprimary), ''), c.relfilenode,
	(SELECT jsonb_agg(jsonb_build_object('Number', attnum, 'Text', concat_ws(' ', attname, atttypid, atttypmod),
		'Filled', atthasdef OR atthasmissing OR attnotnull, 'Version', xmin::text) ORDER BY attnum)
		FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped),
	(SELECT jsonb_agg(jsonb_build_object('Number', p.relid::oid::int8, 'Filled', NOT i.xmin = t.xmin,
		'Version', r.relfilenode::text, 'AlteredBy', i.xmin::text) ORDER BY p.relid)
		FROM pg_partition_tree(c.oid) p JOIN pg_inherits i ON i.inhrelid = p.relid
		JOIN pg_class r ON r.oid = p.relid JOIN pg_type t ON t.oid = r.reltype WHERE c.relkind = 'p'),
	(SELECT jsonb_agg(jsonb_build_object('Number', oid::int8, 'Text', enumlabel, 'AlteredBy', altered) ORDER BY oid)
		FROM (SELECT e.oid, enumlabel, e.xmin::text AS altered FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
			JOIN pg_enum e ON enumtypid IN (t.oid, typelem, typbasetype) WHERE attrelid = c.oid AND attnum > 0
		UNION SELECT r.oid, '', '' FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid
			WHERE prrelid = c.oid AND pubname = $3
		UNION SELECT oid, concat(pubinsert, pubupdate, pubdelete), xmin::text FROM pg_publication
			WHERE pubname = $3) o),
	c.xmin::text::int8, (SELECT xmin::text::int8 FROM pg_type WHERE oid = c.reltype),
	(SELECT count(*) FROM (` + unloggedParts("c.oid") + `) u) + ` + unpublished("n.nspname, c.relname", "$3") + `::int
	FROM unnest($1::text[], $2::text[]) w(schema, name) JOIN pg_namespace n ON n.nspname = w.schema
	JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = w.name ORDER BY c.oid`

// checkDefinitions reports the tables that DDL has changed since the last call.
func (s *source) checkDefinitions(ctx context.Context) error {
	began := time.Now()
	tables, err := s.captured(ctx)
	if err != nil {
		return err
	}
	var schemas, names []string
	for _, t := range tables {
		schemas, names = append(schemas, t.schema), append(names, t.name)
	}
	rows, _ := s.db.Query(ctx, definitionsQuery, schemas, names, s.task.Config.Text("publication.name"))
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[definition])
	if err != nil {
		return explain(err)
	}
	was, now := s.definitions, definitions{of: map[uint32]fingerprint{}, names: map[uint32]string{},
		partitioned: map[uint32]bool{}, checked: time.Now(), took: time.Since(began)}
	if s.stream != nil {
		now.checkedAt = max(s.at.commit, s.stream.idleAt)
	}
	if err := s.followDefinitions(ctx, was, all); err != nil {
		return err
	}
	for _, d := range all {
		f := d.fingerprint()
		now.of[d.OID], now.names[d.OID] = f, d.Schema+"."+d.Name
		for _, p := range d.Partitions {
			now.partitioned[p.Number] = false
		}
		now.partitioned[d.OID] = d.File == 0
		if d.Unlogged > 0 {
			now.unstreamed = append(now.unstreamed, tableName{d.Schema, d.Name})
		}
		if old, ok := was.of[d.OID]; ok && d.changeSince(old) != "" && err == nil {
			err = s.run.Unlogged(now.names[d.OID], d.changeSince(old))
		}
		copied := len(all) <= copiedFingerprintsMax && s.copies.HasCopy(tableName{d.Schema, d.Name}.forRefresh())
		if len(all) <= fingerprintsMax || copied {
			now.text += fmt.Sprintf(fingerprintFormat,
				d.OID, f.lastColumn, f.lastOID, f.sum, f.columnVersions, f.files)
		}
		if copied {
			now.text += fmt.Sprintf(historyFormat, d.OID, f.history)
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(was.of)) {
		if _, ok := now.of[oid]; !ok && err == nil {
			name := cmp.Or(was.names[oid], fmt.Sprint("the table with OID ", oid))
			err = s.run.Unlogged(name, "it was dropped, replaced, renamed or excluded")
		}
	}
	if err == nil {
		s.definitions = now
		if now.text != was.text {
			s.checkpointed = time.Time{}
		}
	}
	return err
}
