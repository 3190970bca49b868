package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// verifyScript has the statements of one database.
type verifyScript struct {
	source     func(*testing.T) source
	columns    string
	values     [2]string // usual ones, and those that need NAME_text
	connectors settings
}

var verifyScripts = map[string]verifyScript{
	"postgres": {
		source: postgresSource,
		columns: "price numeric(8,2), at timestamptz, day date, tags text[], doc jsonb, f real, b bytea, " +
			"span interval, n numeric, u uuid, place point",
		values: [2]string{
			`1.5, now(), '2026-03-01', '{a,NULL}', '{"a": 1}', 0.1, '\x00ff', '1 day', 1.50, ` +
				`gen_random_uuid(), '(1,2)'`,
			`'NaN', 'infinity', NULL, '{}', NULL, 'NaN', '', '1 month', 'NaN', NULL, NULL`,
		},
		connectors: pipelines["routed"],
	},
	"mariadb": {
		source: mariaSource,
		columns: "price decimal(8,2), at datetime(6), day date, span time, doc json, f float, b blob, " +
			"n bigint unsigned",
		values: [2]string{
			`1.5, now(6), '2026-03-01', '10:00:00', '{"a": 1}', 0.1, x'00ff', 7`,
			`NULL, NULL, '0000-00-00', '100:00:00', NULL, NULL, '', 18446744073709551615`,
		},
		connectors: pipelines["flat"],
	},
}

// Each source has a table of the broker and one of iceberg-sink. A rebuild repairs what verify has found.
func TestVerifyComparesADatabaseWithItsTables(t *testing.T) {
	t.Parallel()
	for name, script := range verifyScripts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVerifyRun(t, script)
			v.expect()
			v.underLoad(func() { v.expect() })
			v.changeUnseen("UPDATE items SET v = -1 WHERE id = 101", "INSERT INTO items (id) VALUES (1000)",
				"DELETE FROM items WHERE id = 103")
			v.underLoad(func() { v.expect("changed id=101", "extra id=103", "missing id=1000") })

			v.cancelRebuild()
			v.must("topic", "rebuild", v.topic, "--brokers", v.broker)
			putConnector(t, v.worker, "lake", with(v.sink, settings{"iceberg.rebuild.id": "1"}))
			testkit.Eventually(t, func() error { return errors.Join(v.verify(nil), v.verify(nil, "lake")) })

			v.must("topic", "rebuild", v.topic, "--brokers", v.broker, "-c", "iceberg.mode=append")
			if err := v.verify(nil); err == nil || !strings.Contains(err.Error(), "append mode") {
				t.Fatalf("a table in append mode: %v", err)
			}

			v.denyRead()
			for _, sink := range [][]string{nil, {"lake"}} {
				if err := v.verify(nil, sink...); err == nil || !strings.Contains(err.Error(), "lacks READ") {
					t.Fatalf("a table without READ: %v", err)
				}
			}
		})
	}
}

type verifyRun struct {
	source
	t                     *testing.T
	script                verifyScript
	broker, worker, topic string
	sink                  settings
}

func newVerifyRun(t *testing.T, script verifyScript) *verifyRun {
	v := &verifyRun{source: script.source(t), t: t, script: script}
	listener, users := testkit.Address(t), filepath.Join(t.TempDir(), "users")
	must(t, os.WriteFile(users, []byte("tester: only-for-this-test\n"), 0o600))
	v.worker = "tester:only-for-this-test@" + listener
	registry := "http://" + testkit.Address(t)
	broker := start(t, settings{
		"iceberg.storage.url": "file://" + t.TempDir(), "connect.enable": "true", "log.durability": "os",
		"connect.listeners": "http://" + listener, "schema.registry.listeners": registry,
		"group.initial.rebalance.delay.ms": "0", "log.iceberg.commit.interval.ms": "200",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
		"connect.offset.storage.partitions": "1", "connect.offset.flush.interval.ms": "200",
		"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found": "true", "connect.rest.basic.auth.file": users,
	}, process.Troupe(troupe(t), testkit.Address(t), ""))
	v.broker, v.topic = broker.Addrs()[0], "routed."+v.schema+".items"
	config := with(with(v.connector, script.connectors), settings{
		"topic.prefix": "routed", "table.include.list": v.schema + ".items", "database.hostname": "127.0.0.1",
		"poll.interval.ms": "50", "column.exclude.list": v.schema + ".items.secret",
		"incremental.snapshot.chunk.size": "100",
	})
	if v.postgres {
		v.topic = "items"
		config["key.converter.schema.registry.url"], config["value.converter.schema.registry.url"] = registry, registry
	}
	createTopic(t, broker.Addrs(), registry, v.topic, settings{"iceberg.enable": "true", "iceberg.mode": "upsert"})
	v.exec("CREATE TABLE items (id int PRIMARY KEY, v int, secret text, " + script.columns + ")")
	var rows []string
	for id := range 200 {
		rows = append(rows, fmt.Sprintf("(%d, 0, 's', %s)", id, script.values[id%2]))
	}
	v.exec("INSERT INTO items VALUES " + strings.Join(rows, ", "))
	v.sink = settings{
		"connector.class": "iceberg-sink", "topics": v.topic, "iceberg.storage.url": "file://" + t.TempDir(),
		"iceberg.mode": "upsert", "iceberg.commit.interval.ms": "200", "iceberg.schema.registry.url": registry,
	}
	putConnector(t, v.worker, "lake", v.sink)
	putConnector(t, v.worker, "shop", config)
	return v
}

