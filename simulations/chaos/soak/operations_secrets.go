package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// rotateCertificates replaces the files, which docs/tls.md says are reloaded within 5 s.
func (w *world) rotateCertificates() {
	hostname, err := os.Hostname()
	w.must(err)
	for _, n := range w.prod.nodes {
		w.shell("rm -f %s/tls.pem", n.dir)
		w.prod.troupe("cert issue broker --dir secure --host %v,%s,localhost,127.0.0.1,::1 --out %s/tls.pem",
			w.site.Hosts[n.host].Addr, hostname, n.dir)
		w.shell("cp %s/tls.pem %[2]s/new.pem && mv %[2]s/new.pem %[2]s/broker.pem", n.dir, n.metadataDir()+"/secure")
	}
	for _, n := range w.prod.nodes {
		file := w.path(n.dir, "tls.pem")
		issued, err := tls.LoadX509KeyPair(file, file)
		w.must(err)
		for _, port := range []int{kafkaPort, registryPort, workerPort} {
			w.awaitFor(15*time.Second, commands, n.name+" does not load its new certificate", func() error {
				conn, err := tls.Dial("tcp", w.site.address(n.host, port), w.tlsConfig())
				if err != nil {
					return err
				}
				defer func() { _ = conn.Close() }()
				if !conn.ConnectionState().PeerCertificates[0].Equal(issued.Leaf) {
					return fmt.Errorf("port %d has the old one", port)
				}
				return nil
			})
		}
	}
}

// rotatePasswords changes those of the applications and the database in their files, and applies them.
func (w *world) rotatePasswords() {
	w.apps.stop()
	users := []string{appUser, probeUser}
	old, fresh := map[string]string{}, map[string]string{}
	for _, name := range append(users, databaseUser) {
		old[name], fresh[name] = w.planted.get(name), newSecret()
		w.write(name+".password", fresh[name]+"\n")
	}
	w.shop.sql("ALTER ROLE %s PASSWORD '%s'", databaseUser, fresh[databaseUser])
	w.apply("--update-secrets")
	for name, password := range fresh {
		w.planted.set(name, password)
	}
	for _, n := range w.prod.nodes {
		for _, user := range users {
			w.awaitFor(5*time.Second, secrets, n.name+" does not have the new password of "+user, func() error {
				if err := w.authenticate(n, user, old[user]); !errors.Is(err, kerr.SaslAuthenticationFailed) {
					return fmt.Errorf("the old one gives %v", err)
				}
				return w.authenticate(n, user, fresh[user])
			})
		}
	}
	w.apps.start(w.prod)
}

// rotateKeys rotates the backup's key as in docs/backup.md, and sometimes peer.secret as in docs/security.md.
func (w *world) rotateKeys() {
	c := w.prod
	if w.rng.IntN(4) == 0 || w.beforeUpgrade() { // the last release pauses its backup for a new key
		old, fresh := c.settings["peer.secret"], newSecret()
		w.planted.set("peer-secret", fresh)
		for _, round := range [][2]string{{old, fresh}, {fresh, old}, {fresh, ""}} {
			c.configure(map[string]string{"peer.secret": round[0], "peer.secret.accepted": round[1]})
			c.roll(c.awaitHealth)
		}
		return
	}
	keys := strings.Split(c.settings["backup.encryption.key"], ",")
	if time.Since(w.keyRotated) > 2*backupRetention {
		keys = keys[:1]
	}
	w.planted.set("backup-key", newSecret())
	keys = slices.Insert(keys, 0, w.planted.get("backup-key"))
	c.configure(map[string]string{"backup.encryption.key": strings.Join(keys, ",")})
	c.roll(c.awaitHealth)
	w.keyRotated = time.Now()
}
