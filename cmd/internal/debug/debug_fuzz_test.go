package debug

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// FuzzDump has a file of any kind, beside a segment that is whole. Whatever is wrong with it is a problem in the dump, and no failure.
func FuzzDump(f *testing.F) {
	const zero = "/00000000000000000000"
	names := []string{
		"t-0/00000000000000000001.log", "t-0" + zero + ".index", "t-0" + zero + ".timeindex", "t-0" + zero + ".txnindex", "t-0" + zero + ".snapshot", "positions-checkpoint", "meta.properties",
		cluster.MetadataDir + zero + ".log", cluster.MetadataDir + zero + "-0000000001.checkpoint",
	}
	b := record.NewBuilder(record.Options{})
	b.Append(1_700_000_000_000, []byte("k"), []byte{0xff}, []record.Header{{Key: "h", Value: []byte("\x1b")}})
	batch, _ := b.Build()
	segment := append(batch, record.EndTxnMarker(7, 1, true, 0, 1)...)
	for kind := range names {
		f.Add(uint8(kind), []byte(segment))
		f.Add(uint8(kind), append([]byte("\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01"), make([]byte, 46)...))
	}
	f.Add(uint8(1), make([]byte, 8))
	dir := f.TempDir()
	os.Mkdir(filepath.Join(dir, "t-0"), 0o700)
	os.Mkdir(filepath.Join(dir, cluster.MetadataDir), 0o700)
	if err := os.WriteFile(filepath.Join(dir, "t-0"+zero+".log"), segment, 0o600); err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, kind uint8, content []byte) {
		name := filepath.Join(dir, names[int(kind)%len(names)])
		for rest := content; kindOf(name) == "log"; {
			size, err := record.Peek(rest)
			if err != nil {
				break
			}
			if record.Batch(rest).Codec() != record.None {
				return // compression is fuzzed where it is done
			}
			record.Batch(rest[:size]).SealCRC()
			rest = rest[size:]
		}
		clitest.AsFile(t, name, content)
		d, err := dumpFile(name, dumpOptions{records: true})
		var shown bytes.Buffer
		if err != nil || shell.WriteTable(&shown, dumps{d}) != nil || shell.WriteJSONLines(&shown, dumps{d}) != nil {
			t.Fatalf("it is not shown: %v", err)
		}
		clitest.Harmless(t, shown.String())
	})
}

// FuzzMetadataDump has the records of a snapshot of the metadata, which are shown by reflection.
func FuzzMetadataDump(f *testing.F) {
	for _, r := range []image.Record{
		&image.BrokerRegistered{Listeners: []protocol.Listener{{Name: "n"}}}, &image.PartitionAdded{Replicas: []protocol.NodeID{1}}, &image.ConfigChanged{Name: "t", Key: "k"},
		&image.ScramCredentialSet{User: "u", StoredKey: []byte{1}}, &image.ACLAdded{}, &image.QuotaChanged{Value: 0.5}, &image.TokenSet{},
	} {
		data, _ := controller.AppendRecords(nil, []image.Record{r})
		f.Add(data)
	}
	// A record can be a few bytes, and has a dozen fields that are shown by their names.
	fuzztest.Budget{Fixed: 1 << 20, PerByte: 4 << 10}.Run(f, func(t *testing.T, data []byte) {
		records, _ := cluster.DecodeState(data)
		for _, r := range metadataRecords(records) {
			if len(r.Record) > 0 && !json.Valid(r.Record) {
				t.Errorf("%s is shown as %s", r.Type, r.Record)
			}
			clitest.Harmless(t, string(r.Record))
		}
	})
}
