package main

import (
	"fmt"
	"maps"
	"strings"
)

// restart is the rolling restart of docs/clusters.md, with or without maintenance.
func (w *world) restart() {
	c := w.prod
	if w.rng.IntN(3) > 0 {
		c.roll(c.awaitHealth)
		return
	}
	n := pick(w, c.nodes...)
	c.troupe("cluster maintenance %d", n.id)
	n.process.stop()
	w.rest(w.seconds(1, 6))
	c.start(n, "start")
	c.awaitHealth()
	c.troupe("cluster maintenance %d --end", n.id)
}

func (w *world) beforeUpgrade() bool { return w.prod.binary != w.binary }

// upgrade is the rolling upgrade of docs/upgrades.md. The new settings follow at the next restart of each node.
func (w *world) upgrade() {
	c := w.prod
	c.use(w.binary)
	w.applyFlags = ""
	w.startChurn()
	c.roll(c.awaitHealth)
	c.troupe("cluster upgrade --dry-run")
	c.troupe("cluster upgrade")
	settings := maps.Clone(newerSettings)
	maps.Copy(settings, tierNewTopics)
	maps.Copy(settings, expireTransactionalIDs)
	c.configure(settings)
	c.roll(c.awaitHealth)
	if !w.apps.running.actors {
		w.apps.running.actors = true
		w.apps.running.startActors()
		w.awaitChangelogs()
	}
}

func (w *world) expectNodes() {
	w.expected.replace("node/", nil)
	for _, n := range w.prod.nodes {
		w.expected[fmt.Sprint("node/", n.id)] = w.site.Hosts[n.host].Addr.String()
	}
}

func (w *world) addNode() {
	c := w.prod
	n := c.addNode()
	c.start(n, "start")
	w.await(commands, "the new node does not join", func() error {
		n.process.mustRun()
		return c.query("cluster info --timeout 1s -b " + w.site.address(n.host, kafkaPort)).err()
	})
	c.saveProfile()
	w.expectNodes()
}

// drainNode follows "Remove nodes" in docs/clusters.md.
func (w *world) drainNode() {
	c := w.prod
	n := pick(w, c.nodes...)
	c.troupe("cluster decommission %d", n.id)
	n.process.stop()
	c.troupe("cluster decommission %d", n.id)
	c.discard(n)
	c.saveProfile()
	w.expectNodes()
}

// replaceNode follows "A node is replaced" in docs/recovery.md.
func (w *world) replaceNode() {
	c := w.prod
	lost := pick(w, c.nodes...)
	lost.process.kill()
	c.discard(lost)
	c.saveProfile()
	w.await(health, "the killed node is not fenced", func() error {
		r := c.query("cluster nodes")
		if !strings.Contains(r.stdout, "fenced") {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
	c.troupe("cluster remove-node %d --dry-run", lost.id)
	c.troupe("cluster remove-node %d --yes", lost.id)
	w.addNode()
	c.awaitHealth()
	c.troupe("cluster verify")
}

// replaceDisk follows the two runbooks for a replaced disk in docs/recovery.md.
func (w *world) replaceDisk() {
	c := w.prod
	n := pick(w, c.nodes...)
	n.process.kill()
	w.must(n.disk.Close())
	w.script.line("# %s gets an empty disk", n.name)
	c.mountDisk(n)
	if n.twoDisks {
		w.shell(`sed -i '\|"%s"|d' %s/directories-checkpoint`, w.path(n.dataDir()), n.metadataDir())
	} else {
		w.shell("cp -r secure %s/", n.metadataDir())
	}
	c.start(n, "start")
	c.awaitHealth()
	c.troupe("cluster verify")
}
