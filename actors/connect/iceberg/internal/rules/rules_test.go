package rules

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// model is a table whose snapshots list their files, and whose files are ranges of one partition's offsets.
type model struct {
	*format.Metadata
	now        int64
	snapshots  map[int64][]string
	ranges     map[string]Span
	stored     map[string]bool
	rolledBack bool
	lost       bool     // the position, which the table reports
	batches    []string // that have been written; any may be committed at any time, and again
}

func (m *model) checkpoint(t *rapid.T) Checkpoint {
	c, err := CheckpointOf(m.Metadata, nil)
	m.lost = err != nil || c.Warnings != nil
	if m.lost && !m.rolledBack {
		t.Fatalf("without a rollback: %v, %q", err, c.Warnings)
	}
	return c
}

// commit adds a snapshot. That of another engine has no checkpoint.
func (m *model) commit(c *Checkpoint, files []string, r Retention) {
	s := &format.Snapshot{ID: m.LastSequence + 100, Sequence: m.LastSequence + 1, Time: m.now}
	if m.Current() != nil {
		s.Parent = new(m.SnapshotID)
	}
	s.Summary = map[string]string{"total-records": fmt.Sprint(len(files))}
	expired, floor := Expire(m.Metadata, r, m.now)
	change := format.Change{Snapshot: s, Expired: expired}
	if c != nil {
		c.Sequence, c.Snapshot, c.Rows, c.Floor = s.Sequence, s.ID, int64(len(files)), max(c.Floor, floor)
		s.Summary[CheckpointKey] = c.Encode()
		change.Properties = s.Summary
	} else if m.Current() != nil {
		change.Expired = append(expired, m.SnapshotID)
	}
	m.snapshots[s.ID], m.Metadata = files, m.Apply(change, "", m.now)
}

func (m *model) write(t *rapid.T) {
	name, from := DataName(m.Metadata, fmt.Sprint(len(m.ranges))), m.checkpoint(t).Offsets[0].Next
	m.ranges[name] = Span{from, Position{Next: from + rapid.Int64Range(1, 3).Draw(t, "records")}}
	m.stored[name], m.batches = true, append(m.batches, name)
}

func (m *model) commitBatch(t *rapid.T) {
	if m.batches == nil {
		return
	}
	name := m.batches[len(m.batches)-1-rapid.IntRange(0, len(m.batches)-1).Draw(t, "age")]
	c, err := m.checkpoint(t).Admit(Batch{Spans: map[int32]Span{0: m.ranges[name]}}, m.now)
	if err = errors.Join(err, c.CheckFloor(m.Metadata, name)); err == nil {
		m.commit(&c, append(slices.Clone(m.snapshots[m.SnapshotID]), name), Retention{Age: 2})
	} else if !errors.Is(err, ErrFenced) {
		t.Fatal(err)
	}
}

func (m *model) sweep(t *rapid.T) {
	for name := range m.stored {
		used := slices.ContainsFunc(m.Snapshots, func(s format.Snapshot) bool {
			return slices.Contains(m.snapshots[s.ID], name)
		})
		if !used && BelowFloor(name, m.UUID, m.checkpoint(t).Floor) {
			delete(m.stored, name)
		}
	}
}

func (m *model) verify(t *rapid.T) {
	m.checkpoint(t)
	if m.lost { // an operator builds a new table
		*m = *newModel()
	}
	for _, s := range m.Snapshots {
		var next int64
		for _, name := range m.snapshots[s.ID] {
			if span := m.ranges[name]; !m.stored[name] || span.From != next {
				t.Fatalf("snapshot %d: %s has %v after offset %d; stored: %t", s.ID, name, span, next, m.stored[name])
			}
			next = m.ranges[name].To.Next
		}
		if at := m.checkpoint(t).Offsets[0].Next; s.ID == m.SnapshotID && at != next {
			t.Fatalf("the files end at offset %d, and the checkpoint at %d", next, at)
		}
	}
}

