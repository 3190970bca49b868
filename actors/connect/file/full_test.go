package file

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// TestAFullDiskLeavesNoHalfLines runs itself again in a mount namespace, on a file system of 64 KiB.
func TestAFullDiskLeavesNoHalfLines(t *testing.T) {
	dir := os.Getenv("TROUPE_TEST_SMALL_DISK")
	if dir == "" {
		if out, err := exec.Command("unshare", "-rm", "true").CombinedOutput(); err != nil {
			t.Skipf("no mount namespace: %v %s", err, out)
		}
		const script = `mount -t tmpfs -o size=64k tmpfs "$0" && TROUPE_TEST_SMALL_DISK="$0" exec "$@"`
		inner := exec.Command("unshare", "-rm", "sh", "-c", script, t.TempDir(), os.Args[0], "-test.run=^"+t.Name()+"$")
		if out, err := inner.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	path, ballast := filepath.Join(dir, "out"), filepath.Join(dir, "ballast")
	defer os.Remove(path)
	appendTo(t, ballast, strings.Repeat("x", 30_000))
	s := &sink{}
	if err := s.Start(t.Context(), connect.SinkTask{Config: connect.Config{"file": path}}); err != nil {
		t.Fatal(err)
	}
	defer s.Stop()
	if err := s.Put(t.Context(), []connect.Record{text("a")}); err != nil {
		t.Fatal(err)
	}
	large := []connect.Record{text(strings.Repeat("y", 40_000))}
	if err := s.Put(t.Context(), large); !errors.Is(err, connect.ErrRetriable) {
		t.Fatalf("%v", err)
	}
	if got, _ := os.ReadFile(path); string(got) != "a\n" {
		t.Fatalf("%d bytes are left of a record that did not fit", len(got)-2)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	if err := s.Put(t.Context(), large); err != nil {
		t.Error(err)
	}
}

func TestAFullDiskIsTriedAgain(t *testing.T) {
	s := &sink{path: "/dev/full"}
	if _, err := os.Stat(s.path); err != nil {
		t.Skip(err)
	}
	defer s.Stop()
	if err := s.Put(t.Context(), []connect.Record{text("a")}); !errors.Is(err, connect.ErrRetriable) || !strings.Contains(err.Error(), "no space") {
		t.Error(err)
	}
}
