package restore_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// replace sends a non-incremental AlterConfigs.
func (w *world) replace(topic string, settings ...string) {
	w.Helper()
	var configs []kadm.AlterConfig
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs = append(configs, kadm.AlterConfig{Name: name, Value: &value})
	}
	altered, err := w.admin.AlterTopicConfigsState(w.ctx, configs, topic)
	w.must(err)
	w.must(altered[0].Err)
}

func (w *world) awaitUpload(topic string) {
	w.Helper()
	w.until("a record is tiered", func() bool {
		last, _ := w.admin.ListLatestRemoteOffsets(w.ctx, topic)
		o, ok := last.Lookup(topic, 0)
		return ok && o.Err == nil && o.Offset >= 0
	})
}

// inClear reports whether any object in the store has a text.
func (w *world) inClear(text string) bool {
	found := errors.New("found")
	return found == filepath.WalkDir(w.bucket, func(path string, _ fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); strings.Contains(string(data), text) {
			return found
		}
		return nil
	})
}

func TestSettingsAndRecordsSurviveTwoRestores(t *testing.T) {
	w := start(t, troupetest.Set("log.retention.ms", "-1"))
	w.create("t", 1)
	w.produce("t", numbers(0, 100)...)
	for range 2 {
		w = w.restored(w.awaitPoint(), troupetest.Set("backup.enable", "true"), troupetest.Set("log.retention.ms", "1"))
		if got := w.setting("t", "remote.storage.enable") + w.setting("t", "retention.ms"); got != "false-1" {
			t.Errorf("tiering and retention: %s", got)
		}
		w.replace("t", "remote.storage.enable=true")
		w.replace("t", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
		w.awaitIndependent()
		w.expect("t", numbers(0, 100)...)
	}
}

func TestARestoredTopicIsCompactedDespiteItsIdleTieringSettings(t *testing.T) {
	w := start(t)
	w.create("t", 1, "cleanup.policy=compact", "remote.log.copy.disable=true", "delete.retention.ms=1",
		"min.cleanable.dirty.ratio=0")
	w.produce("t", "a=1", "b=1", "c=1")
	w.awaitPoint()
	w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "u"})
	w.produce("u", "a=2", "b=")
	w.until("the restored values are gone", func() bool { return slices.Index(w.read("u", 0), "a=2") == 1 })
}

func TestSecretTopicsReachNoStoreInClear(t *testing.T) {
	w := start(t, troupetest.Set("backup.secret.topics", "cards,both"), troupetest.Set("backup.offsets.topics", "both"))
	w.create("cards", 1, "remote.storage.enable=true")
	w.create("both", 1)
	w.create("open", 1, "remote.storage.enable=true")
	w.produce("cards", "made-up-card")
	w.produce("both", "made-up-card")
	again := w.restored(w.awaitPoint(), troupetest.Set("backup.enable", "true"))
	for _, w := range []*world{w, again} {
		w.expect("cards", "made-up-card")
		w.expect("both", "made-up-card")
		w.produce("open", "later")
		w.awaitUpload("open")
		w.awaitPoint()
		if w.inClear("made-up-card") || w.setting("cards", "remote.storage.enable") != "true" {
			t.Error("the secret is in clear, or the topic has lost its setting")
		}
	}
}

func TestATopicThatIsSecretByNowIsRestoredLocally(t *testing.T) {
	w := start(t)
	w.create("cards", 1)
	w.produce("cards", "made-up-card")
	again := w.restored(w.awaitPoint(), troupetest.Set("backup.secret.topics", "cards"))
	again.awaitIndependent()
	again.expect("cards", "made-up-card")
	if again.inClear("made-up-card") {
		t.Error("the secret is in clear")
	}
}

func TestEarlierUploadsOfASecretTopicAreReported(t *testing.T) {
	w := start(t)
	w.create("cards", 1, "remote.storage.enable=true")
	w.produce("cards", "first-card")
	w.awaitUpload("cards")
	w.awaitPoint()
	w.Stop(1)
	troupetest.Set("backup.secret.topics", "cards")(w.Cluster)
	w.Restart(1)
	w.produce("cards", "second-card")
	w.until("tiered storage and the backup report it", func() bool {
		problems := w.Node(1).RemoteStorage().Status(w.Node(1).Table()).Problems
		return len(problems) == 1 && problems[0].Kind == "exposed" && strings.Contains(w.status().Warning, "cards")
	})
	w.awaitPoint()
	if w.inClear("second-card") {
		t.Error("a later record is in clear")
	}
	w.replace("cards", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
	w.expect("cards", "first-card", "second-card")
}
