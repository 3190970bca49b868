package debug

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
)

// examine runs the doctor's network checks and returns "status check: detail" lines.
func examine(t *testing.T, brokers ...string) []string {
	t.Helper()
	a := &shell.App{Terminal: shell.Terminal{Getenv: func(string) string { return "" }, Err: io.Discard}, Brokers: brokers, Timeout: 2 * time.Second}
	found, err := ExamineBrokers(a, context.Background())
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, f := range found {
		out = append(out, f.Status+" "+f.Check+": "+f.Detail)
	}
	return out
}

func TestDoctorFindsAHealthyCluster(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "healthy")
	got := examine(t, addr)
	for _, want := range []string{"ok TCP: ", "ok Kafka: ", "ok metadata: 1 broker, 1 topic", "ok cluster: id healthy",
		"ok partitions: 2, all online and in sync", "ok node 0: advertises " + addr} {
		if !slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, want) }) {
			t.Errorf("missing %q in\n%s", want, strings.Join(got, "\n"))
		}
	}
}

func TestDoctorTellsTheLayersApart(t *testing.T) {
	t.Parallel()
	webAddr, muteAddr := testkit.Address(t), testkit.Address(t)
	web, err := net.Listen("tcp", webAddr)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.NotFoundHandler()}
	go server.Serve(web)
	defer server.Close()
	mute, err := net.Listen("tcp", muteAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	cases := []struct{ addr, want string }{
		{testkit.Address(t), "fail TCP: connection refused"},
		{webAddr, "fail Kafka: it is an HTTP server"},
		{muteAddr, "fail Kafka: " + muteAddr + " accepts connections but does not respond"},
		{"name.invalid:9092", "fail name: DNS: "},
	}
	for _, c := range cases {
		got := examine(t, c.addr)
		if !strings.HasPrefix(got[len(got)-1], c.want) {
			t.Errorf("%s: want %q last, got\n%s", c.addr, c.want, strings.Join(got, "\n"))
		}
	}
}

// advertise makes the cluster tell its clients other addresses than its own.
func advertise(c *kfake.Cluster, nodes ...string) {
	c.ControlKey(int16(kmsg.Metadata), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return clitest.MetadataOf(kreq, nodes...), nil, true
	})
}

func TestDoctorFollowsAdvertisedAddresses(t *testing.T) {
	addr, another := testkit.Address(t), testkit.Address(t)
	c := clitest.FakeCluster(t, addr, "wall")
	clitest.FakeCluster(t, another, "another")
	advertise(c, testkit.Address(t), another)
	got := examine(t, addr)
	for _, want := range []string{"fail TCP: connection refused", "fail cluster: this is cluster another, not wall"} {
		if !slices.Contains(got, want) {
			t.Errorf("missing %q in\n%s", want, strings.Join(got, "\n"))
		}
	}
}

func TestDoctorAuthenticates(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "closed", kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "ada", "secret"))
	for _, c := range []struct{ password, want string }{{"secret", "ok SASL: SCRAM-SHA-256 as ada"}, {"wrong", "fail SASL: "}} {
		a := &shell.App{Brokers: []string{addr}, Timeout: testkit.Timeout, SASL: shell.SaslFlags{Name: "SCRAM-SHA-256",
			User: "ada", Password: c.password}}
		found, err := ExamineBrokers(a, context.Background())
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(found, func(f diagnose.Finding) bool { return strings.HasPrefix(f.Status+" "+f.Check+": "+f.Detail, c.want) }) {
			t.Errorf("password %q: want %q, got %+v", c.password, c.want, found)
		}
	}
}
