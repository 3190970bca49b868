package format

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// MainBranch is the ref that readers see by default.
const MainBranch = "main"

// MetadataLogMax is how many earlier metadata files a table lists.
const MetadataLogMax = 20

// Metadata is the content of a metadata file. It is immutable: Apply returns a new one.
type Metadata struct {
	FormatVersion   int               `json:"format-version"`
	UUID            string            `json:"table-uuid"`
	Location        string            `json:"location"`
	LastSequence    int64             `json:"last-sequence-number"`
	Updated         int64             `json:"last-updated-ms"`
	LastColumnID    int               `json:"last-column-id"`
	Schemas         []Schema          `json:"schemas"`
	SchemaID        int               `json:"current-schema-id"`
	Specs           []Spec            `json:"partition-specs"`
	SpecID          int               `json:"default-spec-id"`
	LastPartitionID int               `json:"last-partition-id"`
	Properties      map[string]string `json:"properties"`
	SnapshotID      int64             `json:"current-snapshot-id"` // -1 without a snapshot
	Snapshots       []Snapshot        `json:"snapshots"`
	SnapshotLog     []snapshotEntry   `json:"snapshot-log"`
	MetadataLog     []metadataEntry   `json:"metadata-log"`
	Refs            map[string]Ref    `json:"refs"`

	// Forgotten has the IDs of the snapshots that WithoutHistory has left out.
	Forgotten []int64 `json:"-"`
	// NameSequence, unless nil, replaces LastSequence in the names of new files.
	NameSequence *int64 `json:"-"`

	others map[string]json.RawMessage // such as sort orders and statistics, which pass through
}

// Snapshot is the set of a table's files after one commit.
type Snapshot struct {
	ID           int64             `json:"snapshot-id"`
	Parent       *int64            `json:"parent-snapshot-id,omitempty"`
	Sequence     int64             `json:"sequence-number"`
	Time         int64             `json:"timestamp-ms"`
	ManifestList string            `json:"manifest-list"`
	Summary      map[string]string `json:"summary"`
	SchemaID     *int              `json:"schema-id,omitempty"`
}

// Ref is a branch or a tag.
type Ref struct {
	SnapshotID     int64  `json:"snapshot-id"`
	Type           string `json:"type"`
	MinSnapshots   int    `json:"min-snapshots-to-keep,omitempty"`
	SnapshotAgeMax int64  `json:"max-snapshot-age-ms,omitempty"`
	AgeMax         int64  `json:"max-ref-age-ms,omitempty"`
}

type snapshotEntry struct {
	ID   int64 `json:"snapshot-id"`
	Time int64 `json:"timestamp-ms"`
}

type metadataEntry struct {
	File string `json:"metadata-file"`
	Time int64  `json:"timestamp-ms"`
}

// NewMetadata describes an empty, unpartitioned and unsorted table.
func NewMetadata(uuid, location string, schema Schema, properties map[string]string, now int64) *Metadata {
	return &Metadata{
		FormatVersion: 2, UUID: uuid, Location: location, Updated: now, LastColumnID: LastID(schema.Fields),
		Schemas: []Schema{schema}, SchemaID: schema.ID, Specs: []Spec{{Fields: []PartitionField{}}},
		LastPartitionID: 999, Properties: properties, SnapshotID: -1, Snapshots: []Snapshot{},
		SnapshotLog: []snapshotEntry{}, MetadataLog: []metadataEntry{}, Refs: map[string]Ref{},
		others: map[string]json.RawMessage{
			"default-sort-order-id": []byte("0"), "sort-orders": []byte(`[{"order-id":0,"fields":[]}]`),
		},
	}
}

// LastID returns the highest field ID.
func LastID(fields []Field) (id int) {
	for _, f := range fields {
		id = max(id, f.ID, LastID(f.Type.Fields))
	}
	return id
}

