package chaos

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestTieringAndRestoreAcrossClouds keeps tiered storage and a table in one cloud, and the backup in the other.
func TestTieringAndRestoreAcrossClouds(t *testing.T) {
	node, script := need.Azurite(t)
	program := need.FakeGCS(t)
	azure, azureErr := process.StartAzurite(node, script, t.TempDir(), testkit.Ports(t, 1))
	t.Cleanup(azure.Kill)
	google, googleErr := process.StartFakeGCS(program, t.TempDir(), testkit.Ports(t, 1))
	t.Cleanup(google.Kill)
	troupe, err := process.Build(t.TempDir())
	if err := errors.Join(azureErr, googleErr, err); err != nil {
		t.Fatal(err)
	}
	t.Run("Azure", func(t *testing.T) {
		tierAndRestore(t, cloudStore(troupe, azure, google), "abfss://troupe@account.dfs.core.windows.net")
	})
	t.Run("Google", func(t *testing.T) { tierAndRestore(t, cloudStore(troupe, google, azure), "gs://troupe") })
}

func cloudStore(troupe string, tiered, backup *process.Emulator) *backupStore {
	s := &backupStore{binary: troupe, url: backup.URL + "/backup"}
	s.settings = map[string]string{
		"remote.storage.url": tiered.URL + "/tiered", "backup.url": s.url, "backup.enable": "true",
		"backup.encryption.key": backupKey, "backup.interval.ms": "300", "remote.storage.upload.interval.ms": "100",
		"remote.log.manager.task.interval.ms": "200", "log.iceberg.commit.interval.ms": "200",
		"log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0",
	}
	for prefix, e := range map[string]*process.Emulator{"remote.storage.": tiered, "backup.": backup} {
		for name, value := range e.Settings {
			s.settings[prefix+name] = value
		}
	}
	return s
}

func tierAndRestore(t *testing.T, s *backupStore, location string) {
	t.Parallel()
	nodes := func() []process.Subject { return []process.Subject{process.Troupe(s.binary, testkit.Address(t), "")} }
	c := s.start(t, nodes())
	c.troupe("topic", "create", "orders", "-p", "1", "-c", "remote.storage.enable=true", "-c", "iceberg.enable=true",
		"-c", "local.retention.ms=1", "-c", "segment.bytes=1048576")
	client := c.dial(c.ctx, kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	var written []*kgo.Record
	for i := range 300 {
		written = append(written, &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "%010000d", i)})
	}
	c.must(client.ProduceSync(c.ctx, written...).FirstErr())
	c.await(func() error {
		starts, err := c.admin.ListLocalLogStartOffsets(c.ctx, "orders")
		if start, _ := starts.Lookup("orders", 0); start.Offset <= 0 {
			return errors.Join(errors.New("all records are still local"), err)
		}
		return nil
	})
	c.await(func() error {
		out := c.troupe("topic", "describe", "orders", "-o", "json")
		if !bytes.Contains(out, []byte(location+"/tiered/iceberg/kafka/orders")) || !allRows.Match(out) {
			return fmt.Errorf("the table is incomplete or elsewhere: %s", out)
		}
		return nil
	})
	check := func(c *backupCluster) {
		read, err := c.read("orders")
		if !slices.EqualFunc(read, written, func(a, b *kgo.Record) bool { return bytes.Equal(a.Value, b.Value) }) {
			t.Fatalf("read %d records, which differ from those written: %v", len(read), err)
		}
		c.troupe("backup", "status", "--wait", "1m")
	}
	check(c)
	c.kill()
	check(s.start(t, restoring(nodes(), s.url)))
}

var allRows = regexp.MustCompile(`"rows": ?300\b`)
