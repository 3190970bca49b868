//go:build linux

package cli

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// demoRun is `troupe demo` in a process, with the last status that it reported.
type demoRun struct {
	t        *testing.T
	cmd      *exec.Cmd
	dir, url string

	Nodes []struct {
		PID, Leaders int
		State        string
	}
	Application struct {
		PID, Restarts, Sent, Counted, Complete, Lost, Repeated int
		State, Failure                                         string
	}
	Verifier  struct{ Acknowledged, Pending, Lost int }
	SourcePID int `json:"source_pid"`

	RemoteBytes int64 `json:"remote_bytes"` // of a topic
	Iceberg     struct{ Rows int64 }
}

// startDemo starts the demo with its first port in use and with variables that would stop a broker or a client.
func startDemo(t *testing.T) *demoRun {
	consolePort := testkit.PortText(t)
	port := testkit.Ports(t, 2*17) // the demo skips its first block of 17 ports
	busy, err := net.Listen("tcp", testkit.Loopback(port))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = busy.Close() }()
	d, said := &demoRun{t: t, dir: t.TempDir(), url: "http://127.0.0.1:" + consolePort + "/api/v1/demo"}, newScreen()
	d.cmd = exec.CommandContext(t.Context(), "/proc/self/exe", "demo", "--port", strconv.Itoa(port),
		"--console-port", consolePort)
	d.cmd.Env = append(os.Environ(), asTroupe+"=1", "TMPDIR="+d.dir,
		"KAFKA_NODE_ID=7", "TROUPE_NUM_PARTITIONS=x", "TROUPE_PROFILE=absent", "TROUPE_BROKERS="+busy.Addr().String())
	d.cmd.Stderr = said
	if err := d.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	said.waitFor(t, "Stop:")
	d.request("GET", "", http.StatusOK, nil)
	return d
}

func (d *demoRun) request(method, path string, want int, header http.Header) {
	d.t.Helper()
	req, _ := http.NewRequestWithContext(d.t.Context(), method, d.url+path, nil)
	req.Header, req.Host, req.Close = header, header.Get("Host"), true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if err := json.NewDecoder(resp.Body).Decode(d); err != nil || resp.StatusCode != want {
		d.t.Fatalf("%s %s: %s (%v), want %d", method, path, resp.Status, err, want)
	}
}

func (d *demoRun) await(what string, done func() bool) {
	d.t.Helper()
	testkit.Eventually(d.t, func() error {
		if d.cmd.ProcessState == nil {
			d.request("GET", "", http.StatusOK, nil)
		}
		return testkit.Expect(done(), "no %s: %+v %+v %+v", what, d.Application, d.Verifier, d.Nodes)
	})
}

func (d *demoRun) awaitVerified() {
	d.t.Helper()
	v, before := &d.Verifier, d.Verifier.Acknowledged
	d.await("verified records", func() bool { return v.Acknowledged > before && v.Pending == 0 })
	if v.Lost != 0 {
		d.t.Fatalf("lost records: %+v", v)
	}
}

// awaitCounted waits until every actor has counted the trips sent so far, after a number of restarts. Trips keep
// coming, so Counted equals Sent only on a machine that commits them faster than that.
func (d *demoRun) awaitCounted(restarts int) {
	d.t.Helper()
	a, before := &d.Application, d.Application.Sent
	d.await("new totals", func() bool { return a.Restarts == restarts && a.State == "running" && a.Counted > before })
	sent := a.Sent
	d.await("count of all trips", func() bool { return a.Complete >= sent })
	if a.Lost != 0 || a.Repeated != 0 || a.Counted < sent || a.Counted > a.Sent {
		d.t.Fatalf("lost or repeated updates: %+v", a)
	}
}

func (d *demoRun) topic(name string) demoRun {
	api := demoRun{t: d.t, url: strings.TrimSuffix(d.url, "/demo")}
	api.request("GET", "/topics/"+name, http.StatusOK, nil)
	return api
}

