package storage

import (
	"flag"
	"testing"
)

// stride divides the seeds and crash points of the long tests.
var stride = 1

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		stride = 8
	}
	m.Run()
}
