package restore_test

import (
	"flag"
	"log"
	"runtime"
	"strconv"
	"testing"
)

// TestMain runs one test per CPU. A cluster that writes ten restore points a second uses a whole CPU under the race
// detector, so further ones would only bring each other to their timeouts.
func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", strconv.Itoa(runtime.GOMAXPROCS(0))); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
