package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func TestSizesAreShownByDirectoryTopicAndPartition(t *testing.T) {
	t.Parallel()
	eachBroker(t, sizes)
}

func sizes(t *testing.T, addr string) {
	fill(t, addr, 100, 0)
	var dirs admin.LogDirs
	if errs, code := runJSON(t, addr, "cluster logdirs t", &dirs); code != 0 || len(dirs) != 1 {
		t.Fatalf("exit %d: %s%+v", code, errs, dirs)
	}
	d := dirs[0]
	if d.Dir == "" || len(d.Topics) != 1 || d.Topics[0].Topic != "t" || len(d.Topics[0].Parts) != 2 || d.Partitions != 2 {
		t.Fatalf("%+v", d)
	}
	full, empty := d.Topics[0].Parts[0], d.Topics[0].Parts[1]
	if full.Bytes < 1000 || empty.Bytes != 0 || d.Bytes != full.Bytes || d.Topics[0].Bytes != full.Bytes {
		t.Errorf("%+v", d)
	}
	if d.Usable <= 0 || d.Total <= 0 { // the fake cluster's volume has more room than it has
		t.Errorf("%d of %d bytes of the volume are free", d.Usable, d.Total)
	}
	for by, want := range map[string]string{"directory": d.Dir, "topic": "all 2", "partition": display.Bytes(full.Bytes)} {
		if out, errs, code := execute(t, addr, "cluster logdirs t --by "+by); code != 0 || !strings.Contains(out, want) || strings.Contains(out, "TOPIC") != (by != "directory") {
			t.Errorf("--by %s: exit %d\n%s%s", by, code, out, errs)
		}
	}
	for line, want := range map[string]string{"nosuch": `no topic "nosuch"`, "--broker 77": "none of these brokers"} {
		if _, errs, code := execute(t, addr, "cluster logdirs "+line); code != shell.ExitNotFound || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d: %s", line, code, errs)
		}
	}
	var views admin.TopicDescriptions
	if errs, code := runJSON(t, addr, "topic describe t", &views); code != 0 {
		t.Fatal(errs)
	}
	if v := views[0]; v.Bytes != full.Bytes || v.Copies != full.Bytes || v.Parts[0].Bytes != full.Bytes || v.Parts[1].Bytes != 0 {
		t.Errorf("%+v, want %d bytes", v, full.Bytes)
	}
}

// What the metadata does not know is listed, and deleted only when somebody agrees to what exactly goes.
func TestStraysAreListedAndDeleted(t *testing.T) {
	t.Parallel()
	const id = "AAAAAAAAAAAAAAAAAAAABQ"
	addr := testkit.Address(t)
	dir := t.TempDir()
	begin := func() (stop func() int) {
		s, stop := startServer(t, "start", "--set", "listeners=PLAINTEXT://"+addr, "--set", "log.dirs="+dir, "--set", "http.listener=")
		s.waitFor(t, "ready")
		return stop
	}
	begin()()
	for _, partition := range []string{"-0", "-3"} {
		stray := filepath.Join(dir, id+partition)
		if err := os.Mkdir(stray, 0o700); err != nil {
			t.Fatal(err)
		}
		clitest.Write(t, stray, "partition.metadata", []byte("version: 0\ntopic_id: "+id+"\ntopic_name: \"orders\"\n"))
		clitest.Write(t, stray, "00000000000000000000.log", make([]byte, 1<<20))
	}
	begin()
	var dirs admin.LogDirs
	testkit.Until(t, "the stray logs are found", func() bool {
		if errs, code := runJSON(t, addr, "cluster logdirs", &dirs); code != 0 {
			t.Fatalf("exit %d: %s", code, errs)
		}
		return len(dirs) > 0 && len(dirs[0].Strays) > 0
	})
	if s := dirs[0].Strays[0]; s.ID != id || s.Topic != "orders" || !slices.Equal(s.Parts, []int32{0, 3}) || s.Bytes < 2<<20 || s.Dir != dir || dirs[0].Partitions != 0 {
		t.Errorf("%+v", dirs)
	}
	left := func() int {
		found, _ := filepath.Glob(filepath.Join(dir, id+"*"))
		return len(found)
	}
	for _, step := range []struct {
		line string
		exit int
		says []string
		left int
	}{
		{"cluster logdirs", 0, []string{"orders", id, "0 3", "2.0 MiB", "delete-strays"}, 2},
		{"cluster delete-strays --dry-run", 0, []string{id, "would be deleted"}, 2},
		{"cluster delete-strays --dry-run -o jsonl", 0, []string{id, `"done":"would be deleted"`}, 2},
		{"cluster delete-strays", shell.ExitUsage, []string{"2 partitions of topic orders (id " + id + ", 2.0 MiB) in " + dir + " of broker", "--yes"}, 2},
		{"cluster delete-strays AAAAAAAAAAAAAAAAAAAABg --yes", shell.ExitNotFound, []string{"AAAAAAAAAAAAAAAAAAAABg"}, 2},
		{"cluster delete-strays " + id + " --yes", 0, []string{id, "deleted"}, 0},
		{"cluster delete-strays --yes", 0, nil, 0},
	} {
		out, errs, code := execute(t, addr, step.line)
		for _, want := range step.says {
			if !strings.Contains(out+errs, want) {
				t.Errorf("%s does not say %q", step.line, want)
			}
		}
		if code != step.exit || left() != step.left {
			t.Errorf("%s: exit %d, %d directories are left\n%s%s", step.line, code, left(), out, errs)
		}
	}
}
