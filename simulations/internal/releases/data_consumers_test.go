package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// produceWords writes one record for each word.
func (d *deployment) produceWords(topic, words string) {
	var all []*kgo.Record
	for word := range strings.FieldsSeq(words) {
		all = append(all, kgo.KeyStringRecord(word, word))
	}
	d.produce(d.client(), topic, all...)
}

// consume fails unless the next records that `troupe consume` prints are these words.
func (d *deployment) consume(args, words string) {
	d.t.Helper()
	out := run(d.t, d.cli(fmt.Sprint("consume ", args, " -n ", len(strings.Fields(words)))))
	if got := strings.Join(lines(out), " "); got != words {
		d.t.Fatalf("consume %s: got %q, want %q", args, got, words)
	}
}

func groupOffsets(d *deployment) func() {
	d.createTopic("events -p 1")
	d.produceWords("events", "a b c d")
	d.consume("events -g readers", "a b")
	return func() { d.consume("events -g readers", "c d") }
}

// shareGroup leaves accepted, rejected, released and undelivered records.
func shareGroup(d *deployment) func() {
	d.createTopic("jobs -p 1")
	run(d.t, d.cli("group alter workers -c share.auto.offset.reset=earliest"))
	for _, ack := range []string{"accept", "reject", "release"} {
		d.produceWords("jobs", ack)
		d.consume("jobs --share workers --ack "+ack, ack)
	}
	d.produceWords("jobs", "undelivered")
	return func() { d.consume("jobs --share workers", "release undelivered") }
}

// connector leaves a file source that must resume after the lines that it has already read.
func connector(d *deployment) func() {
	file := filepath.Join(d.dir, "lines.txt")
	check(d.t, os.WriteFile(file, []byte("a\nb\n"), 0o600))
	d.createTopic("lines -p 1")
	d.startWorker()
	config := fmt.Sprintf(`{"name": "lines", "connector.class": "FileStreamSource", "file": %q, "topic": "lines",
		"value.converter": "StringConverter"}`, file)
	if response, body := d.request("PUT", workerPort, "/connectors/lines/config", config); response.StatusCode != 201 {
		d.t.Fatalf("creating the connector: %s: %s", response.Status, body)
	}
	d.consume("lines --committed", "a b") // the offset is committed in the same transaction
	return func() {
		check(d.t, os.WriteFile(file, []byte("a\nb\nc\n"), 0o600))
		d.startWorker()
		d.await("connector config", decode[any](d.t, config), func() (any, error) {
			return decode[any](d.t, d.get(workerPort, "/connectors/lines/config")), nil
		})
		d.consume("lines --committed", "a b c")
	}
}

// streamsStore leaves a disk store. Correct counts alone would prove nothing, since an unreadable store is rebuilt from
// its changelog. So a first run flushes five rows by stopping, and only the second run's update may be restored.
func streamsStore(d *deployment) func() {
	start := func() (stop func()) {
		counter := d.program(d.t, "counter")
		cmd := exec.Command(counter, d.addr(kafkaPort), filepath.Join(d.dir, "counter"), d.addr(counterPort))
		return d.startApp("counter", counterPort, cmd).Stop
	}
	visit := func(pages string, want ...int) {
		d.produceWords("visits", pages)
		for i, page := range strings.Fields(pages) {
			d.await("count of "+page, want[i], func() (any, error) { return d.get(counterPort, "/count/"+page), nil })
		}
	}
	d.createTopic("visits -p 1")
	stop := start()
	visit("a b c d e", 1, 1, 1, 1, 1)
	stop()
	start()
	visit("a", 2)
	return func() {
		start()
		visit("a b c d e", 3, 2, 2, 2, 2)
		if restored := decode[int](d.t, d.get(counterPort, "/restored")); restored > 1 {
			d.t.Errorf("the store on disk was not used: %d records were restored from the changelog", restored)
		}
	}
}
