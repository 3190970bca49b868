package releases

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/process"
)

// useObjectStores enables tiered storage and backups, each in a directory.
func (d *deployment) useObjectStores() {
	maps.Copy(d.settings, map[string]string{
		"remote.storage.url":                  "file://" + filepath.Join(d.dir, "tiered"),
		"remote.storage.upload.interval.ms":   "1000",
		"remote.log.manager.task.interval.ms": "100",
		"log.retention.check.interval.ms":     "100",
		"backup.enable":                       "true",
		"backup.url":                          "file://" + filepath.Join(d.dir, "backup"),
		"backup.interval.ms":                  "1000",
		"backup.encryption.key":               strings.Repeat("0123456789abcdef", 2),
	})
}

func (d *deployment) produceLines(topic, text string) {
	cmd := d.cli("produce " + topic)
	cmd.Stdin = strings.NewReader(text)
	run(d.t, cmd)
}

// tieredTopic leaves records that are only in the object store.
func tieredTopic(d *deployment) func() {
	d.createTopic("tiered -p 1 -c remote.storage.enable=true -c local.retention.ms=100")
	d.produceLines("tiered", "a\nb\n")
	d.await("local log start offset", 2, func() (any, error) {
		starts, err := d.admin.ListLocalLogStartOffsets(d.ctx, "tiered")
		return starts["tiered"][0].Offset, err
	})
	return func() {
		d.produceLines("tiered", "c\n")
		d.consume("tiered", "a b c")
	}
}

// backups leaves a restored topic, and a deleted one that only a restore point has.
func backups(d *deployment) func() {
	for _, topic := range []string{"restored", "deleted"} {
		d.createTopic(topic + " -p 1")
		d.produceLines(topic, "a\nb\n")
	}
	d.await("a restore point", nil, func() (any, error) {
		_, err := output(d.cli("backup status --wait 30s"))
		return nil, err
	})
	run(d.t, d.cli("topic delete restored deleted --yes"))
	run(d.t, d.cli("topic restore restored --wait 1m"))
	return func() {
		d.consume("restored", "a b")
		run(d.t, d.cli("topic restore deleted --wait 1m"))
		d.consume("deleted", "a b")
	}
}

// Release 0.4.0 turns tiering on for a restored topic. Its records must stay when the original file turns it off.
func TestApplyKeepsARestoredTopicOfOlderReleases(t *testing.T) {
	t.Parallel()
	d := deployBrokers(t, release(t, level4), 1, level4)
	verify := backups(d)
	apply := func() error {
		cmd := current(t).command(d.ctx, "apply -f - --yes -b "+d.addr(kafkaPort))
		cmd.Stdin = strings.NewReader(
			"{kind: Topic, name: restored, config: {remote.storage.enable: false, remote.log.delete.on.disable: true}}")
		_, err := output(cmd)
		return err
	}
	d.end((*process.Broker).Stop)
	d.start(current(t))
	d.await("apply", nil, func() (any, error) { return nil, apply() })
	verify()
}
