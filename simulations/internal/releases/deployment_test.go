package releases

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// Offsets from the first port of a deployment. Brokers take the first nine, three each.
const (
	kafkaPort    = 0
	httpPort     = 2
	saslPort     = 9
	workerPort   = 12
	counterPort  = 13
	registryPort = 14
	portsEach    = 20
)

// century is how long data is kept where a setting cannot turn expiry off.
const century = 100 * 365 * 24 * time.Hour

// deployment is a cluster and the processes around it. Its directories and ports outlive a change of version.
type deployment struct {
	version
	t           *testing.T
	ctx         context.Context
	dir         string // the working directory of every process
	host        string
	port, nodes int
	level       int  // the feature level whose settings and fixtures it uses
	archiving   bool // whether the data will be read long after it was written
	stored      contents
	cluster     *process.Cluster
	apps        []*process.Broker
	admin       *kadm.Client
}

// deploy starts v on empty directories.
func deploy(t *testing.T, v version, nodes, level int) *deployment {
	d := newDeployment(t, nodes, level, v, current(t))
	d.start(v)
	return d
}

// newDeployment starts no process. The versions are those that will run.
func newDeployment(t *testing.T, nodes, level int, versions ...version) *deployment {
	if level >= streamsStore.level {
		for _, v := range versions { // before the deadline starts: with a cold build cache it takes minutes
			v.program(t, "counter")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	d := &deployment{
		t: t, ctx: ctx, dir: t.TempDir(), host: "127.0.0.1", port: testkit.Ports(t, portsEach),
		nodes: nodes, level: level, cluster: &process.Cluster{},
	}
	t.Cleanup(func() {
		for _, p := range slices.Concat(d.apps, d.cluster.Brokers) {
			if t.Failed() && p != nil {
				t.Logf("log of %s:\n%s", p.Name, p.Tail())
			}
		}
		d.end((*process.Broker).Kill)
	})
	return d
}

// settings are those of all brokers. Nothing expires, since archives are read years after they were written.
func (d *deployment) settings() map[string]string {
	settings := map[string]string{
		"log.cleaner.backoff.ms": "100", "group.initial.rebalance.delay.ms": "0",
		"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3",
		"sasl.enabled.mechanisms": "SCRAM-SHA-256", "default.replication.factor": fmt.Sprint(d.nodes),
		"metadata.log.max.record.bytes.between.snapshots": "1024",

		"log.retention.ms":                "-1",
		"log.cleaner.delete.retention.ms": fmt.Sprint(century.Milliseconds()),
		"offsets.retention.minutes":       fmt.Sprint(int64(century.Minutes())),
	}
	if d.level >= acls.level {
		settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		settings["super.users"] = "User:ANONYMOUS"
	}
	if d.level >= tokens.level {
		settings["delegation.token.secret.key"] = testKey
		settings["delegation.token.max.lifetime.ms"] = fmt.Sprint(century.Milliseconds())
		settings["delegation.token.expiry.time.ms"] = fmt.Sprint(century.Milliseconds())
	}
	if d.level >= tieredTopic.level {
		maps.Copy(settings, objectStores)
	}
	return settings
}

func (d *deployment) addr(offset int) string { return fmt.Sprint(d.host, ":", d.port+offset) }

func (d *deployment) brokers(v version) []process.Subject {
	var places []process.Place
	for i := range d.nodes {
		places = append(places, process.Place{Clients: d.addr(3 * i), Peers: d.addr(3*i + 1), HTTP: d.addr(3*i + 2)})
	}
	brokers := process.MembersAt(v.binary, places)
	if d.nodes == 1 {
		brokers[0] = process.Troupe(v.binary, d.addr(kafkaPort), d.addr(httpPort))
	}
	for i, b := range brokers {
		own := map[string]string{"listeners": "PLAINTEXT://" + b.Addr + ",SASL_PLAINTEXT://" + d.addr(saslPort+i)}
		if d.level >= schemas.level {
			own["schema.registry.listeners"] = "http://" + d.addr(registryPort+i)
			own["schema.registry.allow.anonymous"] = "true"
		}
		brokers[i].Command = func(dir string, settings map[string]string) (*exec.Cmd, error) {
			cmd, err := b.With(own).Command(dir, settings)
			if err == nil {
				cmd.Env, cmd.Dir = environment(), d.dir
			}
			return cmd, err
		}
	}
	return brokers
}

func (d *deployment) start(v version) {
	cluster, err := process.StartAll(d.brokers(v), d.dir, d.settings())
	check(d.t, err)
	d.version, d.cluster, d.admin = v, cluster, kadm.NewClient(d.client())
	d.await("number of brokers", d.nodes, func() (any, error) {
		all, err := d.admin.ListBrokers(d.ctx)
		return len(all), err
	})
}

// startApp starts a process that serves HTTP on the given port.
func (d *deployment) startApp(name string, port int, cmd *exec.Cmd) *process.Broker {
	cmd.Dir = d.dir
	command := func(string, map[string]string) (*exec.Cmd, error) { return cmd, nil }
	subject := process.Subject{Name: name, Addr: d.addr(port), Command: command}
	app, err := process.Start(subject, filepath.Join(d.dir, name), nil)
	check(d.t, err)
	d.apps = append(d.apps, app)
	return app
}

func (d *deployment) startWorker() {
	d.startApp("worker", workerPort, d.cli("connect --set listeners=http://"+d.addr(workerPort)+
		" --set offset.storage.partitions=2 --set offset.flush.interval.ms=100 --set session.timeout.ms=6000"))
	d.await("worker health", 200, func() (any, error) {
		response, _ := d.request("GET", workerPort, "/health", "")
		return response.StatusCode, nil
	})
}

// end stops or kills all processes, the brokers last.
func (d *deployment) end(how func(*process.Broker)) {
	for _, group := range [][]*process.Broker{d.apps, d.cluster.Brokers} {
		var ending sync.WaitGroup
		for _, p := range group {
			if p != nil {
				ending.Go(func() { how(p) })
			}
		}
		ending.Wait()
	}
	d.apps, d.cluster.Brokers = nil, nil
}

func (d *deployment) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(d.addr(kafkaPort)), kgo.MetadataMinAge(50 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	}, opts...)...)
	check(d.t, err)
	d.t.Cleanup(client.Close)
	return client
}

// cli prepares a command line that runs against the cluster.
func (d *deployment) cli(line string) *exec.Cmd {
	return d.command(d.ctx, line+" -b "+d.addr(kafkaPort))
}

// await polls until get returns a value that prints like want.
func (d *deployment) await(what string, want any, get func() (any, error)) {
	d.t.Helper()
	testkit.Eventually(d.t, func() error {
		got, err := get()
		return testkit.Expect(err == nil && fmt.Sprint(got) == fmt.Sprint(want),
			"%s, with %s: got %v (error: %v), want %v", what, d.binary, got, err, want)
	})
}

// request sends an HTTP request and returns the response with its body.
func (d *deployment) request(method string, port int, path, body string) (*http.Response, string) {
	d.t.Helper()
	response, text, err := send(d.ctx, method, "http://"+d.addr(port)+path, body)
	check(d.t, err)
	return response, text
}

func send(ctx context.Context, method, url, body string) (*http.Response, string, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	return response, string(text), err
}

func (d *deployment) get(port int, path string) string {
	d.t.Helper()
	_, body := d.request("GET", port, path, "")
	return body
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	return value
}