// ParseMetadata parses a metadata file of format version 2.
func ParseMetadata(b []byte) (*Metadata, error) {
	m := &Metadata{SnapshotID: -1}
	if err := json.Unmarshal(b, &m.others); err != nil {
		return nil, err
	}
	if version := string(m.others["format-version"]); version != "2" {
		return nil, fmt.Errorf("the table has format version %s, and only version 2 is supported", version)
	}
	if err := json.Unmarshal(b, m); err != nil {
		return nil, err
	}
	if len(m.UUID) < 8 || m.Location == "" || m.Schema() == nil || m.Spec() == nil ||
		m.SnapshotID != -1 && m.Current() == nil {
		return nil, errors.New("the UUID, the location, or the current schema, spec or snapshot is missing")
	}
	if err := m.checkCounters(); err != nil {
		return nil, err
	}
	for _, large := range []string{"snapshots", "snapshot-log", "metadata-log", "schemas", "properties"} {
		delete(m.others, large)
	}
	return m, nil
}

// checkCounters refuses metadata from which a commit would assign a sequence number or an ID for the second time.
func (m *Metadata) checkCounters() error {
	for _, s := range m.Snapshots {
		if s.Sequence > m.LastSequence {
			return fmt.Errorf("last-sequence-number is %d, but a snapshot has %d", m.LastSequence, s.Sequence)
		}
	}
	for _, s := range m.Schemas {
		if id := LastID(s.Fields); id > m.LastColumnID {
			return fmt.Errorf("last-column-id is %d, but a column has %d", m.LastColumnID, id)
		}
	}
	for _, s := range m.Specs {
		if f := first(s.Fields, func(f PartitionField) bool { return f.ID > m.LastPartitionID }); f != nil {
			return fmt.Errorf("last-partition-id is %d, but a partition field has %d", m.LastPartitionID, f.ID)
		}
	}
	return nil
}

