package kafka

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestABusyPartitionRejectsNoBatch(t *testing.T) {
	t.Parallel()
	const connections = actors.MailboxMessages/pipelineRequestsMax + 1
	for name, load := range map[string]struct {
		connections, requests, bytes int
		acks                         int16
		codec                        string
	}{
		"many bytes":             {8, 12, actors.MailboxBytes / 80, 0, "producer"},
		"many messages":          {connections, pipelineRequestsMax, 1, 0, "producer"},
		"acknowledged":           {connections, pipelineRequestsMax, 1, 1, "producer"},
		"recompressed, acks=all": {connections, pipelineRequestsMax, 1, -1, "snappy"},
	} {
		w := newWorld(t)
		p := w.topic("events", 1, func(c *protocol.LogConfig) {
			c.MaxMessageBytes, c.SegmentBytes, c.CompressionType = 1<<20, 1<<30, load.codec
		})[0]
		req := produceRequest(load.acks, "events", batch(1, strings.Repeat("v", load.bytes)))
		for range load.connections {
			c := w.connect()
			for range load.requests {
				c.push(9, req)
			}
		}
		queued := w.memory.InUse()
		w.run()
		if p.log.EndOffset() != int64(load.connections*load.requests) {
			t.Errorf("%s: %d of %d batches were appended", name, p.log.EndOffset(), load.connections*load.requests)
		}
		if queued == 0 || w.memory.InUse() != 0 {
			t.Errorf("%s: the budget counted %d bytes, and still counts %d", name, queued, w.memory.InUse())
		}
	}
}

func TestARejectedBatchWithoutAcksClosesTheConnection(t *testing.T) {
	for name, reject := range map[string]func(*world, *fakePartition){
		"by the partition": func(_ *world, p *fakePartition) { p.fault.Code = protocol.KafkaStorageError },
		"by its mailbox":   func(w *world, p *fakePartition) { w.system.Stop(p.handle.PID); w.run() },
	} {
		w := newWorld(t)
		reject(w, w.topic("events", 1)[0])
		c := w.connect()
		c.send(9, produceRequest(0, "events", batch(1)))
		if c.err == nil {
			t.Errorf("%s: the client was not told", name)
		}
	}
}

func TestAHalfClosedConnectionGetsItsProduceResponses(t *testing.T) {
	w := newLiveWorld(t, quiet())
	p := w.topic("events", 1)[0]
	p.hold = true
	nc := dial(t, listen(t, w, ListenerConfig{}))
	req := produceRequest(-1, "events", batch(1))
	req.SetVersion(9)
	const requests = 3
	for i := range int32(requests) {
		if _, err := nc.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := nc.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	for p.handle.View().LogEndOffset < requests {
		time.Sleep(time.Millisecond)
	}
	time.Sleep(50 * time.Millisecond) // for the broker to read the end of the stream
	w.system.Send(p.handle.PID, flush{})
	for i := range int64(requests) {
		if got := receive(t, nc, req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; got.BaseOffset != i {
			t.Errorf("response %d: %+v", i, got)
		}
	}
	gone(t, nc)
}
