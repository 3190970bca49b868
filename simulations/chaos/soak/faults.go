package main

import (
	"fmt"
	"net/http"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/wire"
	"github.com/troupe-broker/troupe/simulations/process"
)

// faults end by themselves. Health must then pass again without an operator.
var faults = []*step{
	{name: "kill", run: (*world).kill},
	{name: "kill-all", run: (*world).killAll},
	{name: "kill-mirror", run: (*world).killMirror, gentle: true},
	{name: "hung-disk", run: (*world).hangDisk, gentle: true},
	{name: "full-disk", run: (*world).fillDisk, gentle: true},
	{name: "cut-links", run: breakLinks(wire.Way{Cut: true}), gentle: true},
	{name: "lossy-links", run: breakLinks(wire.Way{Delay: goodLink.Delay, Loss: 0.15}), gentle: true},
	{name: "slow-links", run: (*world).slowLinks, gentle: true},
	{name: "wrong-mtu", run: breakLinks(wire.Way{Delay: goodLink.Delay, MTU: 1200}), gentle: true},
	{name: "slow-store", run: (*world).slowStore, gentle: true},
	{name: "absent-store", run: (*world).stopStore, gentle: true},
	{name: "absent-database", run: (*world).stopDatabase, gentle: true},
	{name: "idle-writers", run: (*world).idleWriters, gentle: true},
}

// outage draws the length of a fault. The longer ones outlast stallMax.
func (w *world) outage(what string) time.Duration {
	d := w.seconds(4, 20)
	w.script.line("sleep %.1f  # %s", d.Seconds(), what)
	return d
}

func (w *world) kill() {
	n := pick(w, w.prod.nodes...)
	n.process.kill()
	w.rest(w.outage(n.name + " is down"))
	w.prod.start(n, "start")
}

func (w *world) killAll() {
	w.prod.killAll()
	for _, i := range w.rng.Perm(len(w.prod.nodes)) {
		w.rest(w.seconds(0, 3))
		w.prod.start(w.prod.nodes[i], "start")
	}
}

func (w *world) killMirror() {
	w.mirror.kill()
	w.rest(w.seconds(0, 3))
	w.startMirror()
}

// idleWriters pauses them until the transactional IDs of the applications and the connector have expired.
func (w *world) idleWriters() {
	idle := transactionalIDExpiry + 15*time.Second
	w.script.line("sleep %.0f  # nothing is written", idle.Seconds())
	w.apps.pause()
	w.rest(idle)
	w.apps.resume()
	w.rest(2 * time.Second)
}

func (w *world) hangDisk() {
	n := pick(w, w.prod.nodes...)
	d := w.outage("the disk of " + n.name + " hangs")
	n.disk.Hang(d)
	w.rest(d)
}

func (w *world) fillDisk() {
	n := pick(w, w.prod.nodes...)
	w.shell("fallocate -l 1G %[1]s/disk/ballast || cat /dev/zero >%[1]s/disk/rest || true", n.dir)
	w.rest(w.outage("the disk of " + n.name + " is full"))
	w.shell("rm %[1]s/disk/ballast %[1]s/disk/rest", n.dir)
}

// breakLinks affects the packets from a node to its peers, to it, or both, and sometimes those of its clients too.
func breakLinks(way wire.Way) func(*world) {
	return func(w *world) {
		n := pick(w, w.prod.nodes...)
		others := w.prod.hosts
		if way.Cut && w.rng.IntN(3) == 0 {
			others = append([]int{0}, others...)
		}
		direction := pick(w, "from", "to", "from and to")
		for _, host := range others {
			if direction != "to" {
				w.site.Set(n.host, host, way)
			}
			if direction != "from" {
				w.site.Set(host, n.host, way)
			}
		}
		defer w.site.repairLinks()
		w.rest(w.outage(fmt.Sprintf("packets %s %s and the hosts %v: %+v", direction, n.name, others, way)))
	}
}

// slowLinks delays the packets from a node's peers more and more, as a queue that fills does. No pause is long enough
// for a timeout, so the node falls behind without noticing.
func (w *world) slowLinks() {
	const step, interval, delayMax = 200 * time.Millisecond, 500 * time.Millisecond, 4 * time.Second
	n := pick(w, w.prod.nodes...)
	defer w.site.repairLinks()
	length := w.outage(fmt.Sprintf("packets from the peers to %s take up to %v", n.name, delayMax))
	delay := goodLink.Delay
	for range length / interval {
		delay = min(delay+step, delayMax)
		for _, host := range w.prod.hosts {
			w.site.Set(host, n.host, wire.Way{Delay: delay})
		}
		w.rest(interval)
	}
}

// slowStore delays the store's responses, and fails some writes before or after they have taken effect.
func (w *world) slowStore() {
	delay := w.seconds(0, 2)
	status := pick(w, http.StatusServiceUnavailable, process.ObjectDropped, process.ObjectUnanswered)
	for _, proxy := range w.site.proxies {
		proxy.SetLatency(delay)
		proxy.Fail(process.ObjectPut, status, 5)
	}
	defer func() {
		for _, proxy := range w.site.proxies {
			proxy.SetLatency(0)
			proxy.Fail(process.ObjectPut, 0, 0)
		}
	}()
	w.rest(w.outage(fmt.Sprintf("the store takes %v, and five writes of each node get %d", delay, status)))
}

// noticeMax is how long health may pass while restore points or captured changes have stopped.
const noticeMax = 20 * time.Second

func (w *world) stopStore() {
	w.site.server.Kill()
	w.outageOf("the store has been down")
	w.must(w.site.server.Start())
}

func (w *world) stopDatabase() {
	w.shop.server.Kill()
	w.outageOf("the connector's database has been down")
	w.must(w.shop.server.Start())
}

// outageOf lasts until health has failed, if it is one of the longer ones.
func (w *world) outageOf(what string) {
	began := time.Now()
	d := w.outage(what)
	w.rest(d)
	if d < stallMax {
		return
	}
	for !w.watch.failedSince(began) {
		if time.Since(began) > noticeMax {
			w.report(health, "health passes, although %s for %v", what, noticeMax)
			return
		}
		w.rest(time.Second)
	}
}
