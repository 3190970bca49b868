package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// libraryRecords is what a client of another language writes in one round.
const libraryRecords = 2_000_000

// librariesRounds has the producers of Apache Kafka and of librdkafka write to a topic. They are slower than any broker, so what tells most is its processor time.
func (r *run) librariesRounds(label string, b *process.Broker, topic string) error {
	lines := filepath.Join(r.work, "lines")
	if err := os.WriteFile(lines, bytes.Repeat(append(bytes.Repeat([]byte("x"), valueBytes), '\n'), libraryRecords), 0o644); err != nil {
		return err
	}
	defer os.Remove(lines)
	for _, library := range []struct {
		row     string
		command []string
	}{
		{"librdkafka producer", []string{"kcat", "-P", "-b", b.Addr, "-t", topic, "-X", "acks=all", "-X", "linger.ms=5", "-l", lines}},
		{"Java producer", []string{"java", "-Dlog4j2.level=ERROR", "-cp", r.jars + "/*", "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", b.Addr, "--topic", topic,
			"--num-records", fmt.Sprint(libraryRecords), "--record-size", fmt.Sprint(valueBytes), "--throughput", "-1", "--command-property", "acks=all", "batch.size=262144", "linger.ms=5"}},
	} {
		if _, err := exec.LookPath(library.command[0]); err != nil || library.command[0] == "java" && r.jars == "" {
			r.progress("%s is left out: there is no %s, or no jars", library.row, library.command[0])
			continue
		}
		for round := range r.rounds {
			began, before := time.Now(), b.CPU()
			out, err := exec.Command(library.command[0], library.command[1:]...).CombinedOutput()
			if err != nil {
				return fmt.Errorf("%s: %w\n%s", library.row, err, out)
			}
			got := moved(libraryRecords*valueBytes, time.Since(began), b.CPU()-before)
			if own := javaRate.FindSubmatch(out); own != nil { // without the start of its machine
				rate, _ := strconv.ParseFloat(string(own[1]), 64)
				got.MBps = rate * valueBytes / 1e6
			}
			r.report.add(library.row, label, got.sample())
			r.progress("%s %s round %d/%d: %.0f MB/s, %.2f CPU s/GB", library.row, label, round+1, r.rounds, got.MBps, got.CPUPerGB)
		}
	}
	return nil
}

var javaRate = regexp.MustCompile(fmt.Sprint(libraryRecords) + ` records sent, ([0-9.]+) records/sec`)

func (r *run) clientRow() error {
	discard, err := startHelper("discard", filepath.Join(r.work, "discard"))
	if err != nil {
		return err
	}
	defer discard.Kill()
	return r.each(r.variants(), rolling, func(v variant, b *process.Broker, c *client) error {
		return r.clientRounds(v.label, b, discard, c)
	})
}

func (r *run) clientRounds(label string, b, discard *process.Broker, c *client) error {
	if err := c.ready("client", 8); err != nil {
		return err
	}
	if _, err := clientProduce(b, "client", r.warmUp(label)); err != nil {
		return err
	}
	for round := range r.rounds {
		top, err := clientProduce(discard, "client", r.span)
		if err != nil {
			return err
		}
		got, err := clientProduce(b, "client", r.span)
		if err != nil {
			return err
		}
		r.report.add("franz-go producer", "discard", sample{"MB/s": top.PerSecond * valueBytes / 1e6})
		r.report.add("franz-go producer", label, sample{"MB/s": got.PerSecond * valueBytes / 1e6, "of limit": got.PerSecond / top.PerSecond})
		r.progress("franz-go %s round %d/%d: %.2f M records/s of %.2f", label, round+1, r.rounds, got.PerSecond/1e6, top.PerSecond/1e6)
	}
	return r.librariesRounds(label, b, "client")
}
