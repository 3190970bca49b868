package releases

import (
	"archive/tar"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/troupe-broker/troupe/simulations/process"
)

var writeArchives = flag.Bool("write-archives", false, "have the releases write testdata/archives again")

const (
	contentsFile = "contents.json"
	// A node dials the addresses that it has stored. No other test listens on this one.
	archivedHost = "127.0.0.77"
)

func TestWriteArchives(t *testing.T) {
	if !*writeArchives {
		t.Skip("run by make archives")
	}
	for _, a := range archives() {
		t.Run(a.String(), func(t *testing.T) {
			t.Parallel()
			first, last := release(t, cmp.Or(a.origin, a.release)), release(t, a.release)
			d := newDeployment(t, a.nodes, a.level, first, last)
			d.host, d.archiving = archivedHost, true
			d.start(first)
			d.store()
			if last != first {
				d.end((*process.Broker).Stop)
				d.start(last)
				d.verify()
			}
			d.expectLevel(a.level)
			d.awaitStableOffset(d.openTransaction())
			d.end(endings[a.ending])
			d.expectMetadataSnapshot()
			a.pack(d)
		})
	}
}

// expectMetadataSnapshot fails unless the first node has a snapshot besides the empty one with which it began.
func (d *deployment) expectMetadataSnapshot() {
	names, err := filepath.Glob(filepath.Join(d.cluster.Dir(0), "__cluster_metadata-0", "*.checkpoint"))
	check(d.t, err)
	if !slices.ContainsFunc(names, func(name string) bool { return len(readFile(d.t, name)) > 500 }) {
		d.t.Fatalf("no metadata snapshot has content: %q", names)
	}
}

func (a archive) file() string { return filepath.Join("testdata", "archives", a.String()+".tar.zst") }

func (a archive) pack(d *deployment) {
	logs, err := filepath.Glob(filepath.Join(d.dir, "*.log")) // what the processes printed
	check(d.t, err)
	for _, name := range logs {
		check(d.t, os.Remove(name))
	}
	stored, err := json.Marshal(d.stored)
	check(d.t, err)
	check(d.t, os.WriteFile(filepath.Join(d.dir, contentsFile), stored, 0o644))

	var packed bytes.Buffer
	// The window spans the replicas of all nodes.
	options := []zstd.EOption{zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(64 << 20)}
	compressor, err := zstd.NewWriter(&packed, options...)
	check(d.t, err)
	files := tar.NewWriter(compressor)
	check(d.t, files.AddFS(os.DirFS(d.dir)))
	check(d.t, files.Close())
	check(d.t, compressor.Close())
	check(d.t, os.WriteFile(a.file(), packed.Bytes(), 0o644))
}

// unpack returns a deployment with the directories of the archive, for v to start on.
func (a archive) unpack(t *testing.T, v version) *deployment {
	d := newDeployment(t, a.nodes, a.level, v)
	decompressor, err := zstd.NewReader(strings.NewReader(readFile(t, a.file())))
	check(t, err)
	defer decompressor.Close()
	files := tar.NewReader(decompressor)
	for {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		check(t, err)
		name := filepath.Join(d.dir, header.Name)
		if header.Typeflag == tar.TypeDir {
			check(t, os.Mkdir(name, header.FileInfo().Mode()))
			continue
		}
		content := make([]byte, header.Size)
		_, err = io.ReadFull(files, content)
		check(t, err)
		check(t, os.WriteFile(name, content, header.FileInfo().Mode()))
	}
	d.stored = decode[contents](t, readFile(t, filepath.Join(d.dir, contentsFile)))
	return d
}
