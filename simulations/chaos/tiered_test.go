package chaos

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestTieredStorageOnMinIO(t *testing.T) {
	server, err := process.StartMinIO(need.MinIO(t), t.TempDir(), testkit.Ports(t, 2))
	testTieredStorage(t, server, err)
}

func TestTieredStorageOnSeaweedFS(t *testing.T) {
	server, err := process.StartSeaweedFS(need.SeaweedFS(t), t.TempDir(), testkit.Ports(t, 8))
	testTieredStorage(t, server, err)
}

// testTieredStorage takes three brokers through a throttled store, a 403, a kill and a store slower than a fetch.
func testTieredStorage(t *testing.T, server *process.ObjectServer, err error) {
	r := &tieredRun{T: t}
	r.must(err)
	defer server.Kill()
	proxy, err := process.StartObjectProxy(server.Endpoint)
	r.must(err)
	defer proxy.Close()
	proxy.Fail(process.ObjectAny, http.StatusServiceUnavailable, 10)
	store := server.Config("cluster")
	r.start(store.URL, proxy.Endpoint)
	r.produce()
	r.awaitRemoteOnly()

	proxy.Fail(process.ObjectAny, http.StatusForbidden, -1)
	r.produce()
	r.awaitCommand(4, "denied", "cluster", "health")
	r.brokers.Kill(0)
	r.produce()
	proxy.Fail(process.ObjectAny, 0, 0)
	r.must(r.brokers.Start(0))
	r.awaitRemoteOnly()

	proxy.SetLatency(200 * time.Millisecond)
	r.consume(kgo.FetchMaxWait(10 * time.Millisecond))
	proxy.SetLatency(0)
	r.awaitCommand(0, "0 faults", "cluster", "verify", "--remote")
	r.brokers.Stop()
	r.awaitCommand(0, fmt.Sprint(r.each), "debug", "remote", "verify", store.URL, "--endpoint", store.Endpoint)
}

const tieredPartitions = 3

type tieredRun struct {
	*testing.T
	ctx     context.Context
	binary  string
	brokers *process.Cluster
	client  *kgo.Client
	each    int64 // records in each partition
}

func (r *tieredRun) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *tieredRun) start(url, endpoint string) {
	ctx, cancel := context.WithTimeout(r.Context(), 5*time.Minute)
	r.Cleanup(cancel)
	var err error
	r.ctx = ctx
	r.binary, err = process.Build(r.TempDir())
	r.must(err)
	r.brokers, err = process.StartCluster(r.binary, r.TempDir(), 3, testkit.Ports(r, 9), map[string]string{
		"remote.storage.url": url, "remote.storage.endpoint": endpoint, "remote.storage.region": process.ObjectRegion,
		"remote.storage.access.key.id":     process.ObjectAccessKey,
		"remote.storage.secret.access.key": process.ObjectSecretKey,
		"remote.storage.object.bytes":      "262144", "remote.log.manager.task.interval.ms": "500",
	})
	r.must(err)
	r.Cleanup(r.brokers.Stop)
	r.client = r.dial(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(50_000))
	r.awaitCommand(0, "", "topic", "create", "t", "-p", fmt.Sprint(tieredPartitions), "--replication", "3",
		"--if-not-exists", "-c", "remote.storage.enable=true", "-c", "local.retention.ms=200")
}

func (r *tieredRun) dial(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.brokers.Addrs()...),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	r.must(err)
	r.Cleanup(c.Close)
	return c
}

func tieredValue(partition int32, offset int64) []byte {
	return fmt.Appendf(nil, "%d %01000d", partition, offset)
}

func (r *tieredRun) produce() {
	var records []*kgo.Record
	for range 500 {
		for p := range int32(tieredPartitions) {
			records = append(records, &kgo.Record{Topic: "t", Partition: p, Value: tieredValue(p, r.each)})
		}
		r.each++
	}
	r.must(r.client.ProduceSync(r.ctx, records...).FirstErr())
}

func (r *tieredRun) consume(options ...kgo.Opt) {
	c, next := r.dial(append(options, kgo.ConsumeTopics("t"))...), [tieredPartitions]int64{}
	for read := int64(0); read < tieredPartitions*r.each; {
		fetches := c.PollFetches(r.ctx)
		r.must(fetches.Err())
		for _, got := range fetches.Records() {
			p := got.Partition
			if got.Offset != next[p] || string(got.Value) != string(tieredValue(p, next[p])) {
				r.Fatalf("partition %d has offset %d with %.20q, want offset %d", p, got.Offset, got.Value, next[p])
			}
			next[p]++
			read++
		}
	}
}

func (r *tieredRun) await(try func() error) {
	r.Helper()
	testkit.Eventually(r, try)
}

func (r *tieredRun) awaitRemoteOnly() {
	r.Helper()
	r.await(func() error {
		starts, err := kadm.NewClient(r.client).ListLocalLogStartOffsets(r.ctx, "t")
		for p := range int32(tieredPartitions) {
			if o, _ := starts.Lookup("t", p); o.Offset != r.each {
				return fmt.Errorf("the local log of partition %d starts at %+v: %w", p, o, err)
			}
		}
		return nil
	})
}

// awaitCommand repeats a command until it has an exit code and prints a text.
func (r *tieredRun) awaitCommand(exit int, text string, args ...string) {
	r.Helper()
	r.await(func() error {
		cmd := exec.Command(r.binary, args...)
		cmd.Env = append(os.Environ(), "TROUPE_BROKERS="+strings.Join(r.brokers.Addrs(), ","),
			"AWS_ACCESS_KEY_ID="+process.ObjectAccessKey, "AWS_SECRET_ACCESS_KEY="+process.ObjectSecretKey,
			"AWS_REGION="+process.ObjectRegion, "AWS_EC2_METADATA_DISABLED=true")
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != exit || !strings.Contains(string(out), text) {
			return fmt.Errorf("%v: %v\n%s", args, err, out)
		}
		return nil
	})
}
