package adminapi

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// newTieredFixture has the topic t, whose first records are only in the object store and were never downloaded.
func newTieredFixture(t *testing.T) (f recordsFixture, keys []string) {
	store := url.URL{Scheme: "file", Path: t.TempDir()}
	f = newRecordsFixture(t, 1, troupetest.Set("remote.storage.url", store.String()),
		troupetest.Set("remote.log.manager.task.interval.ms", "100"),
		troupetest.Set("log.retention.check.interval.ms", "100"))
	client := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	altered, err := kadm.NewClient(client).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "local.retention.ms", Value: new("100")},
		{Name: "segment.bytes", Value: new("1048576")},
	}, "t")
	f.ok(nil, err)
	f.ok(nil, altered[0].Err)
	for i := range 12 {
		keys = append(keys, fmt.Sprint("k", i))
		r := kgo.KeyStringRecord(keys[i], strings.Repeat("x", 300<<10))
		f.ok(nil, client.ProduceSync(t.Context(), r).FirstErr())
	}
	testkit.Eventually(t, func() error {
		p := fetch[topicDetails](f.testAPI, "GET /topics/t", "").Parts[0]
		return testkit.Expect(p.LocalStart != nil && *p.LocalStart >= 6, "the local log was not trimmed: %+v", p)
	})
	return f, keys
}

func TestRecordsBelowTheLocalStartAreBrowsed(t *testing.T) {
	for _, from := range []string{"oldest", "newest"} {
		t.Run(from, func(t *testing.T) {
			f, want := newTieredFixture(t)
			if from == "newest" {
				slices.Reverse(want)
			}
			if got := f.keys("from=" + from); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			if size := *fetch[topicDetails](f.testAPI, "GET /topics/t", "").RemoteBytes; size < 6*300<<10 {
				t.Errorf("the remote size is %d", size)
			}
			r := fetch[admin.TieringReport](f.testAPI, "GET /cluster/tiering", "")
			if len(r.Brokers) != 1 || r.Brokers[0].Downloaded == 0 || len(r.Problems) > 0 {
				t.Errorf("tiering: %+v", r)
			}
		})
	}
}

// Commands take a read without records for the end of the log.
func TestReadRecordsWaitsForDownloads(t *testing.T) {
	f, keys := newTieredFixture(t)
	c, err := admin.Connect(t.Context(), admin.Config{Brokers: f.cluster.Bootstrap()})
	f.ok(nil, err)
	defer c.Close()
	topics, err := c.Admin.ListTopics(t.Context(), "t")
	f.ok(nil, err)
	if records, err := c.ReadRecords(t.Context(), topics["t"], 0, 0, 100, true); len(records) != len(keys) {
		t.Errorf("read %d of %d records: %v", len(records), len(keys), err)
	}
}

// Connect would otherwise start from a part of its configurations and source offsets.
func TestRecordsThatNeedADownloadAreUnread(t *testing.T) {
	f, keys := newTieredFixture(t)
	for from, want := range map[int]bool{0: true, len(keys): false} {
		if got, err := task.Unread(t.Context(), f.client(), "t", 0, int64(from)); got != want || err != nil {
			t.Errorf("from offset %d: got %v (%v)", from, got, err)
		}
	}
}
