package adopt

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
)

var testPartition = protocol.TopicPartition{Topic: protocol.TopicID{9}}

func batchAt(t *testing.T, offset int, epoch int32, key, value []byte) []byte {
	builder := record.NewBuilder(record.Options{})
	builder.Append(1, key, value, nil)
	b, err := builder.Build()
	must(t, err)
	b.SetBaseOffset(int64(offset))
	b.SetLeaderEpoch(epoch)
	return b
}

func registration(id, offset byte) []byte {
	return slices.Concat([]byte{1, 0, 0, 0, 0, 0, id}, make([]byte, 16+7), []byte{offset, 1, 1, 2, 'a' + id, 0, 0})
}

// testMetadata registers brokers 0 to 2 and creates t-0 on all. Its last record takes broker 0 out of the ISR.
func testMetadata() [][]byte {
	id, all := testPartition.Topic[:], []byte{4, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2}
	return [][]byte{
		registration(0, 0), registration(1, 1), registration(2, 2),
		slices.Concat([]byte{1, 2, 0, 2, 't'}, id, []byte{0}),
		slices.Concat([]byte{1, 3, 0, 0, 0, 0, 0}, id, all, all, []byte{1, 1}, make([]byte, 13)),
		slices.Concat([]byte{1, 5, 0, 0, 0, 0, 0}, id, []byte{2, 0, 9, 3}, all[5:], []byte{1, 4, 0, 0, 0, 1}),
	}
}

func writeMetadata(t *testing.T, n Config, records [][]byte) {
	var log []byte
	for i, value := range records {
		log = append(log, batchAt(t, i, 1, nil, value)...)
	}
	write(t, filepath.Join(n.From[0], metadataDir, segmentName(0)), log)
}

