package iceberg

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// row has the columns of a row, or the fields of a struct.
type row = map[string]any

const timestampLayout = "2006-01-02T15:04:05.000000+00:00"

// canonical returns a value in the form that reader.py gives it. Null fields are left out.
func canonical(value any) any {
	switch v := value.(type) {
	case row:
		fields := row{}
		for name, field := range v {
			if field = canonical(field); field != nil {
				fields[name] = field
			}
		}
		return fields
	case []any:
		list := []any{}
		for _, element := range v {
			list = append(list, canonical(element))
		}
		return list
	case []byte:
		if v == nil {
			return nil
		}
		return fmt.Sprintf("0x%x", v)
	case float64:
		if math.IsNaN(v) {
			return "NaN"
		}
	case time.Time:
		return v.UTC().Format(timestampLayout)
	}
	return value
}

// table is found in its directory, or in a REST catalog.
type table struct {
	Name     string            `json:"name"` // with the namespace
	Location string            `json:"location"`
	Catalog  map[string]string `json:"catalog"`
	// ValuesOnly leaves the _kafka_ columns out of comparisons.
	ValuesOnly bool `json:"-"`
}

func tableIn(warehouse, namespace, name string) table {
	return table{Name: namespace + "." + name, Location: warehouse + "/" + namespace + "/" + name}
}

// reader is a running reader.py.
type reader struct {
	t         *testing.T
	requests  *json.Encoder
	responses *json.Decoder
}

// startReader takes the endpoint of an S3 server on loopback.
func startReader(t *testing.T, endpoint string) *reader {
	script, err := filepath.Abs("testdata/reader.py")
	must(t, err)
	cmd := exec.Command("python3", script, toJSON(t, map[string]string{
		"s3.endpoint": endpoint, "s3.region": process.ObjectRegion,
		"s3.access-key-id": process.ObjectAccessKey, "s3.secret-access-key": process.ObjectSecretKey,
	}))
	cmd.Dir, cmd.SysProcAttr = t.TempDir(), &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Env = []string{
		"PYTHONPATH=" + need.Installed(t, "iceberg"), "PATH=" + os.Getenv("PATH"), "HOME=" + cmd.Dir,
		"TMPDIR=" + cmd.Dir, "TZ=UTC", "SPARK_LOCAL_IP=127.0.0.1", "AWS_EC2_METADATA_DISABLED=true",
	}
	log, err := os.Create(filepath.Join(cmd.Dir, "reader.log"))
	must(t, err)
	cmd.Stderr = log
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, errors.Join(cmd.Start(), log.Close()))
	showOnFailure(t, log.Name())
	t.Cleanup(func() { _, _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL), cmd.Wait() }) // with Spark's JVM
	return &reader{t, json.NewEncoder(in), json.NewDecoder(out)}
}

// call runs a function of reader.py.
func (r *reader) call(result any, function string, arguments ...any) error {
	r.t.Helper()
	var response struct {
		Result json.RawMessage
		Error  string
	}
	must(r.t, r.requests.Encode(row{"function": function, "arguments": arguments}))
	must(r.t, r.responses.Decode(&response))
	if response.Error != "" {
		return fmt.Errorf("%s%v: %s", function, arguments, response.Error)
	}
	return fromJSON(response.Result, result)
}

// fromJSON keeps the digits of numbers.
func fromJSON(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}

func toJSON(t *testing.T, value any) string {
	text, err := json.Marshal(value)
	must(t, err)
	return string(text)
}

type description struct {
	Properties map[string]string
	Summary    map[string]string // of the current snapshot
}

// awaitRows waits until the table's checkpoint is past the records of the rows.
func (r *reader) awaitRows(tb table, rows []row) {
	r.t.Helper()
	testkit.Eventually(r.t, func() error {
		var d description
		var checkpoint struct {
			Offsets map[int32]struct{ Next int64 }
		}
		if err := r.call(&d, "describe", tb); err != nil {
			return err
		}
		text := cmp.Or(d.Properties["troupe.checkpoint"], "{}")
		must(r.t, json.Unmarshal([]byte(text), &checkpoint))
		for _, row := range rows {
			partition, offset := row["_kafka_partition"].(int32), row["_kafka_offset"].(int64)
			if checkpoint.Offsets[partition].Next <= offset {
				return fmt.Errorf("%s lacks offset %d of partition %d: %s", tb.Name, offset, partition, text)
			}
		}
		return nil
	})
}

// filter is a condition in SQL and in Go.
type filter struct {
	where string
	keeps func(row) bool
}

var everything = filter{"true", func(row) bool { return true }}

// difference compares the rows that an engine reads with those wanted, in any order.
func (r *reader) difference(engine string, tb table, f filter, all []row) error {
	r.t.Helper()
	var got []row
	if err := r.call(&got, "read_"+engine, tb, f.where); err != nil {
		return err
	}
	surplus, wanted := map[string]int{}, 0
	for _, row := range all {
		if f.keeps(row) {
			surplus[toJSON(r.t, canonical(row))]--
			wanted++
		}
	}
	if wanted == 0 || wanted == len(all) && f.where != everything.where {
		r.t.Fatalf("%q keeps %d of %d rows, and so tests nothing", f.where, wanted, len(all))
	}
	for _, row := range got {
		if tb.ValuesOnly {
			maps.DeleteFunc(row, func(name string, _ any) bool { return strings.HasPrefix(name, "_kafka_") })
		}
		surplus[toJSON(r.t, row)]++
	}
	var missing, extra []string
	for text, n := range surplus {
		if n < 0 {
			missing = append(missing, text)
		} else if n > 0 {
			extra = append(extra, text)
		}
	}
	if missing == nil && extra == nil {
		return nil
	}
	slices.Sort(missing)
	slices.Sort(extra)
	return fmt.Errorf("%s reads %d rows instead of %d in %s where %s\n%d missing: %.1500s\n%d extra: %.1500s",
		engine, len(got), wanted, tb.Name, f.where, len(missing), missing[:min(1, len(missing))],
		len(extra), extra[:min(1, len(extra))])
}

var (
	libraries = []string{"pyiceberg", "duckdb"}
	spark     = []string{"spark"}
)

// check compares the table in full and with each filter.
func (r *reader) check(engines []string, tb table, want []row, filters ...filter) {
	r.t.Helper()
	for _, engine := range engines {
		for _, f := range append([]filter{everything}, filters...) {
			if err := r.difference(engine, tb, f, want); err != nil {
				r.t.Error(err)
				break
			}
		}
	}
}
