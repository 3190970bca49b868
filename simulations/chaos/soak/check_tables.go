package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/ledger"
	"github.com/troupe-broker/troupe/simulations/process"
)

//go:embed testdata/tables.py
var tablesSource string

// tables reads the Iceberg tables with DuckDB, from the store alone.
type tables struct {
	w *world
	// expired is the time before which the table of orders may lack records, because retention had removed them when
	// the table began. It is zero from the start of a new table until its first check.
	expired time.Time

	mu      sync.Mutex
	queries io.Writer
	results *json.Decoder
}

func (w *world) startTables() *tables {
	cmd := exec.Command("python3", "-c", tablesSource, storeAddress, process.ObjectAccessKey, process.ObjectSecretKey)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(w.servers, "iceberg"))
	queries, err := cmd.StdinPipe()
	w.must(err)
	results, err := cmd.StdoutPipe()
	w.must(err)
	w.startDaemon("duckdb", 0, cmd)
	return &tables{w: w, queries: queries, results: json.NewDecoder(results)}
}

// tablePrefix is where the table of a topic is in the bucket.
func (w *world) tablePrefix(topic string) string {
	return "lake/kafka/" + w.declared.topics[topic].config["iceberg.table.name"]
}

func (t *tables) scan(topic string) string {
	return fmt.Sprintf("iceberg_scan('%s%s')", bucketURL, t.w.tablePrefix(topic))
}

func selectRows[T any](t *tables, query string) ([][]T, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, err := fmt.Fprintln(t.queries, query)
	t.w.must(err)
	var result struct {
		Rows  [][]T
		Error string
	}
	t.w.must(t.results.Decode(&result))
	if result.Error != "" {
		return nil, errors.New(result.Error)
	}
	return result.Rows, nil
}

// checkOrders reads a row as corrupt unless the column of its schema version has its ID.
func (t *tables) checkOrders() {
	query := "SELECT _kafka_partition, _kafka_offset, if(coalesce(*COLUMNS('^extra_')) = id, id, -1) FROM " +
		t.scan(orders)
	t.w.await(records, "the table of orders differs from its topic", func() error {
		rows, err := selectRows[int64](t, query)
		if err != nil {
			return err
		}
		entries := map[int32][]ledger.Entry{}
		for _, row := range rows {
			entries[int32(row[0])] = append(entries[int32(row[0])], ledger.Entry{Offset: row[1], ID: row[2]})
		}
		expired := t.expired
		if expired.IsZero() {
			expired = time.Now().Add(-retention)
		}
		err = t.w.ledger.Compare(orders, entries, expired)
		if err == nil {
			t.expired = expired
		}
		return err
	})
}

func (t *tables) checkItems() {
	want := t.w.shop.rows()
	t.w.await(records, "the table of items differs from PostgreSQL's", func() error {
		rows, err := selectRows[string](t, t.w.shop.query(t.scan(items)))
		if err != nil {
			return err
		}
		got := slices.Concat(rows...)
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				return fmt.Errorf("it has %s where PostgreSQL has %s; %d and %d rows", got[i], want[i],
					len(got), len(want))
			}
		}
		if len(got) != len(want) {
			return fmt.Errorf("it has %d rows instead of %d", len(got), len(want))
		}
		return nil
	})
}
