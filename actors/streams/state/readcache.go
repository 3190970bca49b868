package state

import "bytes"

// readCacheBytes bounds a readCache. At the bound it is emptied.
const readCacheBytes = 2 << 20

// readCache remembers the results of Get in a slow Base, including that a key has no row. It is for stores that are
// read more than written, such as the table of a join.
type readCache struct {
	Base
	rows  map[string]Row
	bytes int
}

// Get implements Base.
func (c *readCache) Get(key []byte) (Row, bool) {
	if row, ok := c.rows[string(key)]; ok {
		return Row{Value: row.Value, Timestamp: row.Timestamp}, !row.deleted
	}
	row, ok := c.Base.Get(key)
	size := rowCost + len(key) + len(row.Value)
	c.bytes += size
	if c.rows == nil || c.bytes > readCacheBytes {
		c.rows, c.bytes = map[string]Row{}, size
	}
	c.rows[string(key)] = Row{Value: bytes.Clone(row.Value), Timestamp: row.Timestamp, deleted: !ok}
	return row, ok
}

// forget drops the keys that have been written to the Base.
func (c *readCache) forget(written *rows) {
	for key := range written.byKey {
		delete(c.rows, key)
	}
}
