package ensemble

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

func TestAPackedStoreEqualsAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	store, model := newPacked(), map[string][]byte{}
	for step := range 20_000 {
		key := strings.TrimLeft(strconv.Itoa(random.IntN(1000)), "0")
		row, found := store.Get([]byte(key))
		if want, exists := model[key]; found != exists || found != (row.Value != nil) || !bytes.Equal(row.Value, want) {
			t.Fatalf("step %d: key %q has %v, want %v", step, key, row.Value, want)
		}
		model[key] = bytes.Repeat([]byte{byte(step)}, []int{0, 1, 8, 8, 300}[random.IntN(5)])
		if random.IntN(4) == 0 {
			delete(model, key)
		}
		store.set([]byte(key), model[key])
	}
	var keys []string
	store.Scan(nil, nil, func(key []byte, _ state.Row) bool {
		keys = append(keys, string(key))
		return true
	})
	if !slices.Equal(keys, slices.Sorted(maps.Keys(model))) || store.rows != len(model) || len(store.buckets) < 64 {
		t.Fatalf("%d keys and %d rows in %d buckets, want %d", len(keys), store.rows, len(store.buckets), len(model))
	}
}
