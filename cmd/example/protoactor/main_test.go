package main

import (
	"context"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) { f(b); return len(b), nil }

func TestEachWordIsCopiedOnceAcrossRuns(t *testing.T) {
	address := troupetest.Start(t).Bootstrap()[0]
	for _, c := range []struct{ word, want string }{{"tea", "TEA\n"}, {"milk", "TEA\nMILK\n"}} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		got := ""
		err := run(ctx, address, []string{c.word}, writerFunc(func(b []byte) {
			got += string(b)
			if len(got) >= len(c.want) {
				cancel()
			}
		}))
		cancel()
		if err != nil || got != c.want {
			t.Fatalf("printed %q, want %q; error %v", got, c.want, err)
		}
	}
}
