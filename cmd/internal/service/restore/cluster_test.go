package restore_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestARestoredClusterHasTheRecordsSettingsAndPositions(t *testing.T) {
	for _, sizes := range [][2]int{{1, 3}, {3, 1}} {
		t.Run(fmt.Sprint(sizes), func(t *testing.T) {
			w := start(t, troupetest.Nodes(sizes[0]), troupetest.Set("log.retention.ms", "-1"))
			w.create("plain", 3, "max.message.bytes=5000")
			w.create("tiered", 1, "remote.storage.enable=true", "local.retention.ms=1")
			w.create("empty", 1)
			w.produce("plain", numbers(0, 300)...)
			w.produce("tiered", numbers(0, 300)...)
			w.commit("g", "plain", 120)
			w.commit("ahead", "plain", 9999)
			_, err := w.admin.AlterUserSCRAMs(w.ctx, nil,
				[]kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
			w.must(err)
			point := w.awaitPoint()
			w.produce("plain", "later")

			r := w.restored(point, troupetest.Nodes(sizes[1]))
			r.expect("plain", numbers(0, 300)...)
			r.expect("tiered", numbers(0, 300)...)
			r.expect("empty")
			if got := [2]int64{r.committed("g", "plain"), r.committed("ahead", "plain")}; got != [2]int64{120, 300} {
				t.Errorf("the groups are at %v", got)
			}
			got := r.setting("plain", "retention.ms") + " " + r.setting("plain", "max.message.bytes")
			if got != "-1 5000" {
				t.Errorf("the topic has the settings %s", got)
			}
			if users := r.Node(1).Images().Load().ScramUsers(); !slices.Equal(users, []string{"alice"}) {
				t.Errorf("the users are %v", users)
			}

			r.awaitIndependent()
			for id := range sizes[0] {
				w.Kill(id + 1)
			}
			if pin := w.objectWith("/pins/"); pin != "" {
				t.Errorf("%s is left", pin)
			}
			w.must(os.RemoveAll(w.bucket))
			r.Stop(1)
			r.Restart(1) // which empties the cache
			r.expect("plain", numbers(0, 300)...)
		})
	}
}

func TestATransactionThatIsOpenInTheRestorePointIsAborted(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"TV1": kversion.V3_7_0(), "TV2": kversion.Stable()} {
		t.Run(name, func(t *testing.T) {
			w := start(t)
			w.create("t", 1)
			c := w.dial(kgo.TransactionalID("x"), kgo.MaxVersions(versions), kgo.TransactionTimeout(time.Minute))
			var open []int64
			for _, commit := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
				w.must(c.BeginTransaction())
				from := 100 * len(open)
				w.must(c.ProduceSync(w.ctx, recordsOf("t", 0, numbers(from, from+100)...)...).FirstErr())
				open = append(open, w.awaitPoint().Point)
				w.must(c.EndTransaction(w.ctx, commit))
			}
			point := w.awaitPoint()
			r := w.restored(point)
			r.expect("t", slices.Concat(numbers(0, 100), numbers(200, 300))...)

			point.Point = open[2]
			r = w.restored(point)
			r.expect("t", numbers(0, 100)...)
			r.awaitIndependent()
			r.expect("t", numbers(0, 100)...)
			before, _, err := c.ProducerID(w.ctx)
			w.must(err)
			after, _, err := r.dial(kgo.TransactionalID("x")).ProducerID(w.ctx)
			if err != nil || after < before+1<<40 {
				t.Errorf("producer ID %d follows %d: %v", after, before, err)
			}
		})
	}
}

func TestRestoredRecordsDoNotExpireOnArrival(t *testing.T) {
	w := start(t)
	w.create("t", 1, "retention.ms=3600000")
	records := recordsOf("t", 0, numbers(0, 100)...)
	for _, r := range records {
		r.Timestamp = time.Now().Add(-2 * time.Hour)
	}
	w.must(w.client.ProduceSync(w.ctx, records...).FirstErr())
	p, err := w.plan(requestFor(w.awaitPoint()))
	w.must(err)
	// As if the point were two hours old.
	p.Restore.ID, p.Restore.Started = "1", p.Restore.PointTime+(2*time.Hour).Milliseconds()
	first := launch(t, troupetest.Restore(p.Restore), troupetest.Set("backup.enable", "true"))
	first.expectAfterRetention("t", numbers(0, 100)...)
	first.restored(first.awaitPoint()).expectAfterRetention("t", numbers(0, 100)...)
}

