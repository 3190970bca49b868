package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// produceOfSize is a request frame of exactly size bytes.
func produceOfSize(t *testing.T, size int) (frame []byte, req kmsg.Request) {
	for n := size - 200; len(frame) < size; n++ {
		req = produceRequest(-1, "events", batch(1, strings.Repeat("v", n)))
		req.SetVersion(8)
		frame = kmsg.NewRequestFormatter().AppendRequest(nil, req, 0)
	}
	if len(frame) != size {
		t.Fatalf("no request has %d bytes", size)
	}
	return frame, req
}

// A read that fills its buffer makes the connection hold the batches for what follows. They must not wait for bytes
// that do not come, nor be lost if the connection ends.
func TestHeldBatchesReachTheirPartition(t *testing.T) {
	const firstRead = 4 << 10
	for name, c := range map[string]struct {
		after []byte
		ends  bool
	}{
		"nothing follows":           {},
		"a partial request follows": {after: []byte{0, 0, 1, 0, 0}},
		"an invalid size follows":   {after: []byte{0xff, 0xff, 0xff, 0xff}, ends: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newLiveWorld(t, quiet())
			w.topic("events", 1, func(c *protocol.LogConfig) { c.MaxMessageBytes = 1 << 20 })
			l := listen(t, w, ListenerConfig{})
			nc := dial(t, l)
			frame, req := produceOfSize(t, firstRead-len(c.after))
			if _, err := nc.Write(append(frame, c.after...)); err != nil {
				t.Fatal(err)
			}
			if c.ends {
				gone(t, nc)
			} else {
				_ = nc.SetReadDeadline(time.Now().Add(20 * time.Second))
				receive(t, nc, req)
			}
			next := exchange(t, dial(t, l), 8, produceRequest(-1, "events", batch(1))).(*kmsg.ProduceResponse)
			if p := next.Topics[0].Partitions[0]; p.ErrorCode != 0 || p.BaseOffset != 1 {
				t.Errorf("the next batch got %+v", p)
			}
		})
	}
}
