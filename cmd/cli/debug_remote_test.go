package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// tieredBroker is a broker whose topic t has the values 0 to 999 only in the store.
type tieredBroker struct {
	*testing.T
	addr, store string
	start       func()
	stop        func() int
}

func startTiered(t *testing.T) *tieredBroker {
	dir := t.TempDir()
	b := &tieredBroker{T: t, addr: testkit.Address(t), store: filepath.Join(dir, "store")}
	b.start = func() {
		args := []string{"start"}
		for _, setting := range []string{
			"log.dirs=" + filepath.Join(dir, "data"), "listeners=PLAINTEXT://" + b.addr, "http.listener=",
			"remote.storage.url=file://" + b.store, "remote.storage.object.bytes=1024",
			"remote.log.manager.task.interval.ms=100",
		} {
			args = append(args, "--set", setting)
		}
		_, b.stop = startServer(t, args...)
		b.expect("topic list", 0)
	}
	b.start()
	b.expect("topic create t -p 1 -c remote.storage.enable=true -c local.retention.ms=1", 0)
	for from := 0; from < 1000; from += 100 {
		b.produce(from, from+100)
	}
	b.expect("topic describe t -o json", 0, `"local_log_start_offset": 1000`)
	return b
}

func (b *tieredBroker) expect(line string, exit int, texts ...string) {
	b.Helper()
	awaitOutput(b.T, b.addr, line, exit, texts...)
}

func (b *tieredBroker) produce(from, to int) {
	var lines strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintln(&lines, i)
	}
	if _, errs, code := (&session{addr: b.addr}).run(lines.String(), []string{"produce", "t"}); code != 0 {
		b.Fatalf("exit %d: %s", code, errs)
	}
}

// read returns the offsets that `debug remote read` prints, whose values must be the same numbers.
func (b *tieredBroker) read(flags string, exit int) (offsets []int) {
	b.Helper()
	out, errs, code := execute(b.T, b.addr, "debug remote read file://"+b.store+" t "+flags)
	if code != exit {
		b.Fatalf("exit %d: %s", code, errs)
	}
	for line := range strings.Lines(out) {
		var r struct {
			Offset int
			Value  string
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil || r.Value != fmt.Sprint(r.Offset) {
			b.Fatalf("%s: %v", line, err)
		}
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

func TestTheStoreIsReadAndVerifiedWithAndWithoutABroker(t *testing.T) {
	t.Parallel()
	b := startTiered(t)
	url := "file://" + b.store
	b.expect("topic trim t --to 42 --yes", 0)
	b.expect("cluster verify --remote", 0, "0 faults")
	b.stop()
	b.expect("debug remote list "+url, 0, "0 42 1000")
	b.expect("debug remote verify "+url+" t", 0)
	b.expect("debug remote verify "+url+" other", shell.ExitNotFound, "no topic other")
	b.expect("debug remote list "+url+"/wrong", shell.ExitNotFound, "no catalog")
	b.expect("debug remote list "+b.store, shell.ExitUsage, "file:///")
	b.expect("debug remote read "+url+" t -p 1", shell.ExitNotFound, "no partition 1")
	b.expect("debug remote read "+url+" t --set-aside", shell.ExitNotFound, "no set-aside records")
	if got := b.read("", 0); len(got) != 958 || got[0] != 42 || got[957] != 999 {
		t.Errorf("read the offsets %v", got)
	}
	if got := b.read("--from-offset 995", 0); len(got) != 5 {
		t.Errorf("read the offsets %v", got)
	}

	chunks, _ := filepath.Glob(filepath.Join(b.store, "topics", "*", "*.log"))
	victim := chunks[len(chunks)/2]
	data, err := os.ReadFile(victim)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)/2]++
	if err := os.WriteFile(victim, data, 0o600); err != nil {
		t.Fatal(err)
	}
	b.expect("debug remote verify "+url, shell.ExitUnhealthy, filepath.Base(victim), "corrupt object")
	if got := b.read("", shell.ExitUnhealthy); len(got) >= 958 || got[len(got)-1] != 999 {
		t.Errorf("read %d records around the damage", len(got))
	}
	b.start()
	b.expect("cluster verify", 0, "only the local tier") // it downloads nothing
	b.expect("cluster verify --remote", shell.ExitUnhealthy, "remote tier: an object is missing or corrupt")
	b.expect("consume t -o start -e", shell.ExitFailed, "CORRUPT_MESSAGE")
}

func TestLocalRecordsAreReadableAfterAStartWithoutTheStore(t *testing.T) {
	t.Parallel()
	b := startTiered(t)
	b.stop()
	if err := os.RemoveAll(b.store); err != nil {
		t.Fatal(err)
	}
	b.start()
	b.produce(1000, 1010)
	b.expect("consume t -o 1008 -e", 0, "1008 1009")
	b.expect("consume t -o -1 -e", 0, "1009")
	b.expect("topic offsets t", shell.ExitFailed, "end 1010", "object store")
	b.expect("consume t -o start -e", shell.ExitFailed, "object store")
}
