package main

import (
	"strings"
)

// mirrorFlags name the clusters. The mirror has a profile of its own, whose addresses stay valid.
const mirrorFlags = "--from everywhere --to standby"

// startStandby starts a cluster of one node, which keeps running for the whole run.
func (w *world) startStandby() {
	c := w.standby
	c.settings = c.commonSettings()
	c.configure(nil)
	c.bootstrap(1, "start")
	c.troupe("user create %s --new-password-file %s.password", intruder, intruder)
	c.troupe("topic create %s", canary)
	c.troupe("profile create everywhere -b %s --tls-ca secure/ca.pem --user admin --password-file admin.password",
		strings.Join(w.prod.addresses(kafkaPort), ","))
}

func (w *world) startMirror() {
	line := "mirror " + mirrorFlags + " --keep-offsets --topics " + strings.Join(ledgerTopics, ",")
	w.mirror = w.standby.background("mirror", 0, nil, line)
}

// replaceMirror mirrors a new cluster under the old alias, as docs/mirroring.md says. The mirror has stopped.
func (w *world) replaceMirror() {
	w.standby.troupe("topic delete --yes --regex mm2-.* .*checkpoints.* %s", strings.Join(ledgerTopics, " "))
	w.startMirror()
}

// migrate moves the applications to a new cluster and back, by the steps of docs/migration.md.
func (w *world) migrate() {
	target := w.newCluster("target", w.prod.binary, spareHost)
	target.settings = target.servingSettings()
	target.configure(nil)
	defer target.destroy()
	target.bootstrap(1, "start")
	for _, user := range []string{appUser, probeUser, intruder} {
		target.troupe("user create %s --new-password-file %s.password", user, user)
	}

	const clusters = "--from production --to target"
	const topics = " --topics orders,payments,totals,balances,tally-.*,bank-.*"
	target.troupe("migrate plan %s", clusters+topics)
	copier := target.background("migrate", 0, nil, "migrate start "+clusters+topics)
	defer copier.kill()
	w.await(commands, "the migration does not begin", func() error {
		copier.mustRun()
		return target.query("topic describe " + orders).err()
	})
	target.troupe("migrate status %s --wait", clusters)
	target.troupe("migrate verify %s", clusters)
	w.apps.stop()
	target.troupe("migrate cutover %s", clusters)

	w.apps.start(target)
	w.rest(w.seconds(4, 7))
	w.settle(target)
	w.checkApplications()

	w.apps.resume()
	w.rest(w.seconds(1, 2))
	w.apps.stop()
	w.watch.rollbacks.Add(1)
	target.troupe("migrate rollback %s", clusters)
	w.apps.start(w.prod)
	copier.stop()
	target.destroy()
	w.site.remove(target.name + "/")
}
