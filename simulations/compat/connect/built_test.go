package connect_test

import (
	"os"
	"sync"

	"github.com/troupe-broker/troupe/simulations/process"
)

// builtIn is the directory of the binary, which TestMain removes.
var builtIn string

// built is the binary, linked once for all tests.
var built = sync.OnceValues(func() (_ string, err error) {
	if builtIn, err = os.MkdirTemp("", "troupe-"); err != nil {
		return "", err
	}
	return process.Build(builtIn)
})