func (v *verifyRun) exec(statement string) {
	_, err := v.db.ExecContext(bounded(v.t), statement)
	must(v.t, err)
}

func (v *verifyRun) must(arguments ...string) {
	_, err := command(v.t, arguments...)
	must(v.t, err)
}

// verify fails unless the command reports exactly some differences, and has the exit code for that.
func (v *verifyRun) verify(want []string, sink ...string) error {
	arguments := slices.Concat([]string{"connect", "verify", "shop"}, sink)
	out, err := command(v.t, append(arguments, "--worker", "http://"+v.worker, "-o", "json")...)
	var reports []connect.TableReport
	if json.Unmarshal([]byte(out), &reports) != nil || len(reports) != 1 {
		return fmt.Errorf("%s: %w", out, err)
	}
	var got []string
	for _, d := range reports[0].Differences {
		got = append(got, d.Kind+" "+d.Key)
	}
	slices.Sort(got)
	if r := reports[0]; !slices.Equal(got, want) || r.Error != "" || r.Rows != 200 || (err == nil) != (want == nil) ||
		!slices.Equal(r.Uncompared, []string{"secret"}) {
		return fmt.Errorf("%v: want %q, got %.1500s (exit 0: %t)", sink, want, out, err == nil)
	}
	return nil
}

func (v *verifyRun) expect(differences ...string) {
	v.t.Helper()
	must(v.t, errors.Join(v.verify(differences), v.verify(differences, "lake")))
}

// cancelRebuild cancels one that waits for the stopped connector.
func (v *verifyRun) cancelRebuild() {
	v.must("connect", "stop", "shop", "--worker", "http://"+v.worker)
	v.must("topic", "rebuild", v.topic, "--brokers", v.broker, "--no-wait")
	if err := v.verify(nil); err == nil || !strings.Contains(err.Error(), "being rebuilt") {
		v.t.Fatalf("a table during its rebuild: %v", err)
	}
	v.must("topic", "rebuild", v.topic, "--brokers", v.broker, "--cancel")
	v.must("connect", "resume", "shop", "--worker", "http://"+v.worker)
}

// denyRead leaves the worker's user all other permissions on the topic.
func (v *verifyRun) denyRead() {
	const user = "User:ANONYMOUS"
	admin := kadm.NewClient(dial(v.t, []string{v.broker}))
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow(user).Operations(kadm.OpAll), kadm.NewACLs().Deny(user).Operations(kadm.OpRead),
	} {
		created, err := admin.CreateACLs(bounded(v.t), acls.Topics(v.topic).ResourcePatternType(kadm.ACLPatternLiteral))
		must(v.t, err)
		must(v.t, created[0].Err)
	}
}

// underLoad keeps changing the rows below 100.
func (v *verifyRun) underLoad(run func()) {
	ctx, cancel := context.WithCancel(v.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	load.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			if _, err := v.db.Exec(fmt.Sprint("UPDATE items SET v = v + 1 WHERE id = ", n%100)); err != nil {
				v.t.Error(err)
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	run()
}

// changeUnseen runs statements for which the connector gets no events. In PostgreSQL the catalog calls the table
// unlogged within their transaction, since the connector notices any DDL that would do that.
func (v *verifyRun) changeUnseen(statements ...string) {
	if v.postgres {
		persistence := "UPDATE pg_class SET relpersistence = '%c' WHERE relname = 'items'"
		statements = slices.Concat([]string{"BEGIN", fmt.Sprintf(persistence, 'u')}, statements,
			[]string{fmt.Sprintf(persistence, 'p'), "COMMIT"})
	} else {
		statements = slices.Concat([]string{"SET sql_log_bin = 0"}, statements, []string{"SET sql_log_bin = 1"})
	}
	session, err := v.db.Conn(v.t.Context())
	must(v.t, err)
	for _, statement := range statements {
		_, err := session.ExecContext(bounded(v.t), statement)
		must(v.t, err)
	}
	must(v.t, session.Close())
}
