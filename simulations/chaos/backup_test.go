package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	backupKey = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	// backupAllowance is how long a restore point may take on a busy machine.
	backupAllowance = 30 * time.Second
)

// TestABankContinuesFromItsBackup destroys all disks of three nodes under load, and restores the latest point on three
// new nodes, a deleted topic there, and an earlier point on one node. BACKUP_SEED repeats the moment of the
// destruction, and BACKUP_INTERVAL_MS sets the time between restore points.
func TestABankContinuesFromItsBackup(t *testing.T) {
	interval := time.Duration(intEnv("BACKUP_INTERVAL_MS", 1000)) * time.Millisecond
	seed := intEnv("BACKUP_SEED", rand.IntN(1e9))
	delay := time.Duration(rand.New(rand.NewPCG(uint64(seed), 0)).Int64N(int64(2 * interval)))
	t.Logf("BACKUP_SEED=%d: the disks are destroyed %v after a restore point", seed, delay)
	store := startBackupStore(t, interval)

	original := store.start(t, process.Members(store.binary, 3, testkit.Ports(t, 9)))
	original.createBank()
	feed, stop := original.startBank()
	original.awaitActivity()
	earlier, series := original.awaitPoint(feed)
	latest, _ := original.awaitPoint(feed)
	time.Sleep(delay)
	original.kill()
	latest.at = time.Now()
	stop()
	for i := range original.brokers.Brokers {
		original.must(os.RemoveAll(original.brokers.Dir(i)))
	}
	if latest.confirmed == earlier.confirmed {
		t.Fatal("nothing was written between the restore points")
	}

	t.Run("the latest point on three nodes", func(t *testing.T) {
		c := store.start(t, restoring(process.Members(store.binary, 3, testkit.Ports(t, 9)), store.url))
		c.checkRestored(feed, latest)
		c.continueBank()
		t.Run("a deleted topic", func(t *testing.T) {
			c := *c
			c.T = t
			c.restoreDeletedTransfers()
			c.continueBank()
		})
	})
	t.Run("an earlier point on one node", func(t *testing.T) {
		at := earlier.at.Format(time.RFC3339Nano)
		nodes := []process.Subject{process.Troupe(store.binary, testkit.Address(t), "")}
		c := store.start(t, restoring(nodes, store.url, "--series", series, "--at", at))
		c.checkRestored(feed, earlier)
		c.continueBank()
	})
}

// backupStore is MinIO, and the settings of every cluster that uses it.
type backupStore struct {
	binary, url string
	interval    time.Duration
	settings    map[string]string
}

func startBackupStore(t *testing.T, interval time.Duration) *backupStore {
	server, err := process.StartMinIO(need.MinIO(t), t.TempDir(), testkit.Ports(t, 2))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
	s := &backupStore{url: server.Config("backup").URL, interval: interval}
	s.binary, err = process.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s.settings = map[string]string{
		"backup.enable": "true", "backup.url": s.url, "backup.encryption.key": backupKey,
		"backup.interval.ms": fmt.Sprint(interval.Milliseconds()), "remote.storage.url": server.Config("tiered").URL,
		"remote.storage.endpoint": server.Endpoint, "remote.storage.region": process.ObjectRegion,
		"remote.storage.access.key.id":     process.ObjectAccessKey,
		"remote.storage.secret.access.key": process.ObjectSecretKey,
		"default.replication.factor":       "3", "min.insync.replicas": "2", "log.cleaner.backoff.ms": "200",
		"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3",
		"group.initial.rebalance.delay.ms": "0", "group.streams.initial.rebalance.delay.ms": "0",
		"group.streams.min.heartbeat.interval.ms": "100", "group.streams.heartbeat.interval.ms": "100",
		"group.streams.assignment.interval.ms": "0", "remote.log.manager.task.interval.ms": "500",
	}
	return s
}

func restoring(nodes []process.Subject, args ...string) []process.Subject {
	for i, s := range nodes {
		nodes[i] = s.Restoring(args...)
	}
	return nodes
}

