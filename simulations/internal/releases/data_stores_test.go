package releases

import (
	"fmt"
	"strings"
	"testing"
)

const testKey = "0123456789abcdef0123456789abcdef"

// objectStores enables tiered storage and backups, each in a directory. A cluster stores these URLs, so they must stay
// the same wherever an archive is unpacked.
var objectStores = map[string]string{
	"remote.storage.url":                  "file:///proc/self/cwd/tiered",
	"remote.storage.upload.interval.ms":   "1000",
	"remote.log.manager.task.interval.ms": "100",
	"log.retention.check.interval.ms":     "100",
	"backup.enable":                       "true",
	"backup.url":                          "file:///proc/self/cwd/backup",
	"backup.interval.ms":                  "1000",
	"backup.retention.ms":                 "-1",
	"backup.encryption.key":               testKey,
}

func (d *deployment) produceLines(topic, text string) {
	cmd := d.cli("produce " + topic)
	cmd.Stdin = strings.NewReader(text)
	run(d.t, cmd)
}

// tieredTopic leaves records that are only in the object store.
var tieredTopic = fixture{
	level: 4,
	store: func(d *deployment) {
		d.createTopic("tiered -p 1 -c remote.storage.enable=true -c local.retention.ms=100")
		d.produceLines("tiered", "0\n1\n")
		d.await("local log start offset", 2, func() (any, error) {
			starts, err := d.admin.ListLocalLogStartOffsets(d.ctx, "tiered")
			return starts["tiered"][0].Offset, err
		})
	},
	verify: func(d *deployment) {
		d.produceLines("tiered", fmt.Sprintln(2+d.stored.Round))
		d.consume("tiered", numbers(2+d.stored.Round))
	},
}

// backups leaves a restored topic, and a deleted one that only a restore point has.
var backups = fixture{
	level: 4,
	store: func(d *deployment) {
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
	},
	verify: func(d *deployment) {
		d.consume("restored", "a b")
		if d.stored.Round == 0 {
			run(d.t, d.cli("topic restore deleted --wait 1m"))
		}
		d.consume("deleted", "a b")
	},
}

// Release 0.4.0 turns tiering on for a restored topic. Its records must stay when the original file turns it off.
func TestApplyKeepsATopicRestoredAtLevel4(t *testing.T) {
	t.Parallel()
	d := archive{release: "0.4.0", level: 4, nodes: 1, ending: "stopped"}.unpack(t, current(t))
	d.start(current(t))
	d.await("apply", nil, func() (any, error) {
		cmd := d.cli("apply -f - --yes")
		cmd.Stdin = strings.NewReader(
			"{kind: Topic, name: restored, config: {remote.storage.enable: false, remote.log.delete.on.disable: true}}")
		_, err := output(cmd)
		return nil, err
	})
	backups.verify(d)
}
