package iceberg

import (
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/transport/admin"
)

var (
	sequences = flag.Int("sequences", 10, "sequences of statements for each database")
	firstSeed = flag.Uint64("first-seed", 1, "seed of the first sequence")
	patience  = flag.Duration("patience", testkit.Timeout, "how long tables may take to equal their sources")
)

const (
	// Sequences run in batches, each with a broker of its own. Their statements and the restarts are interleaved.
	batchSize    = 10
	stepsOfTable = 24

	avroConverter = "io.confluent.connect.avro.AvroConverter"
)

// pipelines are the ways from a database to a topic. Each has a connector, whose topic.prefix is its name.
var pipelines = map[string]settings{
	"plain": {},
	"flat": {
		"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
		"skipped.operations": "none",
	},
	"routed": {
		"transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms.route.regex": `routed\.\w+\.(.*)`, "transforms.route.replacement": "$1",
		"skipped.operations": "none", "key.converter": avroConverter, "value.converter": avroConverter,
	},
}

// source is a running database.
type source struct {
	dialect
	db        *sql.DB
	schema    string
	connector settings
}

// TestCopiesEqualTheirSources runs random DML and DDL while the broker is killed and the connectors are stopped. DuckDB
// must then read exactly the source's rows. Only a table whose source is dropped or has no key may be incomplete.
func TestCopiesEqualTheirSources(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) source{"postgres": postgresSource, "mariadb": mariaSource} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, r := start(t), startReader(t, unusedEndpoint)
			ended := map[string]int{}
			for seed, end := *firstSeed, *firstSeed+uint64(*sequences); seed < end; seed += batchSize {
				t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
					newBatch(t, src, r, seed, min(batchSize, end-seed)).run(ended)
				})
			}
			t.Logf("sequences by the state of their table: %v", ended)
		})
	}
}

func openDatabase(t *testing.T, driver, url string) *sql.DB {
	db, err := sql.Open(driver, url)
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	return db
}

func postgresSource(t *testing.T) source {
	need.Postgres(t)
	port := testkit.PortText(t)
	server, err := process.StartPostgres("127.0.0.1:"+port, settings{"wal_writer_delay": "5ms", "timezone": "UTC"})
	must(t, err)
	t.Cleanup(server.Remove)
	must(t, server.Exec("CREATE PUBLICATION dbz_publication FOR ALL TABLES"))
	db := openDatabase(t, "pgx", server.URL("postgres")+pgxUncached(server.URL("postgres")))
	return source{postgresDialect, db, "public", settings{
		"connector.class": "postgres-cdc", "database.port": port, "database.dbname": "postgres",
		"database.user": "postgres", "database.password": "postgres", "incremental.snapshot.chunk.size": "7",
	}}
}

// pgxUncached returns the parameter that keeps the driver from preparing statements, whose tables change.
func pgxUncached(url string) string {
	if strings.Contains(url, "?") {
		return "&default_query_exec_mode=simple_protocol"
	}
	return "?default_query_exec_mode=simple_protocol"
}

func mariaSource(t *testing.T) source {
	need.MariaDB(t)
	port := testkit.PortText(t)
	server, err := process.StartMariaDB("127.0.0.1:"+port, settings{
		"binlog-row-metadata": "FULL", "character-set-server": "utf8mb4", "innodb-flush-log-at-trx-commit": "2",
	})
	must(t, err)
	t.Cleanup(server.Remove)
	must(t, server.Exec("CREATE DATABASE shop"))
	return source{mariaDialect, openDatabase(t, "mysql", "root@tcp("+server.Addr+")/shop"), "shop", settings{
		"connector.class": "mysql-cdc", "database.port": port, "database.user": "root",
		"incremental.snapshot.chunk.size": "7",
	}}
}

type sequence struct {
	*script
	topic string
	steps int
	// beyondRepair says that the source can no longer be followed.
	beyondRepair bool
}

type batch struct {
	source
	t                 *testing.T
	reader            *reader
	random            *rand.Rand
	broker            *process.Cluster
	worker, warehouse string
	registry          string
	topics            *kadm.Client
	sequences         []*sequence
}

