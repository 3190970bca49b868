package adopt

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t testing.TB, path string, data []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, data, 0o600))
}

func TestUsersAreReadFromATornCopyButNotFromACorruptOne(t *testing.T) {
	log, err := os.ReadFile("../../../cluster/kraft/testdata/metadata.log")
	must(t, err)
	all := batchesOf(log)
	middle := len(slices.Concat(all[:len(all)/2]...))
	flipped := func(at int) []byte {
		out := slices.Clone(log)
		out[at] ^= 1
		return out
	}
	for name, c := range map[string]struct {
		log []byte
		ok  bool
	}{
		"intact": {log, true}, "torn body": {log[:len(log)-3], true}, "torn header": {append(log, 0, 0, 0), true},
		"corrupt body": {flipped(middle + 65), false}, "corrupt length": {flipped(middle + 9), false}, "empty": {},
	} {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "meta.properties"), []byte("version=1\nnode.id=1\ncluster.id=c\n"))
		write(t, filepath.Join(dir, metadataDir, segmentName(0)), c.log)
		for path, want := range map[string]string{dir: "c", filepath.Join(dir, metadataDir): ""} {
			id, users, err := ReadUsers(path)
			if (err == nil) != c.ok || c.ok && (id != want || len(users) != 3) {
				t.Errorf("%s: cluster %q, %d credentials, %v", name, id, len(users), err)
			}
			for _, u := range users {
				if !strings.HasPrefix(u.Mechanism, "SCRAM-SHA-") || u.Iterations < 4096 || len(u.StoredKey) < 32 {
					t.Errorf("%s: %+v", name, u)
				}
			}
		}
	}
}
