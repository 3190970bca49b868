//go:build race

package fuzztest

// raced: under the race detector a sync.Pool forgets at random, on purpose, so what is allocated says nothing.
const raced = true
