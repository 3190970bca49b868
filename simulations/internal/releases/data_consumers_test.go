package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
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

// numbers returns the words from "0" to last.
func numbers(last int) string {
	var words []string
	for n := range last + 1 {
		words = append(words, fmt.Sprint(n))
	}
	return strings.Join(words, " ")
}

var groupOffsets = fixture{
	level: 1,
	store: func(d *deployment) {
		d.createTopic("events -p 1")
		d.produceWords("events", "a b 0")
		d.consume("events -g readers", "a b")
	},
	verify: func(d *deployment) {
		d.consume("events -g readers", fmt.Sprint(d.stored.Round))
		d.produceWords("events", fmt.Sprint(d.stored.Round+1))
	},
}

// shareGroup leaves accepted, rejected, released and undelivered records.
var shareGroup = fixture{
	level: 2,
	store: func(d *deployment) {
		d.createTopic("jobs -p 1")
		run(d.t, d.cli("group alter workers -c share.auto.offset.reset=earliest"))
		d.leaveJobs(0, "accept", "reject", "release")
	},
	verify: func(d *deployment) {
		d.consume("jobs --share workers", fmt.Sprintf("release-%d undelivered-%[1]d", d.stored.Round))
		d.leaveJobs(d.stored.Round+1, "release")
	},
}

func (d *deployment) leaveJobs(round int, acks ...string) {
	for _, ack := range acks {
		job := fmt.Sprint(ack, "-", round)
		d.produceWords("jobs", job)
		d.consume("jobs --share workers --ack "+ack, job)
	}
	d.produceWords("jobs", fmt.Sprint("undelivered-", round))
}

const connectorConfig = `{"name": "lines", "connector.class": "FileStreamSource", "file": "lines.txt",
	"topic": "lines", "value.converter": "StringConverter"}`

// connector leaves a file source that must resume after the lines that it has already read.
var connector = fixture{
	level: 2,
	store: func(d *deployment) {
		words := d.writeLines(1)
		d.createTopic("lines -p 1")
		d.startWorker()
		response, body := d.request("PUT", workerPort, "/connectors/lines/config", connectorConfig)
		if response.StatusCode != 201 {
			d.t.Fatalf("creating the connector: %s: %s", response.Status, body)
		}
		d.consume("lines --committed", words) // the offset is committed in the same transaction
	},
	verify: func(d *deployment) {
		words := d.writeLines(2 + d.stored.Round)
		d.startWorker()
		d.await("connector config", decode[any](d.t, connectorConfig), func() (any, error) {
			return decode[any](d.t, d.get(workerPort, "/connectors/lines/config")), nil
		})
		d.consume("lines --committed", words)
	},
}

// writeLines writes the connector's file, and returns its words.
func (d *deployment) writeLines(last int) string {
	words := numbers(last)
	text := strings.ReplaceAll(words, " ", "\n") + "\n"
	check(d.t, os.WriteFile(filepath.Join(d.dir, "lines.txt"), []byte(text), 0o600))
	return words
}

// streamsStore leaves a disk store. Correct counts alone would prove nothing, since an unreadable store is rebuilt from
// its changelog. So a first run flushes five rows by stopping, and only the second run's update may be restored.
var streamsStore = fixture{
	level: 2,
	store: func(d *deployment) {
		d.createTopic("visits -p 1")
		counter := d.startCounter()
		d.visit("a b c d e", 1, 1, 1, 1, 1)
		counter.Stop()
		d.startCounter()
		d.visit("a", 2)
	},
	verify: func(d *deployment) {
		counter := d.startCounter()
		n := 2 + d.stored.Round
		d.visit("a b c d e", n+1, n, n, n, n)
		if restored := decode[int](d.t, d.get(counterPort, "/restored")); restored > 1 {
			d.t.Errorf("the store on disk was not used: %d records were restored from the changelog", restored)
		}
		counter.Stop()
	},
}

func (d *deployment) startCounter() *process.Broker {
	binary := d.program(d.t, "counter")
	cmd := exec.Command(binary, d.addr(kafkaPort), filepath.Join(d.dir, "counter"), d.addr(counterPort))
	return d.startApp("counter", counterPort, cmd)
}

// visit has the counter count each page once, and waits for these counts.
func (d *deployment) visit(pages string, want ...int) {
	d.produceWords("visits", pages)
	for i, page := range strings.Fields(pages) {
		d.await("count of "+page, want[i], func() (any, error) { return d.get(counterPort, "/count/"+page), nil })
	}
}
