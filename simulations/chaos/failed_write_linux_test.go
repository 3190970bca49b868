package chaos

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/faultydisk"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// failingBroker is a broker with default settings on a disk whose writes can fail.
type failingBroker struct {
	*testing.T
	disk    *faultydisk.Disk
	subject process.Subject
	broker  *process.Broker
}

func newFailingBroker(t *testing.T) *failingBroker {
	t.Helper()
	need.Programs(t, "mkfs.ext4")
	if os.Geteuid() != 0 {
		t.Skip("needs root to mount a disk")
	}
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	disk, err := faultydisk.Mount(filepath.Join(dir, "disk"), 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	b := &failingBroker{T: t, disk: disk, subject: process.Troupe(binary, testkit.Address(t), "")}
	t.Cleanup(func() {
		if b.broker != nil {
			b.broker.Kill()
		}
		if err := disk.Close(); err != nil {
			t.Error(err)
		}
	})
	b.start()
	return b
}

func (b *failingBroker) start() {
	var err error
	b.broker, err = process.Start(b.subject, filepath.Join(b.disk.Path, "data"), nil)
	if err != nil {
		b.Fatal(err)
	}
}

func (b *failingBroker) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.subject.Addr), kgo.AllowAutoTopicCreation(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))...)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(client.Close)
	return client
}

// produce writes each value in a request of its own.
func (b *failingBroker) produce(topic string, values [][]byte) {
	client := b.client()
	defer client.Close()
	for _, value := range values {
		if err := client.ProduceSync(b.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
			b.Fatal(err)
		}
	}
}

func (b *failingBroker) expect(topic string, values [][]byte) {
	client := b.client(kgo.ConsumeTopics(topic))
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	for read := 0; read < len(values); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			b.Fatalf("after %d of %d records: %v\n%s", read, len(values), err, b.broker.Tail())
		}
		for _, r := range fetches.Records() {
			if !bytes.Equal(r.Value, values[read]) {
				b.Fatalf("offset %d does not have record %d", r.Offset, read)
			}
			read++
		}
	}
}

// restartAndRemount empties the page cache, as a reboot would.
func (b *failingBroker) restartAndRemount() {
	b.broker.Stop()
	if err := b.disk.Remount(); err != nil {
		b.Fatal(err)
	}
	b.start()
}

func filledValues(name string, count int, filler []byte) (values [][]byte) {
	for i := range count {
		values = append(values, fmt.Appendf(nil, "%s-%d %s", name, i, filler))
	}
	return values
}

// Linux keeps the pages of a failed write cached and clean, so a broker that restarts on the same boot can read them.
func TestRecordsSurviveAFailedWriteAndARestartOnTheSameBoot(t *testing.T) {
	mark := []byte(strings.Repeat("marked-", 8))
	for _, size := range []int{1, 20, 2000} {
		t.Run(fmt.Sprint(size*len(mark), " bytes"), func(t *testing.T) {
			b := newFailingBroker(t)
			before := filledValues("before", 30, bytes.Repeat(mark, size))
			after := filledValues("after", 30, bytes.Repeat(mark, size))
			b.produce("orders", before)
			b.disk.FailWrites(mark)
			testkit.Until(t, "the kernel's writeback fails", func() bool {
				return exec.Command("sync", "-f", b.disk.Path).Run() != nil
			})
			b.disk.Heal()
			b.broker.Kill()
			b.start()
			b.produce("orders", after)
			b.restartAndRemount()
			b.expect("orders", append(before, after...))
		})
	}
}
