package clitest

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// WithTransactions fills topic t of the cluster: a plain record, a committed one, an aborted one, each transaction followed by its
// marker. Offsets: 0 plain, 1 committed, 2 marker, 3 aborted, 4 marker.
func WithTransactions(t *testing.T, addr string) {
	t.Helper()
	ctx := context.Background()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic("t"), kgo.TransactionalID("x"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	plain, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	if err := plain.ProduceSync(ctx, kgo.StringRecord("plain")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, end := range []struct {
		value string
		how   kgo.TransactionEndTry
	}{{"committed", kgo.TryCommit}, {"aborted", kgo.TryAbort}} {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(ctx, kgo.StringRecord(end.value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := cl.EndTransaction(ctx, end.how); err != nil {
			t.Fatal(err)
		}
	}
}

func AppFor(addr string, out io.Writer) *shell.App {
	return &shell.App{Terminal: shell.Terminal{In: strings.NewReader(""), Out: out, Err: io.Discard,
		Getenv: func(string) string { return "" }}, Brokers: []string{addr}, Timeout: testkit.Timeout}
}

// Harmless fails if a terminal would obey something in a text.
func Harmless(t *testing.T, text string) {
	if strings.ContainsFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\n' }) {
		t.Errorf("a terminal is sent %q", text)
	}
}

// AsFile replaces a file. It does not truncate and rewrite it, because ext4 would then flush it to disk.
func AsFile(t *testing.T, path string, b []byte) {
	os.Remove(path)
	Write(t, filepath.Dir(path), filepath.Base(path), b)
}

// ALog writes a segment of three batches with their index into a directory: offsets 0-1 (zstd, a producer), 2 (a commit marker), 3.
func ALog(t *testing.T) (dir string, positions []int) {
	t.Helper()
	dir = t.TempDir()
	first := record.NewBuilder(record.Options{Codec: record.Zstd, ProducerID: 7, Epoch: 1, Transactional: true})
	first.Append(1_700_000_000_000, []byte("k"), []byte("v"), []record.Header{{Key: "h", Value: []byte("x")}})
	first.Append(1_700_000_000_001, nil, []byte{0xff}, nil)
	last := record.NewBuilder(record.Options{})
	last.Append(1_700_000_000_003, []byte("k"), nil, nil)
	var log, index []byte
	offset := int64(0)
	for _, build := range []func() (record.Batch, error){
		first.Build,
		func() (record.Batch, error) { return record.EndTxnMarker(7, 1, true, 0, 1_700_000_000_002), nil },
		last.Build,
	} {
		b, err := build()
		if err != nil {
			t.Fatal(err)
		}
		b.SetBaseOffset(offset)
		b.SetLeaderEpoch(4)
		offset = b.NextOffset()
		positions = append(positions, len(log))
		index = binary.BigEndian.AppendUint32(index, uint32(b.LastOffset()))
		index = binary.BigEndian.AppendUint32(index, uint32(len(log)))
		log = append(log, b...)
	}
	positions = append(positions, len(log))
	Write(t, dir, "00000000000000000000.log", log)
	Write(t, dir, "00000000000000000000.index", index[8:]) // the position of the first batch is 0, which Kafka never indexes
	Write(t, dir, "leader-epoch-checkpoint", []byte("0\n1\n4 0\n"))
	return dir, positions
}

func Write(t *testing.T, dir, name string, b []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), b, 0o644); err != nil {
		t.Fatal(err)
	}
}

// FakeCluster starts a fake broker with the topic t at an address from testkit.
func FakeCluster(t *testing.T, addr, id string, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	port := testkit.PortOf(addr)
	c, err := kfake.NewCluster(append(opts, kfake.Ports(port), kfake.NumBrokers(1), kfake.ClusterID(id), kfake.SeedTopics(2, "t"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// MetadataOf is a metadata response of a cluster whose brokers advertise these addresses.
func MetadataOf(kreq kmsg.Request, nodes ...string) *kmsg.MetadataResponse {
	resp := kreq.ResponseKind().(*kmsg.MetadataResponse)
	id := "wall"
	resp.ClusterID, resp.ControllerID = &id, 0
	for i, addr := range nodes {
		host, port, _ := net.SplitHostPort(addr)
		b := kmsg.NewMetadataResponseBroker()
		b.NodeID, b.Host = int32(i), host
		fmt.Sscan(port, &b.Port)
		resp.Brokers = append(resp.Brokers, b)
	}
	return resp
}

// RefuseOffsets has a cluster answer with an error in each row when it is asked for the offsets of some timestamps.
func RefuseOffsets(c *kfake.Cluster, which func(timestamp int64) bool) {
	c.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		req, resp := r.(*kmsg.ListOffsetsRequest), r.ResponseKind().(*kmsg.ListOffsetsResponse)
		if !slices.ContainsFunc(req.Topics[0].Partitions, func(p kmsg.ListOffsetsRequestTopicPartition) bool { return which(p.Timestamp) }) {
			return nil, nil, false
		}
		topic := kmsg.ListOffsetsResponseTopic{Topic: req.Topics[0].Topic}
		for _, p := range req.Topics[0].Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.UnknownServerError.Code, Offset: -1})
		}
		resp.Topics = append(resp.Topics, topic)
		return resp, nil, true
	})
}
