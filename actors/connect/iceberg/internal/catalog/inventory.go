package catalog

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// inventoryMax bounds the files of an inventory. Further ones are left to the catalog.
const inventoryMax = 50_000

// inventory stands in for listings where a table's storage has none, as in S3 Tables. It has the files that this
// process has written or read, which are all that troupe replaces while it runs.
type inventory struct {
	lock     sync.Mutex
	keys     map[string]bool // below the table's location
	listable bool            // a listing has succeeded, so keys is not needed
	refused  bool            // a listing was refused
}

func (v *inventory) note(key string) {
	v.lock.Lock()
	defer v.lock.Unlock()
	if v.listable || len(v.keys) >= inventoryMax || strings.HasSuffix(key, "/") {
		return
	}
	if v.keys == nil {
		v.keys = map[string]bool{}
	}
	v.keys[strings.Clone(key)] = true
}

// isUnavailable reports whether a store does not offer an operation to this writer.
func isUnavailable(err error) bool {
	return isRefusal(err) || errors.Is(err, errors.ErrUnsupported) ||
		err != nil && cloudhttp.Details(err).Status == http.StatusMethodNotAllowed
}

// listed takes the result of listing the names that follow a prefix, and replaces a refusal with those that it knows.
func (v *inventory) listed(prefix, after string, names []string, err error) ([]string, error) {
	v.lock.Lock()
	defer v.lock.Unlock()
	if err == nil {
		v.listable, v.refused, v.keys = true, false, nil
	}
	if v.listable || !isUnavailable(err) {
		return names, err
	}
	v.refused, names = true, nil
	for key := range v.keys {
		if name, ok := strings.CutPrefix(key, prefix); ok && name > after {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// deleted takes the result of a deletion. Managed storage that refuses both it and listings removes files by itself.
func (v *inventory) deleted(prefix string, names []string, managed bool, err error) error {
	v.lock.Lock()
	defer v.lock.Unlock()
	if err != nil && (!managed || !v.refused || !isUnavailable(err)) {
		return err
	}
	for _, name := range names {
		delete(v.keys, prefix+name)
	}
	return nil
}
