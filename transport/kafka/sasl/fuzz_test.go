package sasl

import (
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

func FuzzPlain(f *testing.F) {
	plain := Plain(map[string]protocol.Secret{"alice": protocol.Secret("secret")}, &sync.Mutex{})
	f.Add([]byte("alice\x00alice\x00secret"))
	fuzztest.Run(f, func(t *testing.T, message []byte) {
		x := plain(image.Empty(), "")
		if _, err := x.Step(message); x.Done() != (err == nil) || x.Done() && !strings.HasSuffix(string(message), "\x00alice\x00secret") {
			t.Errorf("%q gets in: %v, %v", message, x.Done(), err)
		}
	})
}
