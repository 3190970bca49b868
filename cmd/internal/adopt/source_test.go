package adopt

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
)

// TestOnlyFilesAreAdopted: what a link leads to is not of this log, and may be somebody else's.
func TestOnlyFilesAreAdopted(t *testing.T) {
	s := &source{path: t.TempDir()}
	segment, link := filepath.Join(s.path, "t-0", "00000000000000000000.log"), filepath.Join(s.path, "t-0", "00000000000000000007.log")
	err := os.Mkdir(filepath.Dir(segment), 0o700)
	if err == nil {
		err = os.WriteFile(segment, []byte("records"), 0o600)
	}
	if err == nil {
		s.fs, err = osenv.New().LookFS(s.path)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer s.fs.Close()
	if err := (&part{dir: "t-0"}).list(s); err != nil {
		t.Error(err)
	}
	if err := os.Symlink(filepath.Base(segment), link); err != nil {
		t.Fatal(err)
	}
	var refused *Refused
	if err := (&part{dir: "t-0"}).list(s); !errors.As(err, &refused) {
		t.Errorf("a link is taken: %v", err)
	}
}
