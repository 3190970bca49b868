//go:build linux

// Command sickbench measures what clients experience when one node of three is half alive, with troupe and with Apache
// Kafka. Run it with `make bench-sick`.
//
// Each trial starts a new cluster on disks that can hang or flush slowly, and the Java, librdkafka and
// franz-go clients with their default settings (clients.go). It measures a healthy period, causes one event
// (events.go), and measures again (figures.go).
//
// It needs root, /dev/fuse, loop devices, mkfs.ext4, ip and nft. It runs in new network and mount namespaces, touches
// only the file systems that it makes there, and ends only the processes that it started.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// isolatedVariable is set for the process that runs in the namespaces.
const isolatedVariable = "TROUPE_SICKBENCH_ISOLATED"

type options struct {
	binary, jars, jarCache, python string
	events, subjects, clients      []string
	warmup, healthy, sick, long    time.Duration
	keep                           string
}

func main() {
	err := run(parseFlags())
	if err != nil {
		fmt.Fprintln(os.Stderr, "sickbench:", err)
		os.Exit(1)
	}
}

func parseFlags() (o options) {
	flag.StringVar(&o.binary, "troupe", "bin/troupe", "the troupe `binary`")
	flag.StringVar(&o.jars, "kafka", "", "`directory` of Apache Kafka's jars; empty fetches them with Maven")
	flag.StringVar(&o.jarCache, "jar-cache", filepath.Join(os.TempDir(), "troupe-jars"), "`directory` for fetched jars")
	flag.StringVar(&o.python, "python-path", "/var/tmp/troupe-servers/clients/python",
		"`directory` with the Python package confluent-kafka")
	events := flag.String("events", "hung-disk,hung-data-disk,wrong-mtu,packet-loss,slow-disk",
		"comma-separated `names`; also overload and hiccups")
	subjects := flag.String("subjects", strings.Join(subjectNames, ","), "comma-separated `names`")
	clients := flag.String("clients", strings.Join(clientNames, ","), "comma-separated `names`")
	flag.DurationVar(&o.warmup, "warmup", 30*time.Second, "time under load before the first measurement")
	flag.DurationVar(&o.healthy, "healthy", 20*time.Second, "length of the measurement before the event")
	flag.DurationVar(&o.sick, "sick", time.Minute, "length of an event")
	flag.DurationVar(&o.long, "long", 30*time.Minute, "length of the events overload and hiccups")
	flag.StringVar(&o.keep, "logs", "", "`directory` that gets the logs of the brokers and clients")
	flag.Parse()
	o.events, o.subjects = strings.Split(*events, ","), strings.Split(*subjects, ",")
	o.clients = strings.Split(*clients, ",")
	return o
}

func run(o options) error {
	err := errors.Join(
		requireKnown("event", o.events, eventNames()),
		requireKnown("subject", o.subjects, subjectNames),
		requireKnown("client", o.clients, clientNames),
	)
	if err != nil {
		return err
	}
	if os.Getenv(isolatedVariable) == "" {
		return runIsolated(o)
	}
	err = prepareNamespace()
	if err != nil {
		return err
	}
	for _, e := range events {
		if !slices.Contains(o.events, e.name) {
			continue
		}
		fmt.Printf("\n%s: %s\n\n%s\n", e.name, e.about, tableHead)
		for _, subject := range o.subjects {
			err = errors.Join(err, runTrial(o, e, subject))
		}
	}
	return err
}

func requireKnown(what string, names, known []string) error {
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown %s %q: use %s", what, name, strings.Join(known, ", "))
		}
	}
	return nil
}

// runIsolated repeats this command in new namespaces. They have no route to Maven, so it fetches the jars first.
func runIsolated(o options) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, os.Args[1:]...)
	if slices.Contains(o.clients, javaClient) || !slices.Equal(o.subjects, []string{troupeSubject}) {
		jars, err := process.KafkaJars(context.Background(), o.jars, o.jarCache)
		if err != nil {
			return err
		}
		cmd.Args = append(cmd.Args, "-kafka", jars)
	}
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	err = cmd.Start()
	if err != nil {
		return fmt.Errorf("creating namespaces, which needs root: %w", err)
	}
	return cmd.Wait()
}

// prepareNamespace enables loopback with the MTU of Ethernet. It refuses a namespace that is in use.
func prepareNamespace() error {
	devices, err := net.Interfaces()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(devices, func(d net.Interface) bool { return d.Flags&net.FlagUp != 0 }) {
		return fmt.Errorf("%s is set, but the network namespace is not new", isolatedVariable)
	}
	return command("ip", "link", "set", "lo", "mtu", "1500", "up")
}

func command(name string, args ...string) error {
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}