func newModel() *model {
	properties := map[string]string{CheckpointKey: Checkpoint{}.Encode()}
	return &model{
		Metadata:  format.NewMetadata("12345678-uuid", "file:///t", format.Schema{}, properties, 0),
		snapshots: map[int64][]string{}, ranges: map[string]Span{}, stored: map[string]bool{},
	}
}

func TestSnapshotsHaveEachOffsetOnceAndAllTheirFiles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := newModel()
		t.Repeat(map[string]func(*rapid.T){
			"": m.verify, "write": m.write, "commit": m.commitBatch, "sweep": m.sweep,
			"clock jumps": func(t *rapid.T) { m.now += rapid.Int64Range(-2, 9).Draw(t, "ms") },
			"maintain and sweep": func(t *rapid.T) {
				for range 2 {
					m.commit(new(m.checkpoint(t)), m.snapshots[m.SnapshotID], Retention{})
				}
				m.sweep(t)
			},
			"another engine": func(t *rapid.T) {
				for range rapid.IntRange(1, 2).Draw(t, "commits") {
					m.commit(nil, m.snapshots[m.SnapshotID], Retention{})
				}
			},
			"roll back": func(t *rapid.T) {
				if all := m.Ancestors(m.SnapshotID); len(all) > 1 {
					m.rolledBack = true
					m.SnapshotID, m.Refs[format.MainBranch] = all[1].ID, m.MainRef(all[1].ID)
				}
			},
		})
	})
}

func TestExpiryKeepsWhatReadersAndRefsNeed(t *testing.T) {
	m := newModel()
	for m.now = 10; m.now <= 60; m.now += 10 {
		m.commit(&Checkpoint{}, nil, Retention{Age: 1000}) // the IDs 100 to 105
	}
	expect := func(r Retention, want ...int64) {
		t.Helper()
		if got, _ := Expire(m.Metadata, r, 60); !slices.Equal(got, want) {
			t.Errorf("%+v: expired %v, want %v", r, got, want)
		}
	}
	expect(Retention{Age: 25}, 100, 101) // 102 was current 25 ms ago
	expect(Retention{Age: 1000, CountMax: 4}, 100, 101, 102)
	m.Refs["audit"] = format.Ref{SnapshotID: 103, Type: "tag"}
	m.Refs["old"] = format.Ref{SnapshotID: 101, Type: "branch"}
	expect(Retention{}, 102, 104)
	m.Properties["history.expire.min-snapshots-to-keep"] = "2"
	expect(Retention{}, 102)
	m.Properties["gc.enabled"] = "false"
	expect(Retention{})
}

func TestCompactionIsBoundedAndEnds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const target = 1000
		var files []Candidate
		for i := range rapid.IntRange(0, 60).Draw(t, "files") {
			files = append(files, Candidate{
				Path: fmt.Sprint(i), Partition: fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "partition")), Records: 9,
				Size: rapid.Int64Range(1, 3*target).Draw(t, "size"), Deleted: rapid.Int64Range(0, 4).Draw(t, "deleted"),
			})
		}
		idle := rapid.Bool().Draw(t, "idle")
		for round, limit := 0, 2*len(files); ; round++ {
			groups := PlanCompaction(files, target, 1, idle)
			if all := slices.Concat(groups...); all == nil {
				return
			} else if round > limit || sizeOf(all) > 2*target {
				t.Fatalf("round %d rewrites %d bytes", round, sizeOf(all))
			}
			for _, group := range groups {
				before := len(files)
				files = slices.DeleteFunc(files, func(f Candidate) bool {
					return slices.Contains(group, f) && f.Partition == group[0].Partition
				})
				if before-len(files) != len(group) {
					t.Fatalf("%v are not distinct files of one partition", group)
				}
				files = append(files, Candidate{
					Path: group[0].Path, Partition: group[0].Partition, Size: sizeOf(group), Records: 9,
				})
			}
		}
	})
}
