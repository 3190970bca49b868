package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/debug"
)

// The metadata log that a broker wrote is shown by record and field, a snapshot of it too, and what is no metadata is a problem.
func TestDumpShowsMetadata(t *testing.T) {
	dir := t.TempDir()
	s, stop := startServer(t, "dev", "--data", dir, "--port", testkit.PortText(t), "--http-port", testkit.PortText(t),
		"--topics", "orders:2")
	s.waitFor(t, "Stop:")
	if code := stop(); code != 0 {
		t.Fatal(code, s)
	}
	metadata := filepath.Join(dir, "__cluster_metadata-0")
	all, problems := dumpAll(t, metadata)
	if len(problems) > 0 {
		t.Error(problems)
	}
	var types []string
	var text strings.Builder
	for _, d := range all {
		for _, m := range d.Metadata {
			for _, r := range m.Records {
				types = append(types, r.Type)
				text.WriteString(r.Type + string(r.Record) + "\n")
				if !json.Valid(r.Record) {
					t.Errorf("no JSON: %s", r.Record)
				}
			}
		}
	}
	for _, want := range []string{"ClusterFounded", "FeatureLevelSet", "BrokerRegistered", "TopicCreated", "PartitionAdded"} {
		if !slices.Contains(types, want) {
			t.Errorf("no %s in\n%s", want, &text)
		}
	}
	for _, want := range []string{`"name":"orders"`, `"partition":1`, `"leader_epoch":0`, `"replicas":[1]`, `"isr":`} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %s in\n%s", want, &text)
		}
	}
	if !slices.ContainsFunc(all, func(d debug.Dumped) bool { return d.Kind == "metadata" && len(d.Metadata) == 1 }) {
		t.Error("no snapshot")
	}
	foreign, _ := clitest.ALog(t) // records of clients under the name of the metadata log
	moved := filepath.Join(t.TempDir(), "__cluster_metadata-0")
	if err := os.CopyFS(moved, os.DirFS(foreign)); err != nil {
		t.Fatal(err)
	}
	if _, problems := dumpAll(t, "--brief "+moved); !slices.ContainsFunc(problems, func(p string) bool { return strings.HasPrefix(p, "log: metadata") }) {
		t.Errorf("clients' records pass for metadata: %q", problems)
	}
}

// dumpAll runs debug log dump, and returns the files and their problems.
func dumpAll(t *testing.T, args string) (all []debug.Dumped, problems []string) {
	t.Helper()
	out, errs, _ := execute(t, "", "debug log dump -o jsonl "+args)
	for line := range strings.Lines(out) {
		var d debug.Dumped
		if err := json.Unmarshal([]byte(line), &d); err != nil {
			t.Fatal(err, errs)
		}
		all = append(all, d)
	}
	for _, d := range all {
		for _, p := range d.Problems {
			problems = append(problems, d.Kind+": "+p)
		}
	}
	return all, problems
}
