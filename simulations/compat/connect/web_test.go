package connect_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// TestEventsOfAServerCountOnce reads pages of a server that gets more events all the time, and is out of order for every fifth question, while the worker is killed with
// signal 9 again and again. Each event must be in the topic once, in its order, and come to another server at least once.
func TestEventsOfAServerCountOnce(t *testing.T) {
	rest := testkit.Address(t)
	const events, kills = 3000, 4
	binary, err := built()
	if err != nil {
		t.Fatal(err)
	}
	brokers := troupetest.Start(t).Bootstrap()
	settings := map[string]string{"bootstrap.servers": strings.Join(brokers, ","), "exactly.once.source.support": "enabled", "key.converter": "StringConverter", "value.converter": "StringConverter"}
	from, to := &outlet{began: time.Now(), events: events}, &inlet{seen: map[int]bool{}}
	source, target := httptest.NewServer(from), httptest.NewServer(to)
	defer source.Close()
	defer target.Close()
	var worker *process.Broker
	dir := t.TempDir()
	start := func() {
		if worker, err = process.Start(process.TroupeConnect(binary, rest), filepath.Join(dir, "worker"),
			settings); err != nil {
			t.Fatal(err)
		}
	}
	start()
	defer func() { worker.Stop() }()
	makeConnector(t, worker.Addr, "in", map[string]string{
		"connector.class": "http-source", "topic": "events", "http.url": source.URL + "?from=${offset}", "http.offset.initial": "0", "poll.interval.ms": "50",
		"response.records": ".events[]", "response.offset": "if .events == [] then $offset else .events[-1] + 1 end", "response.next": ".next",
	})
	makeConnector(t, worker.Addr, "out", map[string]string{
		"connector.class": "http-sink", "topics": "events", "http.url": target.URL, "batching.enabled": "true", "batch.max.size": "20", "consumer.override.session.timeout.ms": "6000",
	})
	for range kills {
		time.Sleep(1500 * time.Millisecond)
		worker.Kill()
		start()
	}
	inOrder(t, brokers, "events", events, func(value string) int {
		n, err := strconv.Atoi(value)
		if err != nil {
			return -1
		}
		return n
	})
	for end := time.Now().Add(20 * time.Second); to.count() < events; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d of %d events came to the other server; the log of the worker ends:\n%s", to.count(), events, worker.Tail())
		}
	}
}

// outlet has numbers as events, a few more every moment, in pages.
type outlet struct {
	began  time.Time
	events int
	mu     sync.Mutex
	asked  int
}

func (o *outlet) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	o.asked++
	ill := o.asked%5 == 0
	o.mu.Unlock()
	if ill {
		http.Error(w, "out of order", http.StatusServiceUnavailable)
		return
	}
	from, _ := strconv.Atoi(r.FormValue("from"))
	there := min(o.events, int(time.Since(o.began)/time.Millisecond)/2)
	var page []string
	for n := from; n < there && len(page) < 40; n++ {
		page = append(page, strconv.Itoa(n))
	}
	next := "null"
	if from+len(page) < there {
		next = fmt.Sprintf(`"?from=%d"`, from+len(page))
	}
	fmt.Fprintf(w, `{"events":[%s],"next":%s}`, strings.Join(page, ","), next)
}

// inlet takes lines of numbers.
type inlet struct {
	mu    sync.Mutex
	asked int
	seen  map[int]bool
}

func (i *inlet) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.asked++; i.asked%5 == 0 || err != nil {
		http.Error(w, "out of order", http.StatusServiceUnavailable)
		return
	}
	for _, line := range strings.Fields(string(body)) {
		if n, err := strconv.Atoi(line); err == nil {
			i.seen[n] = true
		}
	}
}

func (i *inlet) count() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return len(i.seen)
}
