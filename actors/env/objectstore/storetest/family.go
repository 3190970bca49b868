package storetest

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// Family returns connection settings, given as names and values in turn, whose keys have a prefix. The last value of
// a name counts.
func Family(prefix string, pairs ...string) *connection.Family {
	values := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		values[pair[0]] = pair[1]
	}
	return &connection.Family{
		Key: func(name string) string { return prefix + name },
		Get: func(name string) string { return values[name] },
	}
}
