package cli

import (
	"strings"
	"testing"
)

func TestMigrateExitCodesAreTrue(t *testing.T) {
	from, to, clusters, run := mirrored(t)
	run("topic create orders bills -b "+from.open, 0)
	run("produce orders -b "+from.open, 0)
	for _, bad := range []string{
		"plan --topics (", "plan --skip topics", "start --throttle -1", "verify --accept orders", "cutover --topics=",
		"cutover --failover --wait 1s", "plan --kafka-metadata " + t.TempDir(), "status -b " + to.open,
	} {
		run("migrate "+bad+clusters, 2)
	}
	run("migrate plan --from "+to.open+" --to "+to.open, 2, "the same cluster")
	run("migrate cutover"+clusters, 3, "troupe migrate start")
	run("migrate start --topics order"+clusters, 4, "no source topic matches")
	run("migrate plan -o json"+clusters, 0, `"state": "copied"`, "alice")
	run("migrate start --once --topics orders --throttle 100000"+clusters, 0, "100%", "not selected by --topics")
	run("migrate status --wait"+clusters, 0, "following")
	run("migrate verify"+clusters, 0, "verified")
	run("produce orders -b "+from.open, 0)
	run("migrate status"+clusters, 4, "nothing is copying")
	run("migrate verify"+clusters, 4, "are not copied")
	run("migrate cutover --topics bills"+clusters, 3)
	run("migrate cutover --still 0 --dry-run"+clusters, 0, "would be cut over")
	run("migrate cutover --still 0"+clusters, 0, "cut over 1 topic")
	run("produce orders -b "+to.open, 0)
	run("migrate rollback"+strings.NewReplacer("--from", "--to", "--to", "--from").Replace(clusters), 3, "old cluster")
	run("migrate rollback --still 0"+clusters, 0, "rolled back 1 topic")
	run("migrate status -o json"+clusters, 0, `"offsets": 150`, `"lag": 0`)
}
