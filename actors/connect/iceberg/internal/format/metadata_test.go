package format

import (
	"strings"
	"testing"
)

func TestMetadataWithACounterBehindItsContentIsRefused(t *testing.T) {
	const valid = `{"format-version": 2, "table-uuid": "0123456789", "location": "file:///t",
		"last-sequence-number": 7, "last-column-id": 7, "last-partition-id": 7, "current-snapshot-id": 1,
		"schemas": [{"type": "struct", "fields": [{"id": 7, "name": "a", "type": "int"}]}],
		"partition-specs": [{"fields": [{"source-id": 7, "field-id": 7, "name": "a", "transform": "identity"}]}],
		"snapshots": [{"snapshot-id": 1, "sequence-number": 7}]}`
	if _, err := ParseMetadata([]byte(valid)); err != nil {
		t.Fatal(err)
	}
	for _, counter := range []string{"last-sequence-number", "last-column-id", "last-partition-id"} {
		for _, value := range []string{"6", "null"} {
			_, err := ParseMetadata([]byte(strings.Replace(valid, counter+`": 7`, counter+`": `+value, 1)))
			if err == nil || !strings.Contains(err.Error(), counter) {
				t.Errorf("%s %s: got %v, want an error that names it", counter, value, err)
			}
		}
	}
}
