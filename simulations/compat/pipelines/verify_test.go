package pipelines

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
	"github.com/troupe-broker/troupe/actors/connect/sql"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/connect/transform"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// startPipeline copies the table a in a worker, with the connectors source and sink.
func startPipeline(t *testing.T, from, to *database) *worker.Worker {
	plugin, config := from.cdc(connect.Config{"poll.interval.ms": "100"})
	w, err := worker.Start(t.Context(), worker.Config{
		Log: slog.New(slog.DiscardHandler),
		Settings: connect.Config{
			"bootstrap.servers": strings.Join(troupetest.Start(t).Bootstrap(), ","), "offset.storage.partitions": "1",
		},
		Plugins: connect.Plugins{
			Connectors: []connect.Plugin{plugin, sql.Sink}, Converters: convert.All, Transforms: transform.All,
		},
	})
	must(t, err)
	t.Cleanup(func() { must(t, w.Stop(context.Background())) })
	config["connector.class"] = plugin.Class
	testkit.Eventually(t, func() error {
		_, err := w.Create(t.Context(), "source", config, worker.StateRunning)
		return err
	})
	_, err = w.Create(t.Context(), "sink", sinkConfig(to.URL(to.id), connect.Config{
		"connector.class": "sql-sink", "topics": "t." + from.pick("public", from.id) + ".a", "offsets.table": "offsets",
		"transforms": "r", "transforms.r.type": "RegexRouter", "transforms.r.regex": `.*\.(\w+)`,
		"transforms.r.replacement": "$1",
	}), worker.StateRunning)
	must(t, err)
	return w
}

// The table has more rows than one range, a key that the databases sort differently, and NULLs with a default.
func TestVerifyFindsExactlyTheDifferencesUnderLoad(t *testing.T) {
	for _, pair := range [][2]string{{"postgres", "postgres18"}, {"mariadb", "mysql"}, {"mariadb", "postgres"}} {
		t.Run(pair[0]+" to "+pair[1], func(t *testing.T) {
			from, to := serverOf(t, pair[0]).create(t), serverOf(t, pair[1]).create(t)
			from.run("CREATE TABLE a (k varchar(9), id int, n numeric(9,2), d int DEFAULT 5, PRIMARY KEY (k, id))",
				"INSERT INTO a SELECT CASE WHEN seq < 1000 THEN 'a' ELSE 'B' END, seq, seq / 4.0, NULL FROM "+
					from.pick("generate_series(1, 21000) seq", "seq_1_to_21000"))
			w := startPipeline(t, from, to)
			ctx, stop := context.WithCancel(t.Context())
			var load sync.WaitGroup
			defer load.Wait()
			defer stop()
			load.Go(func() {
				for draw := rand.New(rand.NewPCG(1, 0)); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
					began := time.Now()
					if _, err := from.db.Exec(fmt.Sprintf(`UPDATE a SET n = n + 1 WHERE k = 'B' AND id = %d;
						UPDATE a SET id = -id WHERE k = 'B' AND id = %[1]d + 1`, 1000+draw.IntN(20000))); err != nil {
						t.Error(err)
					}
					time.Sleep(4 * time.Since(began)) // on a busy machine, stay below what the sink can apply
				}
			})
			verify := func(want string) {
				var last connect.TableReport
				o := task.VerifyOptions{Limit: 10, Wait: 2 * time.Minute}
				must(t, w.Verify(ctx, "source", "sink", o, func(r connect.TableReport) { last = r }))
				if fmt.Sprint(last.Differences) != want || last.Error != "" || last.Uncompared != nil ||
					last.Rows < 20000 {
					status, _ := w.Status("sink")
					t.Errorf("%+v; the sink: %+v", last, status)
				}
			}
			verify("[]")
			to.run("UPDATE a SET n = 0 WHERE k = 'a' AND id = 1", "DELETE FROM a WHERE k = 'a' AND id = 2",
				"INSERT INTO a (k, id) VALUES ('z', 3)")
			verify(`[{changed k="a" id=1} {missing k="a" id=2} {extra k="z" id=3}]`)
			from.run("TRUNCATE a")
			testkit.Eventually(t, func() error {
				if status, _ := w.Status("source"); !strings.Contains(fmt.Sprint(status.Tasks), "truncated") {
					return fmt.Errorf("no warning in %+v", status)
				}
				return nil
			})
		})
	}
}
