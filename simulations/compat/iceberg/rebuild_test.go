package iceberg

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// command runs troupe without a terminal, and returns its output and its errors.
func command(t *testing.T, arguments ...string) (string, error) {
	cmd := exec.CommandContext(bounded(t), troupe(t), arguments...)
	var stderr strings.Builder
	cmd.Env, cmd.Stderr = []string{"HOME=" + t.TempDir()}, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("troupe %s: %w\n%s%s", strings.Join(arguments, " "), err, out, &stderr)
	}
	return string(out), err
}

func TestReadersSeeTheOldOrTheRebuiltTable(t *testing.T) {
	t.Parallel()
	warehouse := "file://" + t.TempDir()
	testRebuild(t, startReader(t, unusedEndpoint), settings{"iceberg.storage.url": warehouse},
		tableIn(warehouse, "kafka", "visits"))
}

// testRebuild turns a table of bytes into one with columns, a partitioning and dead letters, and kills its broker
// meanwhile. Then it rebuilds the table of a trimmed topic.
func testRebuild(t *testing.T, r *reader, store settings, visits table) {
	const count = 3000
	broker := start(t, with(store, settings{"log.iceberg.commit.interval.ms": "100"}),
		process.Troupe(troupe(t), testkit.Address(t), ""))
	rebuild := func(arguments ...string) (string, error) {
		first := []string{"topic", "rebuild", "visits", "--brokers", broker.Addrs()[0]}
		return command(t, append(first, arguments...)...)
	}
	tp := createTopic(t, broker.Addrs(), "", "visits", settings{"iceberg.enable": "true"})
	records := []*kgo.Record{{Topic: tp.name, Value: []byte("{")}}
	for id := range count {
		value := fmt.Appendf(nil, `{"id":%d,"page":"p%d"}`, id, id%3)
		records = append(records, &kgo.Record{Topic: tp.name, Key: fmt.Append(nil, id), Value: value})
	}
	tp.produce(records)
	read := func() (rows, typed int, _ error) {
		var got []row
		err := r.call(&got, "read_duckdb", visits, "true")
		for _, row := range got {
			if _, ok := row["page"]; ok {
				typed++
			}
		}
		return len(got), typed, err
	}
	expect := func(wantRows, wantTyped int) error {
		rows, typed, err := read()
		if err == nil && (rows != wantRows || typed != wantTyped) {
			err = fmt.Errorf("%d rows, of which %d are typed; want %d and %d", rows, typed, wantRows, wantTyped)
		}
		return err
	}
	testkit.Eventually(t, func() error { return expect(count+1, 0) })

	typed := []string{"-c", "iceberg.value.format=json", "-c", "iceberg.partition.by=page"}
	if _, err := rebuild(typed...); err == nil || !strings.Contains(err.Error(), "1 more dead letters") {
		t.Fatalf("a rebuild that loses a row: %v", err)
	}
	must(t, expect(count+1, 0))

	_, err := rebuild(append(typed, "--yes", "--no-wait")...)
	must(t, err)
	broker.Kill(0)
	must(t, broker.Start(0))
	testkit.Eventually(t, func() error {
		rows, typed, err := read()
		must(t, err)
		if old := rows == count+1 && typed == 0; old {
			return fmt.Errorf("the table has its old rows")
		} else if rows != count || typed != count {
			t.Fatalf("a reader has seen %d rows, of which %d are typed", rows, typed)
		}
		return nil
	})
	var got []row
	must(t, r.call(&got, "read_pyiceberg", visits, "page = 'p1'"))
	if len(got) != count/3 {
		t.Fatalf("PyIceberg reads %d rows of a partition", len(got))
	}

	ends, err := tp.admin.ListEndOffsets(t.Context(), tp.name)
	must(t, err)
	trim := kadm.Offsets{}
	trim.AddOffset(tp.name, 0, ends[tp.name][0].Offset, -1)
	_, err = tp.admin.DeleteRecords(t.Context(), trim)
	must(t, err)
	if _, err := rebuild(); err == nil || !strings.Contains(err.Error(), "the topic has deleted the offsets before") {
		t.Fatalf("a rebuild of a trimmed topic: %v", err)
	}
	out, err := rebuild("--yes", "-c", "iceberg.mode=upsert", "-o", "json")
	must(t, err)
	var status struct {
		Mode    string
		Rows    int
		Letters int `json:"dead_letters"`
	}
	must(t, json.Unmarshal([]byte(out), &status))
	if status.Mode != "upsert" || status.Rows+status.Letters != count+1-int(ends[tp.name][0].Offset) {
		t.Fatalf("the status is %s", out)
	}
	must(t, expect(status.Rows, status.Rows))
	tp.produce([]*kgo.Record{{Topic: tp.name, Key: []byte("new"), Value: []byte(`{"page":"p0"}`)}})
	testkit.Eventually(t, func() error { return expect(status.Rows+1, status.Rows+1) })
}