// backupCluster is an original or a restored cluster. It ends with its test.
type backupCluster struct {
	*testing.T
	ctx     context.Context
	store   *backupStore
	brokers *process.Cluster
	admin   *kadm.Client
}

func (s *backupStore) start(t *testing.T, nodes []process.Subject) *backupCluster {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute+10*s.interval)
	t.Cleanup(cancel)
	c := &backupCluster{T: t, ctx: ctx, store: s}
	dir := t.TempDir()
	var err error
	c.brokers, err = process.StartAll(nodes, dir, s.settings)
	c.must(err)
	t.Cleanup(func() {
		c.kill()
		if t.Failed() {
			t.Log(tails(dir))
		}
	})
	client := c.dial(ctx)
	t.Cleanup(client.Close)
	c.admin = kadm.NewClient(client)
	return c
}

func (c *backupCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// await repeats try until it succeeds, and fails with its last error.
func (c *backupCluster) await(try func() error) {
	c.Helper()
	testkit.Eventually(c, try)
}

func (c *backupCluster) options(ctx context.Context, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.WithContext(ctx), kgo.SeedBrokers(c.brokers.Addrs()...), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func (c *backupCluster) dial(ctx context.Context, more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(c.options(ctx, more...)...)
	c.must(err)
	return client
}

// troupe returns the standard output of a command, which must succeed.
func (c *backupCluster) troupe(args ...string) []byte {
	c.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(c.ctx, c.store.binary, append(args, "-b", strings.Join(c.brokers.Addrs(), ","))...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		c.Fatalf("troupe %v: %v\n%s%s", args, err, out, &stderr)
	}
	return out
}

// kill stops all nodes first, so that none reacts to the loss of another.
func (c *backupCluster) kill() {
	for _, b := range c.brokers.Brokers {
		if b != nil {
			b.Halt()
		}
	}
	for i, b := range c.brokers.Brokers {
		if b != nil {
			c.brokers.Kill(i)
		}
	}
}

// restoreTarget is a time to restore, and the rounds of the feed that the backup had confirmed by then.
type restoreTarget struct {
	at        time.Time
	confirmed int
}

// awaitPoint waits until the backup has all that is acknowledged, and no restore needs a backup.
func (c *backupCluster) awaitPoint(feed *bankFeed) (_ restoreTarget, series string) {
	c.Helper()
	var status struct{ Series string }
	confirmed := len(feed.history())
	wait := 2*time.Minute + 2*c.store.interval
	c.must(json.Unmarshal(c.troupe("backup", "status", "--wait", wait.String(), "-o", "json"), &status))
	return restoreTarget{at: time.Now(), confirmed: confirmed}, status.Series
}

// checkRestored examines a restored cluster before the applications start.
func (c *backupCluster) checkRestored(feed *bankFeed, target restoreTarget) {
	var transfers []*kgo.Record
	c.await(func() (err error) {
		transfers, err = c.read(transfersTopic)
		return err
	})
	for _, r := range transfers {
		if want := transferAt(r.Partition, r.Offset); string(r.Value) != string(want.Value) {
			c.Fatalf("%s-%d has %s at offset %d, want %s", r.Topic, r.Partition, r.Value, r.Offset, want.Value)
		}
	}
	ends := c.ends(transfersTopic)
	if want := ends[0] + ends[1] + ends[2]; int64(len(transfers)) != want {
		c.Errorf("%d transfers are below the end offsets %v", len(transfers), ends)
	}
	profileEnds := c.ends(profilesTopic)
	c.checkLoss(feed.history(), target, slices.Concat(ends, profileEnds))

	// The last record could be a tombstone that has expired, and a reader would wait for it.
	client := c.dial(c.ctx)
	defer client.Close()
	for p := range int32(bankPartitions) {
		last := &kgo.Record{Topic: profilesTopic, Partition: p, Key: []byte("end")}
		last.Value = last.Key
		c.must(client.ProduceSync(c.ctx, last).FirstErr())
	}
	profiles, err := c.read(profilesTopic)
	c.must(errors.Join(err, checkProfiles(profiles, profileEnds)))
	var positions kadm.OffsetResponses
	c.await(func() (err error) {
		positions, err = c.admin.FetchOffsets(c.ctx, tellerGroup)
		return errors.Join(err, positions.Error())
	})
	c.must(c.checkEntries(transfers, positions))
}

// checkLoss compares the end offsets of the feed's partitions with its rounds. Round n wrote offset n of each.
func (c *backupCluster) checkLoss(rounds []feedRound, target restoreTarget, ends []int64) {
	least, most := int(slices.Min(ends)), int(slices.Max(ends))
	if least < target.confirmed {
		c.Fatalf("the end offsets are %v, but the backup had confirmed %d", ends, target.confirmed)
	}
	// One more round was in flight at the destruction.
	if most > len(rounds)+1 || most <= len(rounds) && rounds[most-1].sent.After(target.at) {
		c.Fatalf("the end offsets %v include a record from after %v", ends, target.at)
	}
	var missing time.Duration
	if least < len(rounds) {
		missing = max(0, target.at.Sub(rounds[least].acknowledged))
	}
	c.Logf("restored the offsets %v of %d; the last %v are missing", ends, len(rounds), missing)
	if limit := min(2*c.store.interval+backupAllowance, 2*time.Minute); missing > limit {
		c.Errorf("more than %v are missing", limit)
	}
}

// restoreDeletedTransfers deletes the teller's input while it has a backlog. With other positions than those of the
// restore point, the teller would repeat or skip transfers.
func (c *backupCluster) restoreDeletedTransfers() {
	feed := c.newFeed()
	c.must(feed.write(c.ctx, 20))
	c.awaitPoint(feed)
	before, err := c.read(transfersTopic)
	c.must(err)
	c.troupe("topic", "delete", transfersTopic, "--yes")
	c.troupe("topic", "restore", transfersTopic, "--groups")
	var after []*kgo.Record
	c.await(func() (err error) {
		after, err = c.read(transfersTopic)
		return err
	})
	if !slices.EqualFunc(before, after, func(a, b *kgo.Record) bool {
		return a.Offset == b.Offset && a.Timestamp.Equal(b.Timestamp) && string(a.Value) == string(b.Value)
	}) {
		c.Errorf("the %d restored transfers differ from the %d deleted ones", len(after), len(before))
	}
}

func (c *backupCluster) ends(topic string) (ends []int64) {
	c.Helper()
	c.await(func() error {
		listed, err := c.admin.ListEndOffsets(c.ctx, topic)
		ends = nil
		for p := range int32(bankPartitions) {
			o, ok := listed.Lookup(topic, p)
			if !ok || o.Err != nil {
				return errors.Join(fmt.Errorf("%s-%d has no end offset", topic, p), err, o.Err)
			}
			ends = append(ends, o.Offset)
		}
		return nil
	})
	return ends
}

func (c *backupCluster) read(topic string) ([]*kgo.Record, error) {
	return readCommitted(c.ctx, topic, c.brokers.Addrs()...)
}

// readCommitted returns the records below the last stable offsets of a topic, ordered by partition and offset.
func readCommitted(ctx context.Context, topic string, brokers ...string) (records []*kgo.Record, _ error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(topic), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	stable, err := kadm.NewClient(client).ListCommittedOffsets(ctx, topic)
	if err = errors.Join(err, stable.Error()); err != nil {
		return nil, fmt.Errorf("listing the offsets of %s: %w", topic, err)
	}
	unread := map[int32]int64{}
	stable.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			unread[o.Partition] = o.Offset
		}
	})
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("reading %s up to %v: %w", topic, unread, err)
		}
		for _, r := range fetches.Records() {
			if r.Offset < unread[r.Partition] && !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if r.Offset+1 >= unread[r.Partition] {
				delete(unread, r.Partition)
			}
		}
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return int(a.Partition - b.Partition) })
	return records, nil
}
