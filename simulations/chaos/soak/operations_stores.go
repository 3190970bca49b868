package main

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

func (w *world) moveStore() {
	if w.rng.IntN(3) == 0 {
		w.moveBackup()
		return
	}
	c := w.prod
	previous := c.prefixOf("remote.storage.url")
	c.configure(map[string]string{
		"remote.storage.url":          fmt.Sprintf("%s%s-%d", bucketURL, c.name, w.rng.IntN(1e9)),
		"remote.storage.previous.url": bucketURL + previous,
	})
	c.roll(c.awaitHealth)
	c.troupe("cluster tiering move-status --wait %v", patience)
	// The nodes lose the setting at their next restart.
	c.configure(map[string]string{"remote.storage.previous.url": ""})
	w.site.remove(previous + "/")
}

// moveBackup follows "Moving the backup" in docs/backup.md.
func (w *world) moveBackup() {
	c := w.prod
	previous, next := c.prefixOf("backup.url"), fmt.Sprint("backup-", w.rng.IntN(1e9))
	series := "/backups/" + c.awaitPoint().Series + "/"
	w.site.copy(previous+series+"catalog/", next+series+"catalog/")
	w.rest(w.seconds(0, 15)) // restore points expire during the copy of a large backup
	w.site.copy(previous+series, next+series, "catalog", "acks")
	c.configure(map[string]string{"backup.url": bucketURL + next})
	c.roll(func() {
		w.await(health, "checks other than that of the backup fail", func() error {
			r := c.try("cluster health -o json")
			if slices.ContainsFunc(failing(r), func(row healthCheck) bool { return row.Check != "backup" }) {
				return fmt.Errorf("%v", failing(r))
			}
			return nil
		})
	})
	c.awaitPoint()
	c.troupe("backup list --config %s.properties --limit 0", c.name)
	w.site.remove(previous + "/")
	w.adopt("owned/cluster/backup.series")
}

// restoreTopic deletes a topic, and follows "A topic was deleted" in docs/backup.md.
func (w *world) restoreTopic() {
	c := w.prod
	topic := pick(w, orders, orders, payments, items, totals)
	if w.beforeUpgrade() {
		topic = orders // the last release changes the settings of a topic that is not tiered
	}
	w.apps.stop()
	c.awaitPoint()
	c.troupe("topic delete %s --yes", topic)
	w.rest(w.seconds(0, 4))
	point := c.lastPointOf(topic)
	c.troupe("topic restore %s --groups --dry-run%s", topic, point)
	c.troupe("topic restore %s --groups --wait %v%s", topic, patience, point)
	w.adopt("id/" + topic)
	switch {
	case topic != orders && topic != items:
	case c.old || w.rng.IntN(2) == 0:
		w.renameTables(topic)
	default:
		w.rebuildTable(topic)
	}
	if slices.Contains(ledgerTopics, topic) {
		w.standby.troupe("topic delete %s --yes", topic) // docs/mirroring.md: it is then copied again
	}
	w.apps.start(c)
}

// lastPointOf returns the flag that chooses the latest of several topics of one name, if the backup has several.
func (c *cluster) lastPointOf(topic string) string {
	r := c.try("topic restore %s --dry-run", topic)
	if r.code == 0 || !strings.Contains(r.stderr, "--point") {
		return ""
	}
	last := 0
	for _, match := range pointNumber.FindAllStringSubmatch(r.stderr, -1) {
		number, _ := strconv.Atoi(match[1])
		last = max(last, number)
	}
	return fmt.Sprint(" --point ", last)
}

var pointNumber = regexp.MustCompile(`(\d+) \(`)

// restoreCluster loses all nodes while the applications write, and follows "The cluster is lost" in docs/backup.md.
func (w *world) restoreCluster() {
	c := w.prod
	safe := w.ledger.Number()
	series := c.awaitPoint().Series
	w.rest(w.seconds(0, 3))
	w.apps.running.crashed.Store(true)
	w.mirror.kill()
	c.destroy()
	w.apps.crash()
	w.watch.stopCanary()
	tiered := c.prefixOf("remote.storage.url") + "/"
	original := w.site.directories(tiered)

	restore := fmt.Sprintf("restore %s --series %s", c.settings["backup.url"], series)
	c.troupe("%s --config %s.properties --dry-run", restore, c.name)
	c.bootstrap(nodesMin+w.rng.IntN(2), restore+pick(w, "", " --branch=false"))
	w.watch.startCanary()
	w.ledger.Rewind(safe, c.awaitLogs())
	w.settle(c)
	w.apps.start(c)
	c.awaitWorkers()
	w.renameTables(orders, items)
	c.awaitPoint()

	w.site.remove(c.prefixOf("backup.url") + "/backups/" + series + "/")
	for _, directory := range original {
		w.site.remove(directory)
	}
	w.expectNodes()
	w.adopt("cluster-id", "id/__", "owned/cluster/backup.series")
	w.replaceMirror()
}

// branch starts a branch with production's settings file, as for the drill in docs/branches.md, and writes to it.
func (w *world) branch() {
	w.settle(w.prod)
	series := w.prod.awaitPoint().Series
	tiered := w.prod.prefixOf("remote.storage.url") + "/"
	before := w.site.directories(tiered)
	w.apps.resume()

	b := w.newCluster("branch", w.prod.binary, spareHost)
	b.settings = map[string]string{}
	b.configure(w.prod.settings)
	b.lastID = w.rng.IntN(w.prod.lastID + 1)
	defer b.destroy()
	flags := pick(w, "--branch", "--no-copy", "--topics orders,payments")
	b.bootstrap(1, fmt.Sprintf("restore %s --series %s %s", b.settings["backup.url"], series, flags))
	all := b.awaitLogs()
	w.ledger.DropUnsettled(all)
	if err := w.compareLogs(all); err != nil {
		w.fail(records, "the branch differs from production:\n%v", err)
	}
	b.troupe("topic trim %s --to end --yes", payments)
	b.troupe("topic delete %s --yes", orders)
	w.rest(w.seconds(3, 8))
	b.destroy()
	w.site.remove(w.prod.prefixOf("backup.url") + "/backups/" + series + "/pins/") // or they stay for a day
	for _, directory := range w.site.directories(tiered + "restored/") {
		if !slices.Contains(before, directory) {
			w.site.remove(directory)
		}
	}
}
