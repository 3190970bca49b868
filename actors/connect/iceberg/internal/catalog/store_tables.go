package catalog

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// tablesMax bounds the result of Catalog.Tables.
const tablesMax = 100_000

var errTooManyTables = fmt.Errorf("the namespace has more than %d tables", tablesMax)

// Tables returns the directories of a namespace. Stores list only files, so it skips the rest of each directory.
func (s *Store) Tables(ctx context.Context, namespace string) (names []string, _ error) {
	for after := ""; len(names) < tablesMax; {
		files, err := s.Files.listPage(ctx, s.Warehouse+"/"+namespace, after, 1)
		if err != nil || len(files) == 0 {
			return slices.Compact(names), err
		}
		after = files[0]
		if name, _, ok := strings.Cut(after, "/"); ok {
			names, after = append(names, name), max(after, name+"/~")
		}
	}
	return nil, errTooManyTables
}
