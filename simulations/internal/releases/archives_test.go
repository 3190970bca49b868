package releases

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// An archive has the directories of a deployment, as a release left them.
type archive struct {
	release      string
	level, nodes int
	ending       string
	origin       string // the release that created the data, if that is another one
}

// unfinalised is a cluster that was upgraded without `troupe cluster upgrade`.
var unfinalised = archive{release: "0.5.0", level: 2, nodes: 3, ending: "stopped", origin: "0.2.0"}

func archives() []archive {
	all := []archive{unfinalised}
	for i, release := range []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0"} {
		for ending := range endings {
			a := archive{release: release, level: i + 1, nodes: 1, ending: ending}
			all = append(all, a)
			if a.level > 1 {
				a.nodes = 3
				all = append(all, a)
			}
		}
	}
	return all
}

func (a archive) String() string {
	return fmt.Sprintf("%s-level%d-%dnode-%s", a.release, a.level, a.nodes, a.ending)
}

func TestArchives(t *testing.T) {
	t.Parallel()
	for _, a := range archives() {
		t.Run(a.String(), func(t *testing.T) {
			t.Parallel()
			d := a.unpack(t, current(t))
			for range 2 {
				d.start(current(t))
				d.expectLevel(latestLevel)
				d.verify()
				d.end(endings[a.ending])
			}
		})
	}
}

func TestARollingUpgradeFromALowerLevelIsRefused(t *testing.T) {
	t.Parallel()
	const node = 2
	older := release(t, unfinalised.release)
	d := unfinalised.unpack(t, older)
	d.start(older)
	d.awaitFullISR()
	d.expectLevel(unfinalised.level)

	d.cluster.StopOne(node)
	before := readTree(t, d.cluster.Dir(node))
	if message := d.refusal(current(t), node); !strings.Contains(message, "troupe cluster upgrade") {
		t.Errorf("the refusal does not name the step to take:\n%s", message)
	}
	after := readTree(t, d.cluster.Dir(node))
	if changed := changedFiles(before, after); len(changed) > 0 {
		t.Errorf("the refused start changed %q", changed)
	}

	check(t, d.cluster.Start(node))
	d.awaitFullISR()
	d.expectLevel(unfinalised.level)
	run(t, d.cli("cluster upgrade"))
	d.cluster.StopOne(node)
	d.cluster.Replace(node, d.brokers(current(t))[node])
	check(t, d.cluster.Start(node))
	d.awaitFullISR()
	d.expectLevel(latestLevel)
	d.verify()
}

// refusal starts a stopped node with v, and returns what it prints. It must exit with an error.
func (d *deployment) refusal(v version, node int) string {
	cmd, err := d.brokers(v)[node].Command(d.cluster.Dir(node), d.settings())
	check(d.t, err)
	var printed bytes.Buffer
	cmd.Stdout, cmd.Stderr = &printed, &printed
	check(d.t, cmd.Start())
	limit := time.AfterFunc(testkit.Timeout, func() { _ = cmd.Process.Kill() })
	defer limit.Stop()
	err = cmd.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || !exit.Exited() {
		d.t.Fatalf("the node did not exit with an error (%v):\n%s", err, &printed)
	}
	return printed.String()
}

// expectLevel checks the feature level in the first response of each broker.
func (d *deployment) expectLevel(want int) {
	d.t.Helper()
	for _, addr := range d.cluster.Addrs() {
		seed := d.client(kgo.SeedBrokers(addr)).SeedBrokers()[0]
		var response *kmsg.ApiVersionsResponse
		testkit.Eventually(d.t, func() (err error) {
			request := kmsg.NewPtrApiVersionsRequest()
			request.ClientSoftwareName, request.ClientSoftwareVersion = "releases", "1"
			response, err = request.RequestWith(d.ctx, seed)
			return err
		})
		got := 1 // release 0.1.0 stored no level
		for _, feature := range response.FinalizedFeatures {
			if feature.Name == "troupe.version" {
				got = int(feature.MaxVersionLevel)
			}
		}
		if got != want {
			d.t.Errorf("the broker at %s serves at feature level %d, want %d", addr, got, want)
		}
	}
}

// readTree returns the content of each file under dir. The names of directories end in a slash.
func readTree(t *testing.T, dir string) map[string]string {
	tree := map[string]string{}
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			tree[name+"/"] = ""
		} else {
			tree[name] = readFile(t, filepath.Join(dir, name))
		}
		return nil
	}))
	return tree
}

func changedFiles(before, after map[string]string) []string {
	all := maps.Clone(before)
	maps.Copy(all, after)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool {
		old, existed := before[name]
		now, exists := after[name]
		return existed && exists && old == now
	})
}
