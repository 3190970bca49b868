package partition

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/partition/internal/replica"
)

func FuzzSeal(f *testing.F) {
	f.Add(encodeSeal(replica.Seal{Epoch: 3, End: 70}))
	dir := f.TempDir()
	files, err := osenv.New().LookFS(dir)
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Run(f, func(t *testing.T, content []byte) {
		err := os.WriteFile(filepath.Join(dir, sealName), content, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		s, found := readSeal(files, ".")
		if !found || s != nil && !bytes.Equal(encodeSeal(*s), content) {
			t.Errorf("%q is read as %+v, found: %v", content, s, found)
		}
	})
}
