package main

import (
	"slices"
	"strings"
	"testing"
)

func TestTieredAndBackupRowsRunOnlyOnRequest(t *testing.T) {
	for _, list := range []string{"", "all", "tiered", "backup"} {
		selected, err := selectRows(list)
		if err != nil || len(selected) == 0 {
			t.Fatalf("-rows %q: %d rows, %v", list, len(selected), err)
		}
		for _, r := range selected {
			family, _, _ := strings.Cut(r.name, "-")
			if (family == "tiered") != (list == "tiered") || (family == "backup") != (list == "backup") {
				t.Errorf("-rows %q selects %s", list, r.name)
			}
		}
	}
}

func TestALogReaderRejectsRepeatedAndCorruptBatches(t *testing.T) {
	batch, records := encodeBatch(1000)
	var reader logReader
	err := reader.consume(slices.Concat(batch, batch[:100]), 100)
	if err != nil || reader.next != int64(records) || reader.bytes != int64(len(batch)) {
		t.Fatalf("at offset %d after %d bytes: %v", reader.next, reader.bytes, err)
	}
	if reader.consume(batch, 100) == nil {
		t.Error("a repeated batch is accepted")
	}
	batch[len(batch)-1]++
	if new(logReader).consume(batch, 100) == nil {
		t.Error("a corrupt batch is accepted")
	}
}
