package compat

import (
	endian "encoding/binary"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

var (
	memoryRequests = flag.Int("memory.requests", 1, "pipelined requests per producer in TestMemoryLimit")
	memoryBatch    = flag.Int("memory.batch", 600_000, "bytes per batch in TestMemoryLimit")
	memoryCodec    = flag.Int("memory.codec", 0, "compression type in TestMemoryLimit, 0 to 4")
)

// TestMemoryLimit has 1,000 producers send more at once than the broker has memory.
func TestMemoryLimit(t *testing.T) {
	const limit, producers, partitions = 512 << 20, 1000, 8
	addr := testkit.Address(t)
	b, err := process.Start(process.Troupe(binary, addr, testkit.Address(t)), filepath.Join(t.TempDir(), "data"),
		map[string]string{"memory.limit.bytes": fmt.Sprint(limit)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Kill()
	client, err := kadm.NewOptClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.CreateTopic(t.Context(), partitions, 1, nil, "busy"); err != nil {
		t.Fatal(err)
	}
	var group errgroup.Group
	var acknowledged atomic.Int64
	began := time.Now()
	for partition := range int32(partitions) {
		request := largeProduce(t, partition)
		for range producers / partitions {
			group.Go(func() error { return producePipelined(addr, request, &acknowledged) })
		}
	}
	err = group.Wait()
	t.Logf("%d batches in %v, peak RSS %d MiB", acknowledged.Load(), time.Since(began), b.PeakRSS()>>20)
	if err != nil || b.PeakRSS() > limit {
		t.Fatalf("want no error and an RSS under the limit: %v\n%s", err, b.Tail())
	}
}

func largeProduce(t *testing.T, partition int32) []byte {
	r := kmsg.Record{Value: make([]byte, *memoryBatch)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(r.Value[:len(r.Value)/8])
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	records, err := record.Compress(record.Codec(*memoryCodec), 0, nil, r.AppendTo(nil))
	if err != nil {
		t.Fatal(err)
	}
	batch := (&kmsg.RecordBatch{
		Length: int32(49 + len(records)), Magic: 2, Attributes: int16(*memoryCodec), NumRecords: 1, Records: records,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}).AppendTo(nil)
	endian.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	return kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ProduceRequest{
		Version: 8, Acks: -1, TimeoutMillis: 120_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "busy", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}},
		}}, 1)
}

func producePipelined(addr string, request []byte, acknowledged *atomic.Int64) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(5 * time.Minute))
	_ = conn.(*net.TCPConn).SetWriteBuffer(128 << 10) // as the Java producer does
	for range *memoryRequests {
		if _, err := conn.Write(request); err != nil {
			return err
		}
	}
	for range *memoryRequests {
		var size uint32
		if err := endian.Read(conn, endian.BigEndian, &size); err != nil {
			return err
		}
		frame, response := make([]byte, size), kmsg.ProduceResponse{Version: 8}
		if _, err := io.ReadFull(conn, frame); err != nil {
			return err
		}
		if err := response.ReadFrom(frame[4:]); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode); err != nil {
			return err
		}
		acknowledged.Add(1)
	}
	return nil
}
