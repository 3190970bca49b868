// Command soak runs a cluster with every feature on, while a seeded operator follows the runbooks of the manual in
// changing orders and faults come in between. Run it with `make soak`; docs/soak.md describes a run and its output.
//
// A run is a sequence of steps (run.go). A step is an operation (operations.go), which uses only the troupe command and
// files, or a fault (faults.go). After each operation the writers pause, and the checks compare every copy of the
// records, and the cluster's resources, with what the run knows that they must be.
//
// It needs root, and what .ci/install installs. Its processes, mounts and hosts are in namespaces of its own.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/wire"
	"github.com/troupe-broker/troupe/simulations/process"
)

type options struct {
	binary, release string
	jars, servers   string
	out, coverage   string
	seed            uint64
	length          time.Duration
	steps           []string
	keepGoing       bool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	o, err := parseFlags(ctx) // downloads the jars, which is impossible in the namespaces
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(2)
	}
	code := wire.Main(func() int {
		if err := run(ctx, o); err != nil {
			fmt.Fprintln(os.Stderr, "soak:", err)
			return 1
		}
		return 0
	})
	stop()
	os.Exit(code)
}

func parseFlags(ctx context.Context) (o options, err error) {
	flag.StringVar(&o.binary, "troupe", "bin/troupe", "the troupe `binary` to test")
	flag.StringVar(&o.release, "release", "", "the `binary` of the last release, on which the run begins")
	flag.StringVar(&o.jars, "jar-cache", "bin/java", "the `directory` for Apache Kafka's jars")
	flag.StringVar(&o.out, "out", "bin/soak-runs", "the `directory` for a subdirectory with the logs and the report")
	flag.StringVar(&o.coverage, "coverage", "", "a `file` with the pairs of earlier runs, to which this one adds")
	flag.Uint64Var(&o.seed, "seed", 1, "the seed of the operator and the faults")
	flag.DurationVar(&o.length, "time", 45*time.Minute, "after which no further operation begins")
	flag.DurationVar(&patience, "patience", patience, "how long a recovery may take")
	flag.BoolVar(&o.keepGoing, "keep-going", false, "continue after a failed step")
	steps := flag.String("steps", "", "run these `operations and faults`, separated by commas, and ignore -time")
	flag.Parse()
	if flag.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", flag.Arg(0))
	}
	o.steps = strings.FieldsFunc(*steps, func(r rune) bool { return r == ',' })
	for _, name := range o.steps {
		if findStep(name) == nil {
			return o, fmt.Errorf("there is no step %q; there are %s", name, strings.Join(stepNames(), ", "))
		}
		if name == upgrade && o.release == "" {
			return o, errors.New("an upgrade needs -release")
		}
	}
	o.servers = cmp.Or(os.Getenv("TROUPE_SERVERS"), "/var/tmp/troupe-servers")
	for _, path := range []*string{&o.binary, &o.release, &o.jars, &o.out} {
		if *path == "" {
			continue
		}
		*path, err = filepath.Abs(*path)
		if err != nil {
			return o, err
		}
	}
	o.jars, err = process.KafkaJars(ctx, os.Getenv("KAFKA_JARS"), o.jars)
	return o, err
}
