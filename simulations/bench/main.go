package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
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
	if err := measure(parseFlags()); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// clientGCPercent is GOGC of the clients in this program: they share the cores with the broker that is measured.
const clientGCPercent = 800

// syncs is the number of writes that measure the disk's latency.
const syncs = 2000

// helpers are the roles this program re-executes itself in.
var helpers = map[string]func(dir string) error{
	"source":     source,
	"tls-source": tlsSource,
	"discard":    func(string) error { return discardBroker(limitAddr) },
}

// options are the command line.
type options struct {
	binary, baseline, baselineName string
	kafkaJars, jarCache            string
	rowNames, only                 string
	loads                          *regexp.Regexp
	rounds                         int
	span                           time.Duration // of one measurement
	work, out                      string
	rate                           int
	hold                           bool
	warmUpMax                      time.Duration
	overrides                      map[string]string
}

func parseFlags() options {
	o := options{loads: regexp.MustCompile(""), overrides: map[string]string{}}
	flag.StringVar(&o.binary, "troupe", "bin/troupe", "the troupe `binary`")
	flag.StringVar(&o.baseline, "baseline", "", "an earlier troupe `binary` to compare with")
	flag.StringVar(&o.baselineName, "baseline-name", "baseline", "the `name` of -baseline in the printed targets")
	flag.StringVar(&o.kafkaJars, "kafka", "",
		"`directory` of Apache Kafka's jars; empty fetches them with Maven, \"none\" measures without Kafka")
	flag.StringVar(&o.jarCache, "jar-cache", "", "`directory` that keeps fetched jars (default in -work)")
	flag.StringVar(&o.rowNames, "rows", "",
		"comma-separated rows, or \"all\" (default those marked *)"+describeRows())
	flag.StringVar(&o.only, "subjects", "",
		"measure only subjects whose label has one of these comma-separated `prefixes`, such as \"troupe disk,fio\"")
	flag.Func("loads", "measure only the produce, end-to-end and scaling workloads that match this `regexp`",
		func(expr string) (err error) {
			o.loads, err = regexp.Compile(expr)
			return err
		})
	flag.IntVar(&o.rounds, "rounds", 3, "measurements of each workload and subject; medians are reported")
	seconds := flag.Float64("seconds", 5, "length of one measurement")
	flag.StringVar(&o.work, "work", "", "working `directory` for data (default a temporary one, removed at the end)")
	flag.StringVar(&o.out, "out", "", "`directory` for the page; -rows replaces rows of the same commit and boot there")
	flag.IntVar(&o.rate, "rate", realisticRate, "fixed rate of the row realistic, in records/s")
	flag.BoolVar(&o.hold, "hold", false, "row realistic: only hold -rate for -seconds, and print the brokers' pids")
	flag.DurationVar(&o.warmUpMax, "warm-up", realisticWarmMax, "upper limit for each warm-up of Kafka")
	flag.Func("set", "further settings of troupe, as `key=value,...`", func(list string) error {
		return parseSettings(list, o.overrides)
	})
	flag.Parse()
	o.span = time.Duration(*seconds * float64(time.Second))
	return o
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

func measure(o options) error {
	if o.rounds < 1 || o.span <= 0 || o.rate < 1 {
		return errors.New("-rounds, -seconds and -rate must be positive")
	}
	selected, err := selectRows(o.rowNames)
	if err != nil {
		return err
	}
	if o.work == "" {
		if o.work, err = os.MkdirTemp("", "troupe-bench-"); err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(o.work) }()
	}
	r, err := newRun(o)
	if err != nil {
		return err
	}
	if r.wants(fioLabel) && slices.ContainsFunc(selected, func(row row) bool { return row.traits&usesFio != 0 }) {
		if err := requireFio(); err != nil {
			return err
		}
	}
	defer r.shared.close()
	for _, row := range selected {
		err = errors.Join(err, r.measureRow(row))
	}
	return errors.Join(err, r.report.print(os.Stdout))
}

// run is one invocation.
type run struct {
	options
	troupe process.Subject
	kafka  *process.Subject // nil without Kafka
	jars   string           // empty without Kafka
	shared *arena
	report *report
}

func newRun(o options) (_ *run, err error) {
	if err := os.MkdirAll(o.work, 0o755); err != nil {
		return nil, err
	}
	r := &run{options: o, shared: newArena(1, rolling)}
	r.troupe = supervised(process.Troupe(o.binary, troupeAddr, troupeHTTP), o.overrides)
	from := origin{
		Commit: commit(), Machine: machine(), Peer: "not measured", Baseline: o.baselineName,
		Rounds: o.rounds, RoundSeconds: o.span.Seconds(),
	}
	if o.kafkaJars != "none" {
		if r.jars, err = r.findKafka(); err != nil {
			return nil, err
		}
		r.kafka = new(supervised(process.Kafka(r.jars, kafkaAddr, kafkaVotes, kafkaJVM...), nil))
		from.Peer = "Apache Kafka " + process.KafkaVersion + ", KRaft combined, G1, 1 GB heap"
	}
	if from.Fingerprint, err = fingerprint(fmt.Sprint(o.overrides), o.binary, o.baseline); err != nil {
		return nil, err
	}
	r.report = newReport(from)
	if o.out != "" && (o.rowNames != "" || o.only != "" || o.loads.String() != "") {
		if err := r.report.resume(o.out); err != nil {
			return nil, err
		}
	}
	if r.report.Sync, err = syncLatency(o.work, syncs, false); err != nil {
		return nil, err
	}
	r.report.SyncBusy, err = syncLatency(o.work, syncs, true)
	return r, err
}

// findKafka returns the directory of Apache Kafka's jars, and fetches them if necessary.
func (o *options) findKafka() (string, error) {
	o.jarCache = cmp.Or(o.jarCache, filepath.Join(o.work, "kafka"))
	jars, err := process.KafkaJars(context.Background(), o.kafkaJars, o.jarCache)
	if err != nil {
		return "", fmt.Errorf("%w; -kafka none measures without Kafka", err)
	}
	return jars, nil
}

// measureRow writes the results so far even if the row fails.
func (r *run) measureRow(row row) error {
	r.progress("== %s: %s", row.name, row.about)
	began := time.Now()
	if row.traits&sharesArena == 0 {
		r.shared.close()
	}
	err := row.measure(r)
	if err != nil {
		err = fmt.Errorf("row %s: %w", row.name, err)
		r.progress("%v", err)
	}
	took := time.Since(began).Seconds()
	r.report.finishRow(row.name, took, err != nil)
	r.progress("== %s took %.0f s", row.name, took)
	if r.out != "" {
		err = errors.Join(err, r.report.write(r.out))
	}
	return err
}

func (r *run) progress(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
