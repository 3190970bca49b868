package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// A cluster of dev comes up with one banner, serves through any of its nodes, and comes up again with its data.
func TestDevRunsAClusterAcrossRestarts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	port, httpPort := devPorts(t)
	dev := func(nodes int) []string {
		return []string{"dev", "--nodes", fmt.Sprint(nodes), "--data", dir, "--port", fmt.Sprint(port),
			"--http-port", fmt.Sprint(httpPort), "--topics", "orders:6"}
	}
	for run := range 2 {
		s, stop := startServer(t, dev(3)...)
		s.waitFor(t, "Stop:")
		if strings.Contains(s.String(), "no connection") {
			t.Errorf("links that only begin are no news: %s", s)
		}
		for i := range 3 {
			if want := fmt.Sprintf("Node %d   localhost:%d ", i+1, port+i); !strings.Contains(s.String(), want) {
				t.Errorf("the banner lacks %q:\n%s", want, s)
			}
			ready(t, fmt.Sprintf("http://localhost:%d/readyz", httpPort+i), 200)
		}
		write, read := fmt.Sprintf("localhost:%d", port+run), fmt.Sprintf("localhost:%d", port+2-run)
		if _, errs, code := (&session{addr: write}).run("one\n", []string{"produce", "orders"}); code != 0 {
			t.Errorf("exit %d: %s", code, errs)
		}
		if out, errs, code := execute(t, read, "consume orders --exit-at-end"); code != 0 || strings.Count(out, "one\n") != run+1 {
			t.Errorf("run %d: exit %d: %q %s", run, code, out, errs)
		}
		if code := stop(); code != 0 {
			t.Fatalf("exit %d\n%s", code, s)
		}
	}
	for _, nodes := range []int{1, 2} {
		if _, errs, code := (&session{}).run("", dev(nodes)); code != shell.ExitUsage || !strings.Contains(errs, "has the data of 3 nodes") || !strings.Contains(errs, "--nodes 3") {
			t.Errorf("%d nodes: exit %d: %s", nodes, code, errs)
		}
	}
}

func TestDevDoesNotMakeAClusterOfASingleNode(t *testing.T) {
	dir := t.TempDir()
	s, stop := startServer(t, "dev", "--data", dir, "--port", testkit.PortText(t), "--http-port", testkit.PortText(t))
	s.waitFor(t, "Stop:")
	stop()
	if _, errs, code := (&session{}).run("", []string{"dev", "--nodes", "3", "--data", dir}); code != shell.ExitUsage || !strings.Contains(errs, "single node") || !strings.Contains(errs, "--data DIR") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// What stops one node stops all, and is said once.
func TestDevSaysWhichPortIsTaken(t *testing.T) {
	port, httpPort := devPorts(t)
	taken := fmt.Sprint(port + 1)
	s, _ := startServer(t, "dev", "--data", t.TempDir(), "--port", taken, "--http-port", testkit.PortText(t))
	s.waitFor(t, "Stop:")
	_, errs, code := (&session{}).run("", []string{"dev", "--nodes", "3", "--data", t.TempDir(),
		"--port", fmt.Sprint(port), "--http-port", fmt.Sprint(httpPort)})
	if code != shell.ExitFailed || strings.Count(errs, "troupe: ") != 1 || !strings.Contains(errs, taken) ||
		!strings.Contains(errs, "--port N") {
		t.Errorf("exit %d: %s", code, errs)
	}
}

// While most of the voters are away nobody can be fenced, so the metadata goes on to say that all is well.
func TestHealthLooksForTheNodesThemselves(t *testing.T) {
	t.Parallel()
	var nodes []*screen
	var stops []func() int
	port := testkit.Ports(t, 6)
	at := func(i int) string { return fmt.Sprint("localhost:", port+i) }
	peers := at(3) + "," + at(4) + "," + at(5)
	for i := range 3 {
		s, stop := startServer(t, "start", "--set", "node.id="+display.Decimal(i+1),
			"--set", "listeners=PLAINTEXT://"+at(i), "--set", "peer.listeners="+at(3+i),
			"--set", "http.listener=", "--set", "log.dirs="+t.TempDir(), "--join", peers, "--bootstrap-expect", "3")
		nodes, stops = append(nodes, s), append(stops, stop)
	}
	for _, s := range nodes {
		s.waitFor(t, "ready")
	}
	var found diagnose.Findings
	if errs, code := runJSON(t, at(0), "cluster health --wait 30s", &found); code != 0 {
		t.Fatalf("exit %d: %s%+v", code, errs, found)
	}
	stops[1]()
	stops[2]()
	out, errs, code := execute(t, at(0), "cluster health")
	if code != shell.ExitUnhealthy || !strings.Contains(out, "node 2") || !strings.Contains(out, "node 3") || !strings.Contains(errs, "unhealthy") {
		t.Errorf("exit %d: %s\n%s", code, errs, out)
	}
}
