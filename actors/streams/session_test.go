package streams

import (
	"testing"
	"time"
)

func TestASessionOfOneMomentIsOneRow(t *testing.T) {
	b := NewBuilder("app")
	sessions := Count(In(GroupByKey(From(b, words)), Session(time.Minute)), "sessions")
	perKey := CountTable(GroupTable(sessions, func(w Windowed[string], n int64) (string, int64) { return w.Key, n }), "per-key")
	d := onePartition(b)
	Pipe(d, words, "k", "a")
	Pipe(d, words, "k", "b")
	if n, _ := Get(d, perKey, "k"); n != 1 {
		t.Errorf("the key has %d sessions", n)
	}
}
