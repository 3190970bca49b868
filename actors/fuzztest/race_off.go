//go:build !race

package fuzztest

const raced = false