// Encode returns the content of a metadata file.
func (m *Metadata) Encode() ([]byte, error) {
	known, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	all := maps.Clone(m.others)
	if err := json.Unmarshal(known, &all); err != nil {
		return nil, err
	}
	maps.DeleteFunc(all, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
	return json.Marshal(all)
}

func first[T any](all []T, matches func(T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return &all[i]
	}
	return nil
}

// Schema returns the current schema.
func (m *Metadata) Schema() *Schema {
	return first(m.Schemas, func(s Schema) bool { return s.ID == m.SchemaID })
}

// Spec returns the spec of new files.
func (m *Metadata) Spec() *Spec { return first(m.Specs, func(s Spec) bool { return s.ID == m.SpecID }) }

// PartitionsByValue reports whether the partitions of a spec have the values of a column, or their beginnings.
func (m *Metadata) PartitionsByValue(specID int) bool {
	spec := first(m.Specs, func(s Spec) bool { return s.ID == specID })
	return spec != nil && slices.ContainsFunc(spec.Fields, func(f PartitionField) bool {
		return f.Transform == "identity" || strings.HasPrefix(f.Transform, "truncate")
	})
}

// Snapshot returns a snapshot, or nil.
func (m *Metadata) Snapshot(id int64) *Snapshot {
	return first(m.Snapshots, func(s Snapshot) bool { return s.ID == id })
}

// Current returns the snapshot of the main branch, or nil.
func (m *Metadata) Current() *Snapshot { return m.Snapshot(m.SnapshotID) }

// WithoutHistory returns a copy with only the current snapshot, which takes far less memory. No commit or deletion may
// be based on it.
func (m *Metadata) WithoutHistory() *Metadata {
	n := *m
	n.Snapshots, n.SnapshotLog, n.MetadataLog, n.Forgotten = nil, nil, nil, make([]int64, len(m.Snapshots))
	for i, s := range m.Snapshots {
		n.Forgotten[i] = s.ID
		if s.ID == m.SnapshotID {
			n.Snapshots = []Snapshot{s}
		}
	}
	return &n
}

// Ancestors returns a snapshot, its parent and so on, up to the first that has expired.
func (m *Metadata) Ancestors(id int64) (all []*Snapshot) {
	byID := make(map[int64]*Snapshot, len(m.Snapshots))
	for i := range m.Snapshots {
		byID[m.Snapshots[i].ID] = &m.Snapshots[i]
	}
	for s := byID[id]; s != nil; s = byID[*s.Parent] {
		delete(byID, s.ID) // so that a cycle ends
		all = append(all, s)
		if s.Parent == nil {
			break
		}
	}
	return all
}

// Change is one atomic commit. Each part is optional.
type Change struct {
	Schema     *Schema   // is added and becomes current
	Spec       *Spec     // becomes the default, and is added if it is new
	Snapshot   *Snapshot // becomes the head of the main branch
	Expired    []int64   // snapshots to remove
	Properties map[string]string
	Specs      []Spec   // are added, before Spec
	Removed    []string // properties
}

// Set adds properties to the change.
func (c *Change) Set(properties map[string]string) {
	maps.Copy(c.Properties, properties)
	c.Removed = slices.DeleteFunc(c.Removed, func(key string) bool { return properties[key] != "" })
}

// EqualSchema returns the index of a schema that differs from s only in its ID, or -1.
func EqualSchema(schemas []Schema, s Schema) int {
	want, _ := json.Marshal(s) // it cannot fail
	return slices.IndexFunc(schemas, func(has Schema) bool {
		has.ID = s.ID
		got, _ := json.Marshal(has)
		return string(got) == string(want)
	})
}

// MainRef returns the main branch at a snapshot, with its retention settings.
func (m *Metadata) MainRef(id int64) Ref {
	ref := m.Refs[MainBranch]
	ref.SnapshotID, ref.Type = id, "branch"
	return ref
}

// Apply returns the metadata after a change. file is the URL of m, and now is in Unix milliseconds.
func (m *Metadata) Apply(c Change, file string, now int64) *Metadata {
	n := *m
	n.Updated = max(now, m.Updated)
	n.MetadataLog = append(slices.Clone(m.MetadataLog), metadataEntry{file, m.Updated})
	n.MetadataLog = n.MetadataLog[max(0, len(n.MetadataLog)-MetadataLogMax):]
	n.Properties, n.Refs = map[string]string{}, map[string]Ref{}
	maps.Copy(n.Properties, m.Properties)
	maps.Copy(n.Properties, c.Properties)
	maps.Copy(n.Refs, m.Refs)
	for _, key := range c.Removed {
		delete(n.Properties, key)
	}
	if s := c.Schema; s != nil {
		n.SchemaID, n.LastColumnID = s.ID, max(m.LastColumnID, LastID(s.Fields))
		if n.Schema() == nil {
			n.Schemas = append(slices.Clip(m.Schemas), *s)
		}
	}
	for _, s := range c.Specs {
		n.addSpec(s)
	}
	if s := c.Spec; s != nil {
		n.addSpec(*s)
		n.SpecID = s.ID
	}
	if s := c.Snapshot; s != nil {
		n.Snapshots, n.SnapshotID, n.LastSequence = append(slices.Clip(m.Snapshots), *s), s.ID, s.Sequence
		n.SnapshotLog = append(slices.Clip(m.SnapshotLog), snapshotEntry{s.ID, s.Time})
		n.Refs[MainBranch], n.Updated = m.MainRef(s.ID), max(n.Updated, s.Time)
	}
	if len(c.Expired) > 0 {
		n.expire(c.Expired)
	}
	return &n
}

func (m *Metadata) addSpec(s Spec) {
	if !slices.ContainsFunc(m.Specs, func(has Spec) bool { return has.ID == s.ID }) {
		m.Specs = append(slices.Clip(m.Specs), s)
	}
	for _, f := range s.Fields {
		m.LastPartitionID = max(m.LastPartitionID, f.ID)
	}
}

func (m *Metadata) expire(ids []int64) {
	gone := map[int64]bool{}
	for _, id := range ids {
		gone[id] = true
	}
	m.Snapshots = slices.DeleteFunc(slices.Clone(m.Snapshots), func(s Snapshot) bool { return gone[s.ID] })
	// A hole in the log would make time travel return the snapshot before it.
	for i, entry := range slices.Backward(m.SnapshotLog) {
		if gone[entry.ID] {
			m.SnapshotLog = m.SnapshotLog[i+1:]
			break
		}
	}
	m.others = maps.Clone(m.others)
	for _, name := range []string{"statistics", "partition-statistics"} {
		var files []json.RawMessage
		if json.Unmarshal(m.others[name], &files) == nil {
			m.others[name], _ = json.Marshal(slices.DeleteFunc(files, func(file json.RawMessage) bool { // it was JSON
				var of snapshotEntry
				return json.Unmarshal(file, &of) == nil && gone[of.ID]
			}))
		}
	}
}

// NextSchemaID returns an ID that no schema of the table has.
func (m *Metadata) NextSchemaID() int {
	return slices.MaxFunc(m.Schemas, func(a, b Schema) int { return cmp.Compare(a.ID, b.ID) }).ID + 1
}