// startBatch starts the broker.
func startBatch(t *testing.T, src source, r *reader, seed uint64) *batch {
	b := &batch{source: src, t: t, reader: r, random: rand.New(rand.NewPCG(seed, 1))}
	b.worker, b.warehouse = testkit.Address(t), "file://"+t.TempDir()
	b.registry = "http://" + testkit.Address(t)
	b.broker = start(t, settings{
		"iceberg.storage.url": b.warehouse, "connect.enable": "true", "connect.listeners": "http://" + b.worker,
		"schema.registry.listeners": b.registry, "group.initial.rebalance.delay.ms": "0", "log.durability": "os",
		"log.iceberg.commit.interval.ms": "300", "offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1", "connect.offset.storage.partitions": "1",
		"connect.exactly.once.source.support": pick(b.random, []string{"enabled", "enabled", "disabled"}),
		"connect.offset.flush.interval.ms":    "500",
	}, process.Troupe(troupe(t), testkit.Address(t), ""))
	b.topics = kadm.NewClient(dial(t, b.broker.Addrs()))
	testkit.Eventually(t, func() error { // much DDL is incompatible for a registry
		body := strings.NewReader(`{"compatibility":"NONE"}`)
		request, err := http.NewRequest(http.MethodPut, b.registry+"/config", body)
		must(t, err)
		_, err = send(request)
		return err
	})
	return b
}

func (b *batch) createTopic(name string, partitions int32, more settings) {
	config := map[string]*string{}
	for key, value := range with(settings{"iceberg.enable": "true", "iceberg.mode": "upsert"}, more) {
		config[key] = &value
	}
	testkit.Eventually(b.t, func() error {
		_, err := b.topics.CreateTopic(b.t.Context(), partitions, 1, config, name)
		return err
	})
}

// capture creates or changes a connector, whose topic.prefix is its name.
func (b *batch) capture(name string, tables []string, more settings) {
	config := with(with(b.connector, more), settings{
		"topic.prefix": name, "table.include.list": strings.Join(tables, ","), "database.hostname": "127.0.0.1",
		"poll.interval.ms": "50",
	})
	if b.postgres {
		config["slot.name"] = name
	}
	if config["value.converter"] == avroConverter {
		config["key.converter.schema.registry.url"] = b.registry
		config["value.converter.schema.registry.url"] = b.registry
	}
	putConnector(b.t, b.worker, name, config)
}

func newBatch(t *testing.T, src source, r *reader, first, count uint64) *batch {
	b := startBatch(t, src, r, first)
	tables := map[string][]string{}
	for seed := first; seed < first+count; seed++ {
		s := &sequence{script: &script{dialect: src.dialect, random: rand.New(rand.NewPCG(seed, 2))}}
		pipeline := pick(s.random, slices.Sorted(maps.Keys(pipelines)))
		s.table = fmt.Sprint("t", seed)
		s.topic = pipeline + "." + src.schema + "." + s.table
		if pipeline == "routed" {
			s.topic = s.table
		}
		tables[pipeline] = append(tables[pipeline], src.schema+"."+s.table)
		b.exec(s, s.create())
		b.exec(s, s.insert(20))
		config := settings{"iceberg.dropped.columns": pick(s.random, []string{"keep", "drop"})}
		b.createTopic(s.topic, pick(s.random, []int32{1, 3}), config)
		b.sequences = append(b.sequences, s)
	}
	for name, list := range tables {
		b.capture(name, list, pipelines[name])
	}
	for _, s := range b.sequences {
		for len(b.rows(s)) == 0 { // the insert had a duplicate key, and only a record creates an Iceberg table
			b.exec(s, s.insert(20))
		}
	}
	return b
}

// exec runs a step up to its first error, which the database is free to return.
func (b *batch) exec(s *sequence, next step) {
	for i, statement := range next.statements {
		_, err := b.db.ExecContext(bounded(b.t), statement)
		s.log = append(s.log, fmt.Sprintf("%.200s; -- %v", statement, err))
		if err != nil && i > 0 && next.apply != nil && s.key != "" {
			b.t.Fatalf("%s: %v", statement, err)
		} else if err != nil {
			return
		}
	}
	if next.apply != nil {
		next.apply()
	}
}

func (b *batch) run(ended map[string]int) {
	b.t.Cleanup(b.dropAll)
	b.settle()
	for open := slices.Clone(b.sequences); len(open) > 0; {
		s := pick(b.random, open)
		b.exec(s, s.next())
		s.steps++
		open = slices.DeleteFunc(open, func(s *sequence) bool { return s.steps == stepsOfTable })
		b.disturb()
	}
	for name := range pipelines {
		b.control(name, "resume")
	}
	b.await(func(_ *sequence, table admin.IcebergTable) { ended[table.State]++ })
}

// disturb follows a statement. Pauses let refreshes begin, so that later statements and restarts fall into them.
func (b *batch) disturb() {
	name := pick(b.random, slices.Sorted(maps.Keys(pipelines)))
	switch n := b.random.IntN(240); {
	case n < 2:
		b.broker.Kill(0)
		must(b.t, b.broker.Start(0))
		b.awaitConnectors()
	case n < 5:
		b.control(name, "stop")
	case n < 25:
		b.control(name, "resume")
	case n < 70:
		time.Sleep(time.Duration(b.random.IntN(200)) * time.Millisecond)
	}
}

