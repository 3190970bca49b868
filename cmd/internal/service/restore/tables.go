package restore

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// TablePlaces identifies the namespace of a broker's Iceberg tables in their store and in their catalog, as far as the
// settings name those. The result is hashed, because a URL may have a password.
func TablePlaces(static []protocol.ConfigEntry) (places []string) {
	setting := func(key string) string {
		value, _ := config.Find(static, key)
		return strings.TrimRight(strings.TrimSpace(value), "/")
	}
	add := func(url string, within ...string) {
		if url != "" {
			sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", url, within))
			places = append(places, fmt.Sprintf("%x", sum[:8]))
		}
	}
	namespace := cmp.Or(setting(config.IcebergNamespace), "kafka")
	add(setting(config.IcebergURL), namespace)
	add(setting(config.IcebergRESTURL), setting("iceberg.rest.warehouse"), setting("iceberg.rest.prefix"), namespace)
	return places
}

// SharesTablePlace reports whether a broker's tables are beside those of the original of a branch. r may be nil.
func SharesTablePlace(r *protocol.Restore, static []protocol.ConfigEntry) bool {
	return r != nil && slices.ContainsFunc(TablePlaces(static), func(place string) bool {
		return slices.Contains(r.TablePlaces, place)
	})
}
