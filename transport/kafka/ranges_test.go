package kafka

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// A fetch of many partitions has little of each, and its client need not read.
func TestManySmallRangesAreNotHeldAtOnce(t *testing.T) {
	t.Parallel()
	file := make([]byte, 100<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(file)
	var o wire.Out
	var want []byte
	for i := range 1000 {
		head, size := file[i:i+i%40], []int{100, 1000, 32 << 10, 5000, 20_000, 70_000, 9000}[i%7]
		o.Buf = append(o.Buf, head...)
		o.Range(wire.Range{File: bytes.NewReader(file), Pos: int64(i), Len: size})
		want = append(append(want, head...), file[i:i+size]...)
	}
	if len(o.Buf) > 2<<20 {
		t.Errorf("%d MiB are held", len(o.Buf)>>20)
	}
	ours, theirs := net.Pipe()
	go func() {
		defer ours.Close()
		c := &conn{nc: ours, listener: &Listener{config: ListenerConfig{SendTime: time.Minute}}}
		if err := c.writeAll(&o); err != nil {
			t.Error(err)
		}
	}()
	if got, _ := io.ReadAll(theirs); !bytes.Equal(got, want) {
		t.Errorf("%d bytes arrive, which are not the %d", len(got), len(want))
	}
}
