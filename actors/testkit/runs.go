package testkit

import "testing"

// Runs returns how many seeds or inputs a randomized test tries: all of them, or a fifth with -short.
func Runs[N ~int | ~int64 | ~uint64](all N) N {
	if testing.Short() {
		return max(all/5, 1)
	}
	return all
}
