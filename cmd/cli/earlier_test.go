package cli

import (
	"archive/tar"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// TestAnEarlierBuildsDataIsServedOn starts on testdata/earlier.tar.zst: the log directory of a node that an earlier build left when it was killed, with small
// flushes in the journal alone. In it are orders (1 to 30, and 31 to 40 in a transaction), which the group readers has read, and latest, which is compacted.
func TestAnEarlierBuildsDataIsServedOn(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	dir := t.TempDir()
	unpack(t, filepath.Join("testdata", "earlier.tar.zst"), dir)
	begin := func() func() int {
		s, stop := startServer(t, "start", "--set", "node.id=7", "--set", "listeners=PLAINTEXT://"+addr, "--set", "log.dirs="+dir, "--set", "http.listener=",
			"--set", "log.retention.ms=-1", "--set", "offsets.retention.minutes=2147483647")
		s.waitFor(t, "ready")
		return stop
	}
	read := func(line string) []string {
		t.Helper()
		out, errs, code := execute(t, addr, line)
		if code != 0 {
			t.Fatalf("%s: exit %d: %s", line, code, errs)
		}
		lines := strings.Fields(out)
		slices.Sort(lines)
		return lines
	}
	write := func(topic, records string) {
		t.Helper()
		if _, errs, code := (&session{addr: addr}).run(records, []string{"produce", topic, "-f", `%k:%v\n`}); code != 0 {
			t.Fatal(errs)
		}
	}
	stop := begin()
	if got := read("consume orders -e"); len(got) != 40 || len(slices.Compact(got)) != 40 {
		t.Errorf("of 40 orders there are %v", got)
	}
	if got := read("consume latest -e -f %k=%v\\n"); !slices.Contains(got, "a=3") || !slices.Contains(got, "d=1") || slices.Contains(got, "a=1") {
		t.Errorf("the newest of every key is not what there is: %v", got)
	}
	write("orders", "x:41\ny:42\n")
	write("latest", "a:4\n")
	if got := read("consume orders -e -g readers"); !slices.Equal(got, []string{"41", "42"}) {
		t.Errorf("the group goes on with %v", got)
	}
	stop()
	begin()
	if got := read("consume orders -e"); len(got) != 42 {
		t.Errorf("after another start there are %d orders", len(got))
	}
}

// unpack extracts a tar.zst into a directory.
func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	plain, err := zstd.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	for in := tar.NewReader(plain); ; {
		head, err := in.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		name := filepath.Join(dir, head.Name)
		if head.Typeflag == tar.TypeDir {
			err = os.MkdirAll(name, 0o700)
		} else {
			var data []byte
			if data, err = io.ReadAll(in); err == nil {
				err = os.WriteFile(name, data, 0o600)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