// stoppedCluster writes the directories of three brokers, with two records in a segment and a high watermark of 3.
// Broker 0 stopped first and has diverged, and broker 2 lags.
func stoppedCluster(t *testing.T) (nodes []Config) {
	for id, epochs := range [][]int32{{0, 0, 0, 0, 0, 0, 0}, {0, 0, 0, 1, 1}, {0, 0, 0, 1}} {
		dir := filepath.Join(t.TempDir(), "kafka")
		n := Config{From: []string{dir}, To: []string{dir + "-troupe"}, Logger: slog.New(slog.DiscardHandler)}
		files := map[string]string{
			"meta.properties": fmt.Sprintf("version=1\ncluster.id=c\nnode.id=%d\n", id), ".kafka_cleanshutdown": "",
			storage.HighWatermarksName: "0\n1\nt 0 3\n", "t-0/leader-epoch-checkpoint": "0\n2\n0 0\n1 3\n",
		}
		writeMetadata(t, n, testMetadata()[:min(5+id, 6)])
		if id == 0 {
			files["t-0/leader-epoch-checkpoint"] = "0\n1\n0 0\n"
		}
		for offset, epoch := range epochs {
			files["t-0/"+segmentName(int64(offset&^1))] += string(batchAt(t, offset, epoch, nil, nil))
		}
		for name, text := range files {
			write(t, filepath.Join(dir, name), []byte(text))
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func contents(t *testing.T, pattern ...string) (all []byte) {
	paths, err := filepath.Glob(filepath.Join(pattern...))
	must(t, err)
	for _, path := range paths {
		b, err := os.ReadFile(path)
		must(t, err)
		all = append(all, b...)
	}
	return all
}

func writeReports(t *testing.T, dir string, nodes ...Config) {
	c, _, err := WriteReports(osenv.New(), nodes, dir)
	must(t, errors.Join(err, c.Close()))
}

// adoptWith adopts nodes with the reports in dir, or without any.
func adoptWith(t *testing.T, dir string, nodes ...Config) (c *Cluster, err error) {
	var reports []*Report
	if dir != "" {
		if reports, err = ReadReports(dir, ""); err != nil {
			return nil, err
		}
	}
	if c, err = LookAll(osenv.New(), nodes, reports); err == nil {
		err = c.Carry(t.Context())
	}
	return c, errors.Join(err, c.Close())
}

func TestSeparateMachinesReachTheSameResult(t *testing.T) {
	nodes, reports := stoppedCluster(t), t.TempDir()
	writeReports(t, reports, nodes...)
	if info, err := os.Stat(filepath.Join(reports, "node-0.json")); err != nil || info.Mode()&0o077 != 0 {
		t.Errorf("others can read a report: %v, %v", info, err)
	}
	leader := batchesOf(contents(t, nodes[1].From[0], "t-0/*.log"))
	for i, n := range nodes {
		before := contents(t, n.From[0], "t-0/*")
		c, err := adoptWith(t, reports, n)
		must(t, err)
		broker, _ := c.Image.Node(0)
		if p := c.Placements[testPartition]; fmt.Sprint(p.ISR) != "[1]" || broker.Rack != "a" || len(c.Left) != 1 {
			t.Errorf("node %d: %+v, rack %q, left behind %v", i, p, broker.Rack, c.Left)
		}
		log := contents(t, n.To[0], storage.DirName(testPartition), "*.log")
		if !bytes.Equal(log, slices.Concat(leader[:[]int{3, 5, 4}[i]]...)) {
			t.Errorf("node %d has %d batches, or others than the leader", i, len(batchesOf(log)))
		}
		if c.Local[0].Linked != int64(2*len(leader[0])) || !bytes.Equal(before, contents(t, n.From[0], "t-0/*")) {
			t.Errorf("node %d: %d bytes are linked, or Kafka's files have changed", i, c.Local[0].Linked)
		}
		snapshot := contents(t, n.To[0], metadataDir, "*.checkpoint")
		if len(snapshot) == 0 || !bytes.Equal(snapshot, contents(t, nodes[0].To[0], metadataDir, "*.checkpoint")) {
			t.Errorf("node %d has another metadata snapshot", i)
		}
	}
	must(t, os.Rename(nodes[1].To[0]+"/meta.properties", nodes[1].To[0]+"/"+storage.AdoptionName))
	c, err := adoptWith(t, "", nodes...)
	if err != nil || !c.Local[0].Done || c.Local[1].Done || !c.Local[2].Done {
		t.Errorf("after an interruption on node 1: %v", err)
	}
}

func TestInconsistentNodesAreRefused(t *testing.T) {
	var nodes []Config
	var dir string
	report := func() string { return filepath.Join(dir, "node-2.json") }
	edit := func(old, to string) {
		write(t, report(), bytes.Replace(contents(t, report()), []byte(old), []byte(to), 1))
	}
	for want, change := range map[string]func(){
		"[2] are missing":        func() { must(t, os.Remove(report())) },
		"no report of node 0":    func() { must(t, os.Remove(dir+"/node-0.json")) },
		"node 2 is given twice":  func() { write(t, dir+"/node-2 (1).json", contents(t, report())) },
		"corrupt or was edited":  func() { edit(`"End":4`, `"End":9`) },
		"was written by troupe":  func() { edit(`"Release":"`, `"Release":"9`) },
		"cannot read the report": func() { must(t, os.Truncate(report(), 100)) },
		"Kafka has run since":    func() { writeMetadata(t, nodes[0], testMetadata()) },
		"node 2 to cluster other": func() {
			write(t, nodes[2].From[0]+"/meta.properties", []byte("version=1\ncluster.id=other\nnode.id=2\n"))
			writeReports(t, dir, nodes[2])
		},
		"broker 2 are older than its last start": func() {
			writeMetadata(t, nodes[1], append(testMetadata(), registration(2, 6)))
			writeReports(t, dir, nodes[1])
		},
		"holds an earlier adoption": func() {
			_, err := adoptWith(t, dir, nodes[0])
			must(t, err)
			writeMetadata(t, nodes[1], append(testMetadata(), registration(1, 6)))
			writeReports(t, dir, nodes[1])
		},
	} {
		nodes, dir = stoppedCluster(t), t.TempDir()
		writeReports(t, dir, nodes...)
		change()
		_, err := adoptWith(t, dir, nodes[0])
		if refused, ok := errors.AsType[*Refused](err); !ok || !strings.Contains(refused.Why, want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestUnreadableCoordinatorRecordsAreListed(t *testing.T) {
	key := func(kind byte) []byte { return append([]byte{0, kind, 0, 1, 'g'}, make([]byte, 20)...) }
	for topic, known := range map[string]byte{protocol.OffsetsTopic: 17, protocol.TransactionsTopic: 0, shareTopic: 0} {
		var out coordinatorState
		r := newCoordinatorReader(&part{topic: topic}, &out)
		for _, kind := range []byte{known, 98, 99} {
			must(t, r.batch(batchAt(t, 0, 0, key(kind), []byte{0, 77})))
		}
		must(t, r.batch(batchAt(t, 0, 0, key(99), nil)))
		r.finish()
		if len(out.Left) != 2 {
			t.Errorf("%s: %v", topic, out.Left)
		}
	}
}
