package main

import (
	"bufio"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/simulations/internal/ledger"
)

// The Java and librdkafka applications produce each line of their input, and consume in a group. These are the lines:
//
//	input:  ID PARTITION KEY VALUE-IN-HEX
//	output: sent ID OFFSET
//	        failed ID REASON
//	        read VALUE-IN-HEX
//	        error REASON
//
// They close their clients and exit at the end of the input.
var (
	//go:embed testdata/Application.java
	javaSource []byte
	//go:embed testdata/application.py
	pythonSource string
)

func (w *world) compileJava() {
	w.must(os.WriteFile(w.path("data/Application.java"), javaSource, 0o644))
	w.shell("javac -proc:none -cp '%s/*' data/Application.java", w.jars)
}

func (g *generation) startJava() {
	g.startExternal("java", exec.Command("java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-XX:-UsePerfData", // its file is named by the process ID, which a run in another namespace can have too
		"-cp", "data:"+g.w.jars+"/*", "Application"))
}

func (g *generation) startLibrdkafka() {
	cmd := exec.Command("python3", "-c", pythonSource)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(g.w.servers, "clients/python"))
	g.startExternal("librdkafka", cmd)
}

func (g *generation) startExternal(name string, cmd *exec.Cmd) {
	cmd.Args = append(cmd.Args, strings.Join(g.cluster.addresses(kafkaPort), ","), appUser, g.w.planted.get(appUser))
	input, err := cmd.StdinPipe()
	g.w.must(err)
	output, outputEnd := io.Pipe()
	cmd.Stdout = outputEnd
	d := g.w.startDaemon(name, 0, cmd)
	go func() {
		<-d.ended
		_ = outputEnd.Close()
	}()
	var inFlight sync.Map // *ledger.Send by ID
	var writer sync.WaitGroup
	writer.Go(func() {
		producer := g.w.ledger.Number()
		g.writing(g.ctx, writeInterval, func() {
			s, r := g.begin(producer, 0, orders)
			inFlight.Store(fmt.Sprint(s.ID), s)
			_, _ = fmt.Fprintf(input, "%d %d %s %x\n", s.ID, r.Partition, r.Key, r.Value) // its exit is reported
		})
	})
	g.done.Go(func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			g.handleLine(name, lines.Text(), &inFlight)
		}
		writer.Wait()
		for _, s := range inFlight.Range {
			g.w.ledger.End(s.(*ledger.Send), -1, errors.New("the application has ended"))
		}
	})
	g.killers = append(g.killers, d.kill)
	g.stoppers = append(g.stoppers, func() { d.stopBy(func() { _ = input.Close() }) })
}

func (g *generation) handleLine(name, line string, inFlight *sync.Map) {
	kind, rest, _ := strings.Cut(line, " ")
	switch kind {
	case "read":
		value, _ := hex.DecodeString(rest)
		g.received[name].add(decode(value))
	case "sent", "failed":
		id, outcome, _ := strings.Cut(rest, " ")
		offset, err := strconv.ParseInt(outcome, 10, 64)
		if s, known := inFlight.LoadAndDelete(id); known {
			g.w.ledger.End(s.(*ledger.Send), offset, err)
		}
		if err != nil {
			g.complain("%s cannot produce: %s", name, outcome)
		}
	default:
		// Java logs this when it rejoins after its session has expired. The application gets no error.
		if !strings.HasSuffix(line, "OffsetCommit failed with UNKNOWN_MEMBER_ID") || !g.w.watch.followsFault() {
			g.complain("%s: %s", name, line)
		}
	}
}
