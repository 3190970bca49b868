package scenarios

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // as in cmd/simulate: simulations allocate much and keep little
	m.Run()
}
