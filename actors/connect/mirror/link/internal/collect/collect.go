// Package collect has the operations on lists and maps that the packages of a link share.
package collect

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// workers is how many partitions or groups are processed at once.
const workers = 8

// Parallel maps inputs to results, a few at a time.
func Parallel[I, O any](inputs []I, f func(I) O) []O {
	out, slots := make([]O, len(inputs)), make(chan struct{}, workers)
	var wg sync.WaitGroup
	for i, input := range inputs {
		slots <- struct{}{}
		wg.Go(func() {
			out[i] = f(input)
			<-slots
		})
	}
	wg.Wait()
	return out
}

func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// Union returns the distinct elements of the lists, sorted.
func Union[K cmp.Ordered](lists ...[]K) []K {
	out := slices.Concat(lists...)
	slices.Sort(out)
	return slices.Compact(out)
}
