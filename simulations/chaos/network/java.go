package network

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/check"
)

//go:embed Clients.java
var javaSource []byte

// java is a JVM with Apache Kafka's own clients: a producer that is given lines, and a member of a group.
type java struct {
	*world
	group   *members
	sending sync.Map // *check.Op by value
}

// startJava has it write until writing ends, and read until reading does.
func (w *world) startJava(writing, reading context.Context, c *clients) error {
	source := filepath.Join(w.Dir, "Clients.java")
	if err := os.WriteFile(source, javaSource, 0o644); err != nil {
		return err
	}
	cmd := exec.CommandContext(reading, "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", w.Jars+"/*", source, strings.Join(w.cluster.Addrs(), ","), written)
	cmd.Stderr = w.said
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	j := &java{world: w, group: &members{name: "Java", seen: map[string]int{}}}
	flushed, tell := context.WithCancel(w.ctx)
	c.groups = append(c.groups, j.group)
	c.leaving.Go(func() { j.listen(out, tell); _ = cmd.Wait() })
	c.done.Go(func() {
		j.write(writing, in)
		<-flushed.Done()
		for value := range j.sending.Range {
			w.complain("Java: no answer for %.40q", value)
		}
	})
	return nil
}

func (j *java) write(ctx context.Context, in io.WriteCloser) {
	defer in.Close()
	by, tick := j.book.next(), time.NewTicker(writeEvery)
	for p := int32(0); ctx.Err() == nil; p = (p + 1) % partitions {
		op, r := j.book.send(by, written, p, 0)
		j.sending.Store(string(r.Value), op)
		if _, err := fmt.Fprintln(in, p, string(r.Value)); err != nil {
			return // it has ended, and the record has no answer
		}
		<-tick.C
	}
}

func (j *java) listen(out io.Reader, flushed func()) {
	defer flushed()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		switch what, rest, _ := strings.Cut(lines.Text(), " "); what {
		case "sent":
			at, value, _ := strings.Cut(rest, " ")
			if op, ok := j.sending.LoadAndDelete(value); ok {
				offset, err := strconv.ParseInt(at, 10, 64)
				j.book.sent(op.(*check.Op), offset, err)
			}
		case "read":
			j.group.saw([]byte(rest))
		case "flushed":
			flushed()
		case "error":
			j.complain("Java: %s", rest)
		default:
			fmt.Fprintln(j.said, "Java:", lines.Text())
		}
	}
}
