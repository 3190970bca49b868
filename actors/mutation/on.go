//go:build mutate

package mutation

import (
	"os"
	"slices"
	"sync/atomic"
)

// Enabled reports whether this build can mutate.
const Enabled = true

var active = named(os.Getenv("TEST_MUTATION"))

// named returns the mutation that a process starts with, so that any test can run against one.
func named(name string) *atomic.Uint32 {
	m := new(atomic.Uint32)
	for _, e := range slices.Concat(Table, Connect) {
		if e.Name == name {
			m.Store(uint32(e.Mutation))
		}
	}
	if name != "" && m.Load() == uint32(None) {
		panic("TEST_MUTATION: no mutation is called " + name)
	}
	return m
}

// Is reports whether m is switched on.
func Is(m Mutation) bool { return active.Load() == uint32(m) && m != None }

// Set switches m on, and every other off.
func Set(m Mutation) { active.Store(uint32(m)) }
