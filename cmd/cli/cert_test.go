package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/server"
)

// In a directory that others can write to they may have put files where keys are about to be.
func TestKeysGoIntoNoFileThatWasThere(t *testing.T) {
	dir, theirs := t.TempDir(), filepath.Join(t.TempDir(), "theirs")
	clitest.Write(t, filepath.Dir(theirs), "theirs", nil)
	for _, name := range []string{server.SigningFile, "billing.pem.new"} {
		if err := os.Symlink(theirs, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, line := range []string{"cert init " + dir, "cert issue billing --dir " + dir + " --out " + filepath.Join(dir, "billing.pem")} {
		if _, errs, code := execute(t, "", line); code != 0 {
			t.Fatal(errs)
		}
		if text, err := os.ReadFile(theirs); err != nil || len(text) > 0 {
			t.Errorf("%s: %d bytes in the file of another, %v", line, len(text), err)
		}
		clitest.Write(t, filepath.Dir(theirs), "theirs", nil)
	}
}
