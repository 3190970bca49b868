package native

import (
	"maps"
	"slices"
)

// Topics returns the sorted names of the topics that the client may describe, from its cached metadata.
func (c *Client) Topics() []string { return slices.Sorted(maps.Keys(c.known.Load().names)) }