// end sends a signal and checks that no process and no file remains.
func (d *demoRun) end(s syscall.Signal) {
	d.await("actor application", func() bool { return d.Application.PID != 0 })
	_ = d.cmd.Process.Signal(s)
	dumpStacks := time.AfterFunc(testkit.Timeout, func() { _ = d.cmd.Process.Signal(syscall.SIGQUIT) })
	defer dumpStacks.Stop()
	if err := d.cmd.Wait(); err != nil && s != syscall.SIGKILL {
		d.t.Errorf("%v: %v\n%s", s, err, d.cmd.Stderr)
	}
	for _, n := range d.Nodes {
		d.await("end of the nodes", func() bool { return processEnded(n.PID) })
	}
	d.await("end of the source cluster", func() bool { return processEnded(d.SourcePID) })
	d.await("end of the actor application", func() bool { return processEnded(d.Application.PID) })
	if left, err := os.ReadDir(d.dir); len(left) > 0 || err != nil {
		d.t.Errorf("%v: left %v (%v)", s, left, err)
	}
}

func processEnded(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err != nil || strings.Contains(string(stat), ") Z ")
}

func TestDemoLosesNoRecordWhenANodeIsKilled(t *testing.T) {
	d := startDemo(t)
	d.awaitVerified()
	d.await("leaders on node 1", func() bool { return d.Nodes[0].Leaders > 0 })
	pid := d.Nodes[0].PID
	d.request("POST", "/nodes/1/kill", http.StatusForbidden, http.Header{"Origin": {"http://other.example"}})
	d.request("POST", "/nodes/1/kill", http.StatusForbidden, http.Header{"Host": {"other.example"}})
	d.request("POST", "/nodes/4/kill", http.StatusNotFound, nil)
	d.request("POST", "/nodes/1/kill?dryrun=true", http.StatusBadRequest, nil)
	d.request("POST", "/nodes/1/kill?dry_run=true", http.StatusOK, nil)
	d.request("POST", "/nodes/1/kill", http.StatusOK, nil)
	d.request("POST", "/nodes/2/kill", http.StatusConflict, nil)
	d.await("failover", func() bool { return processEnded(pid) && d.Nodes[0].Leaders == 0 })
	d.awaitVerified()
	d.request("POST", "/nodes/1/restart", http.StatusOK, nil)
	d.await("recovery", func() bool { return d.Nodes[0].State == "running" })
	d.awaitVerified()
	d.awaitCounted(0)
	d.await("records in the object store", func() bool { return d.topic("page-views").RemoteBytes > 0 })
	d.await("rows in the table", func() bool { return d.topic("orders").Iceberg.Rows > 0 })
	d.end(syscall.SIGINT)
}

func TestDemoActorsCountEachTripOnceWhenTheirProcessIsKilled(t *testing.T) {
	d := startDemo(t)
	defer d.end(syscall.SIGINT)
	d.awaitCounted(0)
	d.request("POST", "/application/kill", http.StatusForbidden, http.Header{"Origin": {"http://other.example"}})
	d.request("POST", "/application/kill?dry_run=true", http.StatusOK, nil)
	d.request("POST", "/application/kill", http.StatusOK, nil)
	d.request("POST", "/application/kill", http.StatusConflict, nil)
	d.awaitCounted(1)
	if err := syscall.Kill(d.Application.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	d.awaitCounted(2)
}

func TestDemoPrintsAddressesThatWork(t *testing.T) {
	d := startDemo(t)
	defer d.end(syscall.SIGINT)
	printed := func(pattern string) string {
		return regexp.MustCompile(pattern).FindStringSubmatch(fmt.Sprint(d.cmd.Stderr))[1]
	}
	testkit.Eventually(t, func() error {
		out, errs, _ := command(t, "", printed(`(schema list .*)`))
		return testkit.Expect(strings.Contains(out, "orders-value"), "%s%s", out, errs)
	})
	if _, errs, code := execute(t, printed(`Kafka +(.*)`), "topic alter orders -p 3"); code != 0 {
		t.Fatal(errs)
	}
	if err := produceNatively(t, printed(`Kafka +([^,]*)`)); err != nil {
		t.Fatal(err)
	}
}

func TestDemoCleansUp(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP, syscall.SIGKILL} {
		startDemo(t).end(s)
	}
}
