package adopt

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// FuzzMetadataFiles: a snapshot and a segment of Kafka's metadata are read or refused, also where their checksums are right.
func FuzzMetadataFiles(f *testing.F) {
	log, err := os.ReadFile("../../../cluster/kraft/testdata/metadata.log")
	if err != nil {
		f.Fatal(err)
	}
	all := batchesOf(log)
	f.Add([]byte(nil), []byte(slices.Concat(all[:4]...)), uint8(0))
	f.Add([]byte(slices.Concat(all[:2]...)), []byte(slices.Concat(all[1:4]...)), uint8(all[1].NextOffset()))
	// Files are read through buffers of a fixed size.
	fuzztest.Usual.Plus(2<<20).Run(f, func(t *testing.T, snapshot, segment []byte, end uint8) {
		for _, b := range slices.Concat(batchesOf(snapshot), batchesOf(segment)) {
			if b.SealCRC(); b.Codec() != record.None {
				return // compression is fuzzed where it is done
			}
		}
		files, err := sim.NewWorld(1, nil).NewHost("kafka").Boot().Env().OpenFS("logs")
		if err == nil {
			err = errors.Join(
				files.Mkdir(metadataDir), storage.ReplaceFile(files, metadataDir, fmt.Sprintf("%020d-0000000001.checkpoint", end), snapshot),
				storage.ReplaceFile(files, metadataDir, "00000000000000000000.log", segment),
			)
		}
		if err != nil {
			t.Fatal(err)
		}
		if state, err := readMetadata(files); (state == nil) == (err == nil) {
			t.Fatalf("%v, %v", state, err)
		}
	})
}

// batchesOf are the whole batches that a file begins with.
func batchesOf(file []byte) (out []record.Batch) {
	for {
		size, err := record.Peek(file)
		if err != nil {
			return out
		}
		out, file = append(out, file[:size]), file[size:]
	}
}
