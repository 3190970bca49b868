package osenv

import (
	"errors"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// assume replaces the result of the probe, so that a test does not depend on the machine's file system.
func assume(f env.FS, s support) { f.(*rooted).support = func() support { return s } }

func TestOnlyListedFileSystemsGetTheFastPaths(t *testing.T) {
	fast := support{local: true, direct: true, syncfs: true}
	for mounted, want := range map[string]support{
		"ext4 /dev/vda rw,discard":         fast,
		"xfs /dev/vda rw":                  fast,
		"btrfs /dev/vda rw":                {local: true},
		"zfs tank rw":                      {local: true},
		"tmpfs  rw":                        {local: true, risk: riskMemory},
		"overlay overlay rw,upperdir=/u":   {local: true, risk: riskLayer},
		"overlay overlay rw,volatile":      {local: true, risk: riskNoFlush + "volatile"},
		"btrfs /dev/vda rw,nobarrier":      {local: true, risk: riskNoFlush + "nobarrier"},
		"fuse case rw":                     {risk: riskRemote},
		"fuse.ext4 /dev/vda rw":            {risk: riskRemote},
		"virtiofs shared rw":               {risk: riskRemote},
		"nfs4 server:/export rw,vers=4.2":  {risk: riskRemote},
		"9p none rw":                       {risk: riskRemote},
		"cifs //server/a rw,nostrictsync":  {risk: riskNoFlush + "nostrictsync"},
		"ext2 /dev/vda rw":                 {risk: riskUnknown},
		"a-future-file-system /dev/vda rw": {risk: riskUnknown},
	} {
		mounts := parseMounts("1 0 8:0 / / rw - ext4 /dev/sda rw\n7 1 0:5 / /data rw shared:1 - " + mounted + "\n")
		want.kind, _, _ = strings.Cut(mounted, " ")
		if got := classify(mounts, "7", "/data/logs", "6.1.0"); got != want {
			t.Errorf("%s: got %+v, want %+v", mounted, got, want)
		}
	}
}

func TestFastPathsNeedOneKnownMountAndARecentKernel(t *testing.T) {
	mounts := parseMounts("1 0 8:0 / / rw - ext4 /dev/sda rw\n7 1 8:1 / /my\\040logs/t-0 rw - ext4 /dev/sdb rw\n")
	for _, c := range []struct {
		id, path, release string
		want              support
	}{
		{"1", "/my", "6.1.0", support{kind: "ext4", local: true, direct: true, syncfs: true}},
		{"1", "/my", "5.15.0", support{kind: "ext4", local: true, direct: true}},
		{"1", "/my logs", "6.1.0", support{kind: "ext4", risk: riskSubmount + "/my logs/t-0"}},
		{"", "", "6.1.0", support{kind: "unknown", risk: riskUnknown}},
	} {
		if got := classify(mounts, c.id, c.path, c.release); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestAnUnlistedFileSystemGetsOnlyWriteAndSync(t *testing.T) {
	proc, err := lookFS("/proc/sys") // syncfs succeeds here and does nothing, as on FUSE
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = proc.Close() }()
	if kind, risk := proc.(*rooted).FileSystem(); kind != "proc" || risk == "" {
		t.Errorf("type %q, risk %q", kind, risk)
	}
	if err, id := proc.SyncAll(), proc.(*rooted).CacheID(); !errors.Is(err, env.ErrUnsupported) || id != "" {
		t.Errorf("SyncAll: %v; cache ID %q", err, id)
	}

	f, _ := open(t)
	assume(f, support{})
	created, err := f.Create("a")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = created.Close() }()
	for _, err := range []error{created.Reserve(0, 1), created.(env.WritebackFile).Writeback(0, 1, true)} {
		if !errors.Is(err, env.ErrUnsupported) {
			t.Errorf("a hint was passed on: %v", err)
		}
	}
	journal, err := f.OpenDurable("a")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = journal.Close() }()
	if _, direct := journal.(*durable); direct {
		t.Error("O_DIRECT is used")
	}
}

func FuzzMounts(f *testing.F) {
	f.Add("1 0 8:0 / / rw - ext4 /dev/sda rw\n7 1 8:1 / /my\\040logs rw shared:1 - nfs4  rw,nobarrier\n", "7", "6.1.0")
	fuzztest.Run(f, func(t *testing.T, mountinfo, id, release string) {
		s := classify(parseMounts(mountinfo), id, "/", release)
		if _, listed := fileSystems[s.kind]; !listed && (s.syncfs || s.risk == "") {
			t.Errorf("an unknown file system is trusted: %+v", s)
		}
	})
}
