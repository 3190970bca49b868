package link

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

// eachOther passes the state of the target's other links to f, as far as the client may read it.
func (l *Link) eachOther(ctx context.Context, target *clusterapi.Metadata, f func(*Store)) error {
	for name := range target.Topics {
		alias, ok := AliasOf(name)
		if !ok || alias == l.Alias {
			continue
		}
		s, err := OpenStore(ctx, l.Target, alias, true)
		if err != nil {
			return err
		}
		f(s)
		s.Close()
	}
	return nil
}

// neededByOthers returns the names of a kind whose value on the target is also that of another link's source.
func (l *Link) neededByOthers(ctx context.Context, kind Kind, target map[string]string) (map[string]bool, error) {
	out := map[string]bool{}
	if len(target) == 0 {
		return out, nil
	}
	m, err := l.target.Metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	return out, l.eachOther(ctx, m, func(s *Store) {
		for name, has := range target {
			var needed string
			out[name] = out[name] || s.Get(neededPrefix(kind)+name, &needed) && needed == has
		}
	})
}

func neededPrefix(kind Kind) string { return keyNeeded + string(kind) + "/" }

// recordNeeds stores the source's values of a kind, which other links then leave on the target.
func (l *Link) recordNeeds(ctx context.Context, kind Kind, source map[string]string) error {
	records := map[string]any{}
	for _, name := range slices.Concat(l.store.Names(neededPrefix(kind)), collect.SortedKeys(source)) {
		records[neededPrefix(kind)+name] = nil
		if source[name] != "" {
			records[neededPrefix(kind)+name] = source[name]
		}
	}
	return l.store.commit(ctx, records)
}

const neededByAnother = "another source of the target still has it"
