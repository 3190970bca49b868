package main

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/growth"
	"github.com/troupe-broker/troupe/simulations/internal/ledger"
)

// setUp starts everything, with production on a binary.
func (w *world) setUp(binary string) {
	w.planted, w.ledger, w.expected = newPlanted(), ledger.New(), state{}
	w.watch = &watch{
		w: w, clientLog: w.openLog("go-clients"), healthLog: w.openLog("health"),
		series: map[measure]map[string][]growth.Point{},
	}
	w.apps = w.newApps()
	w.apps.pause()
	w.startSite()
	var hosts []int
	for host := range productionHosts {
		hosts = append(hosts, host+1)
	}
	w.prod = w.newCluster("production", binary, hosts...)
	w.standby = w.newCluster("standby", w.binary, standbyHost)
	w.plantSecrets()
	w.tables = w.startTables()
	together(w.compileJava, func() { w.shop = w.startShop() }, w.startProduction)
	w.startStandby()

	w.declared = w.newManifest()
	w.prod.troupe("group alter workers -c share.auto.offset.reset=earliest -c share.isolation.level=read_committed")
	if w.prod.old {
		w.applyFlags = "--ignore-setting backup.series|remote.storage.enable"
	}
	w.apply("")
	if !w.beforeUpgrade() {
		w.applyFlags = ""
	}
	w.apps.useSchema()
	w.startMirror()
	w.apps.start(w.prod)
	w.startWatching()
	w.awaitChangelogs()
	w.adopt("")
	w.declared.expect(w.expected)
	w.expectNodes()
}

func (w *world) plantSecrets() {
	w.prod.troupe("cert init secure")
	password, err := os.ReadFile(w.path("secure/admin.password"))
	w.must(err)
	w.planted.set("admin", strings.TrimSpace(string(password)))
	for _, name := range []string{appUser, probeUser, intruder, databaseUser, "peer-secret", "backup-key", "card"} {
		w.planted.set(name, newSecret())
	}
	for _, name := range []string{"admin", appUser, probeUser, intruder, databaseUser} {
		w.write(name+".password", w.planted.get(name)+"\n")
	}
}

func (w *world) startProduction() {
	c := w.prod
	c.settings = c.productionSettings()
	if !w.beforeUpgrade() {
		maps.Copy(c.settings, tierNewTopics)
	}
	c.configure(nil)
	c.bootstrap(w.firstSize, "start")
	c.awaitWorkers()
}

// awaitWorkers waits for the Connect workers of a new cluster, which start after their brokers.
func (c *cluster) awaitWorkers() {
	c.w.await(commands, "the Connect worker does not start", func() error {
		return c.query("export --kind connector").err()
	})
}

func (w *world) startWatching() {
	w.watch.startCanary()
	go w.shop.change()
	go every(w.ctx, 2*time.Second, w.watch.checkHealth)
	go every(w.ctx, 3*time.Second, w.watch.sampleLatency)
	go every(w.ctx, 5*time.Second, w.watch.sampleNodes)
	go every(w.ctx, 15*time.Second, w.watch.sampleStore)
	go every(w.ctx, 15*time.Second, w.watch.sampleSnapshots)
	go every(w.ctx, 15*time.Second, w.watch.sampleHeaps)
	go every(w.ctx, 30*time.Second, w.watch.sampleGoroutines)
	if w.beforeUpgrade() {
		w.prod.churn() // only once: the last release fails to drain a node while a topic is deleted
	} else {
		w.startChurn()
	}
	go every(w.ctx, 2*time.Second, w.standby.churn)
	for host := 1; host <= spareHost; host++ {
		go w.intrude(host)
	}
}

// awaitChangelogs expects the topics that the running applications create.
func (w *world) awaitChangelogs() {
	changelogs := []string{"tally-sums-changelog"}
	if w.apps.running.actors {
		changelogs = append(changelogs, "bank-state-changelog")
	}
	for _, name := range changelogs {
		w.await(health, fmt.Sprintf("no application creates %s", name), func() error {
			return w.prod.query("topic describe " + name).err()
		})
		w.adopt("topic/"+name, "id/"+name, "config/"+name)
	}
}

// tearDown ends what the end of the namespaces would leave behind.
func (w *world) tearDown() {
	for _, c := range []*cluster{w.prod, w.standby} {
		if c == nil {
			continue
		}
		for _, n := range c.nodes {
			n.disk.Heal()
			if n.process != nil {
				n.process.kill()
			}
			_ = n.disk.Close()
		}
	}
	if w.shop != nil {
		w.shop.close()
	}
	if w.site != nil && w.site.store != nil {
		w.site.server.Kill()
	}
}

func (w *world) startChurn() { go every(w.ctx, 3*time.Second, w.prod.churn) }