func (b *batch) awaitConnectors() {
	testkit.Eventually(b.t, func() error {
		request, err := http.NewRequest(http.MethodGet, "http://"+b.worker+"/connectors", nil)
		must(b.t, err)
		_, err = send(request)
		return err
	})
}

func (b *batch) control(connector, action string) {
	testkit.Eventually(b.t, func() error {
		request, err := http.NewRequest(http.MethodPut, "http://"+b.worker+"/connectors/"+connector+"/"+action, nil)
		must(b.t, err)
		if _, err = send(request); err != nil && strings.Contains(err.Error(), "404") { // no table has this pipeline
			return nil
		}
		return err
	})
}

// await waits until each table is as it should be.
func (b *batch) await(done func(*sequence, admin.IcebergTable)) {
	client, err := admin.Connect(bounded(b.t), admin.Config{Brokers: b.broker.Addrs()})
	must(b.t, err)
	defer client.Close()
	deadline := time.Now().Add(*patience)
	for _, s := range b.sequences {
		var table admin.IcebergTable
		err := testkit.Poll(max(time.Until(deadline), time.Second), func() error {
			report, err := client.DescribeIceberg(b.t.Context(), s.topic)
			if err != nil || len(report.Tables) != 1 {
				return errors.Join(err, errors.New("no status"))
			}
			table = report.Tables[0]
			return b.compare(s, table)
		})
		if err != nil {
			request, _ := http.NewRequest(http.MethodGet, "http://"+b.worker+"/connectors?expand=status", nil)
			status, _ := send(request)
			b.t.Errorf("%s: %v\n%s\n%.3000s", s.topic, err, strings.Join(s.log, "\n"), status)
		}
		done(s, table)
	}
}

func (b *batch) compare(s *sequence, status admin.IcebergTable) error {
	switch {
	case status.State == "incomplete" && (s.dropped || s.beyondRepair || s.key == ""):
		return nil
	case status.State != "running" || s.dropped || s.beyondRepair:
		return fmt.Errorf("the table is %s: %s", status.State, status.Problem)
	}
	var got []row
	table := tableIn(b.warehouse, "kafka", status.Name)
	if err := b.reader.call(&got, "read_duckdb", table, "true"); err != nil {
		return err
	}
	var rows []string
	for _, r := range got {
		texts := map[string]string{}
		for _, name := range slices.Sorted(maps.Keys(r)) { // a_text follows a, and replaces it
			if !strings.HasPrefix(name, "_kafka_") {
				texts[strings.TrimSuffix(name, "_text")] = fmt.Sprint(r[name])
			}
		}
		rows = append(rows, fmt.Sprint(texts))
	}
	want := b.rows(s)
	slices.Sort(rows)
	for i := range max(len(rows), len(want)) {
		if i >= min(len(rows), len(want)) || rows[i] != want[i] {
			return fmt.Errorf("%d rows instead of %d, the first that differs: %.300q instead of %.300q",
				len(rows), len(want), rows[i:min(i+1, len(rows))], want[i:min(i+1, len(want))])
		}
	}
	for _, c := range s.columns {
		if err := b.reader.call(&got, "read_duckdb", table, c.name+" IS NULL AND false"); err != nil && want != nil {
			return err
		}
	}
	return nil
}

// rows returns those of the source, sorted and without nulls.
func (b *batch) rows(s *sequence) (all []string) {
	rows, err := b.db.QueryContext(bounded(b.t), s.query())
	must(b.t, err)
	names, err := rows.Columns()
	must(b.t, err)
	for rows.Next() {
		var cells []any
		for range names {
			cells = append(cells, new(sql.NullString))
		}
		must(b.t, rows.Scan(cells...))
		texts := map[string]string{}
		for i, cell := range cells {
			if cell := cell.(*sql.NullString); cell.Valid {
				texts[names[i]] = cell.String
			}
		}
		all = append(all, fmt.Sprint(texts))
	}
	must(b.t, rows.Err())
	slices.Sort(all)
	return all
}

// dropAll leaves the database to the next batch.
func (b *batch) dropAll() {
	b.broker.Kill(0)
	for _, s := range b.sequences {
		_, err := b.db.Exec("DROP TABLE IF EXISTS " + s.table)
		must(b.t, err)
	}
	if b.postgres {
		testkit.Eventually(b.t, func() error {
			_, err := b.db.Exec("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
			return err
		})
	}
}
