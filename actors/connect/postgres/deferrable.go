package postgres

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// arrivalsMax bounds the rows of tables with a deferrable key that one transaction may insert or move.
const arrivalsMax = 2_000_000

// arrivals are the rows that got their key in the current transaction, by that key. With a deferrable key, two rows
// can share one for a while, as during SET id = id + 1. Consumers would then delete or overwrite the wrong row.
type arrivals map[digest]arrival

type (
	digest  [12]byte
	arrival struct {
		row   digest
		moved bool
	}
)

// checkDeferred takes a change of a table with a deferrable key. A copy can be repaired, so the task then continues.
func (s *source) checkDeferred(t *table, c *debezium.Change) error {
	name := tableName{t.schema, t.name}.forRefresh()
	err := s.stream.arrivals.check(t, c)
	if err == nil || !s.copies.HasCopy(name) {
		return err
	}
	s.copies.Diverged(name)
	return s.run.Unlogged(t.id(), "rows may have shared a value of its deferrable key within a transaction")
}

// check returns an error for a change that may concern another row than the one that consumers have for its key.
func (a arrivals) check(t *table, c *debezium.Change) error {
	oldKey, oldRow := t.digests(c.Before, nil)
	newKey, newRow := t.digests(c.After, c.Before)
	last, arrived := a[oldKey]
	if c.Before != nil && (len(a) >= arrivalsMax || arrived && (last.row != oldRow || last.moved && oldKey != newKey)) {
		return fmt.Errorf("rows of %s may have shared a value of its deferrable key within a transaction, "+
			"which events cannot express: empty the targets and reset the connector's offsets", t.id())
	}
	delete(a, oldKey)
	if c.Op != debezium.OpDelete && (arrived || oldKey != newKey) && len(a) < arrivalsMax {
		a[newKey] = arrival{newRow, last.moved || c.Before != nil && oldKey != newKey}
	}
	return nil
}

// digests returns those of the key and of the whole row. older has the values that an update did not touch.
func (t *table) digests(cells, older []debezium.Cell) (key, row digest) {
	keys, rows := sha256.New(), sha256.New()
	keys.Write([]byte(t.id()))
	for i, c := range cells[:min(len(cells), len(t.columns))] {
		if c.Kind == debezium.IsUnchanged && i < len(older) {
			c = older[i]
		}
		text := append([]byte(c.Text), 0, byte(c.Kind))
		rows.Write(text)
		if slices.Contains(t.key, t.columns[i].name) {
			keys.Write(text)
		}
	}
	return digest(keys.Sum(nil)), digest(rows.Sum(nil))
}
