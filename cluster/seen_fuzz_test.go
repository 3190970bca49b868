package cluster

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func FuzzSeen(f *testing.F) {
	f.Add(encodeSeen(protocol.MetadataSeen{Position: protocol.MetadataPosition{Term: 1, ID: 2}, NextProducerID: 3}))
	dir := f.TempDir()
	files, err := osenv.New().LookFS(dir)
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, content []byte) {
		err := os.WriteFile(filepath.Join(dir, seenName), content, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		s, err := readSeen(files, slog.New(slog.DiscardHandler))
		if err != nil || s != (protocol.MetadataSeen{}) && !bytes.Equal(encodeSeen(s), content) {
			t.Errorf("%q is read as %+v, %v", content, s, err)
		}
	})
}
