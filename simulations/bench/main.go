package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

func main() {
	if len(os.Args) == 3 && helpers[os.Args[1]] != nil {
		if err := helpers[os.Args[1]](os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	debug.SetGCPercent(clientGCPercent)
	if err := measure(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// clientGCPercent is GOGC of the clients in this program: they share the cores with the broker that is measured.
const clientGCPercent = 800

// syncs is how many writes tell what the disk does.
const syncs = 2000

// helpers are the roles this program re-executes itself in.
var helpers = map[string]func(dir string) error{
	"sink":        sink,
	"triple-sink": tripleSink,
	"direct-sink": directSink,
	"many-sink":   manySink,
	"source":      source,
	"tls-source":  tlsSource,
	"discard":     func(string) error { return discardBroker(limitAddr) },
}

func measure() error {
	troupe := flag.String("troupe", "bin/troupe", "the troupe `binary`")
	kafka := flag.String("kafka", "", "`directory` of Apache Kafka's jars; empty fetches them with Maven, \"none\" measures without the peer")
	only := flag.String("rows", "", "comma-separated rows to measure; empty means all of "+strings.Join(rowNames(), ","))
	subjects := flag.String("subjects", "", "measure only subjects whose label has this `prefix`, such as \"troupe\" or \"kafka\"")
	rounds := flag.Int("rounds", 3, "measurements of each row and subject; medians are reported")
	seconds := flag.Float64("seconds", 5, "length of one measurement")
	work := flag.String("work", "", "working `directory` for data (default a temporary one, removed at the end)")
	out := flag.String("out", "", "`directory` for the page, its pictures and bench.json, whose other rows stay; empty prints only")
	baseline := flag.String("baseline", "", "an earlier troupe `binary` for the row durable")
	loads := flag.String("loads", "", "measure only the workloads of the row durable that match this `regexp`")
	rate := flag.Int("rate", 2000, "fixed rate of the row realistic, in records/s")
	hold := flag.Bool("hold", false, "row realistic: only hold -rate for -seconds, and print the brokers' pids")
	warmUpMax := flag.Duration("warm-up", 2*time.Minute, "upper limit for each warm-up of Kafka")
	overrides := map[string]string{}
	flag.Func("set", "further settings of troupe, as `key=value,...`", func(list string) error {
		return parseSettings(list, overrides)
	})
	flag.Parse()
	dir := *work
	if dir == "" {
		tmp, err := os.MkdirTemp("", "troupe-bench-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(tmp)
		dir = tmp
	} else if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	r := &run{work: dir, troupe: process.Troupe(*troupe, troupeAddr, troupeHTTP), only: *subjects, rounds: *rounds, span: time.Duration(*seconds * float64(time.Second)), progress: func(f string, a ...any) {
		fmt.Fprintf(os.Stderr, f+"\n", a...)
	}}
	r.troupes = process.Members(*troupe, replicas, troupePorts)
	peer := "none: asked for with -kafka none"
	if *kafka != "none" {
		jars, err := process.KafkaJars(context.Background(), *kafka, filepath.Join(dir, "kafka"))
		if err != nil {
			return fmt.Errorf("%w; -kafka none measures without the peer", err)
		}
		s := process.Kafka(jars, kafkaAddr, kafkaVotes, kafkaJVM...)
		r.kafkas = process.KafkaMembers(jars, replicas, kafkaPorts, kafkaJVM...)
		r.kafka, r.jars, peer = &s, jars, "Apache Kafka "+process.KafkaVersion+", KRaft combined, G1, 1 GB heap"
	}
	r.report = newReport(peer)
	r.rate, r.hold, r.warmUpMax, r.overrides = *rate, *hold, *warmUpMax, overrides
	var err error
	r.binary, r.baseline = *troupe, *baseline
	if r.loads, err = regexp.Compile(*loads); err != nil {
		return err
	}
	if r.report.Sync, err = syncLatency(dir, syncs, false); err != nil {
		return err
	}
	if r.report.SyncBusy, err = syncLatency(dir, syncs, true); err != nil {
		return err
	}
	for _, row := range rows {
		if *only != "" && !strings.Contains(","+*only+",", ","+row.name+",") {
			continue
		}
		r.progress("== %s: %s", row.name, row.about)
		if failed := row.measure(r); failed != nil { // what the others take so long for is not lost
			r.progress("row %s: %v", row.name, failed)
			err = errors.Join(err, fmt.Errorf("row %s: %w", row.name, failed))
		}
	}
	r.report.print(os.Stdout)
	if *out != "" {
		err = errors.Join(err, r.report.write(*out))
	}
	return err
}

func rowNames() []string {
	var out []string
	for _, r := range rows {
		out = append(out, r.name)
	}
	return out
}

// parseSettings reads key=value,... into settings. A part without "=" continues the previous value, which is a list.
func parseSettings(list string, settings map[string]string) error {
	last := ""
	for part := range strings.SplitSeq(list, ",") {
		switch key, value, ok := strings.Cut(part, "="); {
		case ok:
			last, settings[key] = key, value
		case last != "":
			settings[last] += "," + part
		default:
			return fmt.Errorf("%q is not key=value", part)
		}
	}
	return nil
}
