package iceberg

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/rules"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
)

func TestSummariesHaveNoOffsetsAndEarlierOnesAreRead(t *testing.T) {
	w := newWorld(t, 48, "iceberg.value.format=string")
	d, err := w.start()
	w.check(err)
	var want []string
	commit := func() *format.Snapshot {
		for p := range int32(48) {
			want = append(want, fmt.Sprint(len(want)))
			w.produce(p, "", []byte(want[len(want)-1]))
		}
		w.check(d.sync())
		return w.table().Current()
	}
	first := commit()
	inline := w.table().Properties[rules.CheckpointKey] // what 0.4.0 wrote into the summary
	second := commit()
	if encoded, _ := json.Marshal(second); len(encoded) > 900 {
		t.Errorf("a snapshot takes %d bytes: %s", len(encoded), encoded)
	}
	if json.Valid([]byte(second.Summary[rules.CheckpointKey])) || second.Summary[rules.CheckpointKey] == "" {
		t.Errorf("earlier releases would not stop at the summary %v", second.Summary)
	}
	commit()
	for rows, s := range map[int64]*format.Snapshot{48: first, 96: second} {
		w.foreign(func(m *format.Metadata) format.Change {
			m.SnapshotID, m.Refs[format.MainBranch] = s.ID, m.MainRef(s.ID)
			if s == first {
				m.Current().Summary[rules.CheckpointKey] = inline
			}
			return format.Change{}
		})
		if next := w.table().Checkpoint.Offsets[47].Next; next != rows/48 {
			t.Errorf("after a rollback to %d rows, the next offset is %d", rows, next)
		}
		w.sync()
		w.expect(want...)
	}
}

func TestOnlyNewUpsertTablesAreUnpartitionedByDefault(t *testing.T) {
	for _, c := range []struct {
		mode, setting string
		earlier       bool // the table is from a release without defaultPartitionKey
		fields        int
	}{
		{appendMode, "", false, 1}, {upsertMode, "", false, 0}, {upsertMode, partitioning.Default, false, 1},
		{upsertMode, "", true, 1},
	} {
		w := newWorld(t, 1, "iceberg.mode="+c.mode)
		if c.setting != "" || c.earlier {
			w.config[partitionBy] = partitioning.Default
		}
		w.produce(0, "a", []byte("1"))
		w.sync()
		if c.earlier {
			delete(w.config, partitionBy)
			w.foreign(func(m *format.Metadata) format.Change {
				delete(m.Properties, defaultPartitionKey)
				return format.Change{}
			})
		}
		w.produce(0, "b", []byte("2"))
		w.sync()
		if fields := w.table().Spec().Fields; len(fields) != c.fields {
			t.Errorf("%+v: the partition fields are %v", c, fields)
		}
	}
}