func (w *world) expectAfterRetention(topic string, values ...string) {
	w.Helper()
	w.awaitIndependent()
	sequence := func() int64 { return w.Node(1).RemoteStorage().Status(w.Node(1).Table()).Sequence }
	rounds := sequence() + 5
	w.until("retention has run", func() bool { return sequence() > rounds })
	w.expect(topic, values...)
}

func (w *world) registry(method, path, body string) string {
	w.Helper()
	req, err := http.NewRequestWithContext(w.ctx, method, w.SchemaRegistry()+path, strings.NewReader(body))
	w.must(err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	w.must(err)
	text, err := io.ReadAll(resp.Body)
	w.must(errors.Join(err, resp.Body.Close()))
	if resp.StatusCode != http.StatusOK {
		w.Fatalf("%s %s: %s", method, path, text)
	}
	return string(text)
}

func (w *world) register(kind string) int {
	w.Helper()
	text := w.registry(http.MethodPost, "/subjects/"+kind+"/versions", `{"schema":"\"`+kind+`\""}`)
	_, text, _ = strings.Cut(text, `"id":`)
	id, err := strconv.Atoi(text[:strings.IndexAny(text, ",}")])
	w.must(err)
	return id
}

func TestSchemasReturnAndTheirIDsAreNotReused(t *testing.T) {
	w := start(t)
	without := w.awaitPoint()
	first := w.register("string")
	with := w.awaitPoint()
	later := w.register("long")

	r := w.restored(with)
	if got := r.registry(http.MethodGet, fmt.Sprint("/schemas/ids/", first), ""); !strings.Contains(got, "string") {
		t.Errorf("schema %d is %s", first, got)
	}
	for _, r := range []*world{r, w.restored(without)} {
		if id := r.register("double"); id <= later {
			t.Errorf("the new schema has ID %d, and the original has used %d", id, later)
		}
	}
}

func TestConnectsStateReturnsAndItsCredentialsAreEncrypted(t *testing.T) {
	w := start(t)
	w.create("connect-configs", 1, "cleanup.policy=compact")
	w.create("connect-offsets", 1, "cleanup.policy=compact")
	w.produce("connect-configs", "a=old", "b=hunter2", "a=new")
	w.produce("connect-offsets", "file=1", "gone=1", "file=2", "gone=")
	point := w.awaitPoint()
	if path := w.objectWith("hunter2"); path != "" {
		t.Errorf("%s has the password", path)
	}
	r := w.restored(point, troupetest.Set("remote.storage.new.topics", "true"))
	r.expect("connect-configs", "a=old", "b=hunter2", "a=new")
	r.expect("connect-offsets", "file=1", "gone=1", "file=2", "gone=")
	if r.setting("connect-configs", "remote.storage.enable") != "false" {
		t.Error("the restored credentials are tiered")
	}
}

func TestARestoredClusterSharesItsOriginalsURLAndIsBackedUpThere(t *testing.T) {
	w := start(t)
	w.create("t", 1, "remote.storage.enable=true")
	w.produce("t", numbers(0, 200)...)
	r := w.restored(w.awaitPoint(), troupetest.Set("remote.storage.url", w.url()),
		troupetest.Set("backup.enable", "true"))
	r.produce("t", "branch")
	w.produce("t", "original")
	r.bucket = w.bucket
	req := requestFor(r.awaitPoint())
	if _, err := r.plan(req); err == nil || !strings.Contains(err.Error(), r.status().Series) {
		t.Errorf("a choice between two series: %v", err)
	}
	req.Series, req.ID = r.status().Series, "2"
	p, err := r.plan(req)
	w.must(err)
	launch(t, troupetest.Restore(p.Restore)).expect("t", append(numbers(0, 200), "branch")...)
	w.expect("t", append(numbers(0, 200), "original")...)
	for _, c := range []*world{w, r} {
		if problems := c.Node(1).RemoteStorage().Status(c.Node(1).Table()).Problems; len(problems) > 0 {
			t.Errorf("%+v", problems)
		}
	}
}
