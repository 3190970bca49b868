package format

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"
	"testing"

	"github.com/twmb/avro/ocf"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/partitioning"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const sampleFields = `[{"id":1,"name":"id","type":"long"},{"id":2,"name":"at","type":"timestamptz"},
	{"id":3,"name":"s","type":{"type":"struct","fields":[{"id":4,"name":"name","type":"string"}]}},
	{"id":5,"name":"m","type":{"type":"map","key-id":6,"key":"fixed[4]","value-id":7,"value-required":false,
	"value":{"type":"list","element-id":8,"element-required":true,"element":"decimal(9, 2)"}}}]`

var sampleTerms = []partitioning.Term{
	{Transform: "bucket[4]", Column: "id"}, {Transform: "day", Column: "at"}, {Transform: "identity", Column: "s.name"},
}

// sampleTable is partitioned, and has two snapshots.
func sampleTable(t testing.TB) *Metadata {
	schema := Schema{Type: Struct}
	must(t, json.Unmarshal([]byte(sampleFields), &schema.Fields))
	m := NewMetadata("0123456789", "file:///t", schema, map[string]string{"k": "v"}, 1)
	spec, err := m.SpecFor(sampleTerms)
	must(t, err)
	m = m.Apply(Change{Spec: &spec, Snapshot: &Snapshot{ID: 1, Sequence: 1}}, "1.json", 2)
	return m.Apply(Change{Snapshot: &Snapshot{ID: 2, Parent: new(int64(1)), Sequence: 2}}, "2.json", 3)
}

func sampleEntry(m *Metadata) Entry {
	metrics := Metrics(map[int]ColumnStats{4: {Values: 1, Min: "a", Max: "b"}}, []int{4})
	return Entry{Status: Added, SnapshotID: 2, File: File{
		Path: "a.parquet", Format: "PARQUET", SpecID: m.SpecID, Partition: []any{int32(3), int32(20_000), "a"},
		Records: 1, Size: 9, Metrics: metrics,
	}}
}

// sampleFiles returns a manifest with one file, and its manifest list.
func sampleFiles(t testing.TB, m *Metadata) (manifest, list []byte) {
	manifest, listed, err := m.EncodeManifest("m.avro", m.Current(), []Entry{sampleEntry(m)})
	must(t, err)
	list, err = EncodeManifestList(m.Current(), []Manifest{listed}, map[string]string{"k": "v"})
	must(t, err)
	return manifest, list
}

// FuzzMetadata checks that a commit to a table that can be read leaves a table that can be read.
func FuzzMetadata(f *testing.F) {
	seed, err := sampleTable(f).Encode()
	must(f, err)
	f.Add(seed)
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		m, err := ParseMetadata(b)
		if err != nil {
			return
		}
		m.Ancestors(m.SnapshotID)
		m.WithoutHistory()
		m.PartitionsByValue(m.SpecID)
		_, _, _ = m.partitionKinds(m.SpecID)
		schema := *m.Schema()
		schema.ID = m.NextSchemaID()
		change := Change{Schema: &schema, Snapshot: &Snapshot{ID: 3, Sequence: m.LastSequence}, Expired: []int64{1}}
		spec, err := m.SpecFor(sampleTerms[:1])
		if err == nil {
			change.Spec = &spec
		}
		encoded, err := m.Apply(change, "3.json", 4).Encode()
		must(t, err)
		_, err = ParseMetadata(encoded)
		must(t, err)
	})
}

func FuzzType(f *testing.F) {
	for _, field := range sampleTable(f).Schema().Fields {
		seed, err := json.Marshal(field.Type)
		must(f, err)
		f.Add(seed)
	}
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		var parsed, again Type
		if parsed.UnmarshalJSON(b) != nil {
			return
		}
		encoded, err := json.Marshal(parsed)
		must(t, err)
		must(t, json.Unmarshal(encoded, &again))
		if EqualSchema([]Schema{{Fields: []Field{{Type: again}}}}, Schema{Fields: []Field{{Type: parsed}}}) < 0 {
			t.Errorf("%+v is read again as %+v", parsed, again)
		}
	})
}

// unpack returns the schema and the first record of an Avro file. Compression would hide them from the fuzzer.
func unpack(f *testing.F, file []byte) (schema, record []byte) {
	r, err := ocf.NewReader(bytes.NewReader(file))
	must(f, err)
	var first object
	must(f, r.Decode(&first))
	encoded, err := r.Schema().Encode(first)
	must(f, err)
	return r.Metadata()["avro.schema"], encoded
}

// avroFile returns an uncompressed Avro file with one record. It checks neither argument.
func avroFile(schema, record []byte) []byte {
	b := []byte("Obj\x01\x02\x16avro.schema")
	b = binary.AppendVarint(b, int64(len(schema)))
	sync := make([]byte, 16)
	b = slices.Concat(b, schema, []byte{0}, sync, []byte{2})
	b = binary.AppendVarint(b, int64(len(record)))
	return slices.Concat(b, record, sync)
}

// rewriting allows for the tables of deflate, and for parsing the schemas of manifests.
var rewriting = fuzztest.Usual.Plus(8 << 20)

// FuzzManifest writes the file of another engine's manifest to a new one, beside a file of the table's own writer.
func FuzzManifest(f *testing.F) {
	m := sampleTable(f)
	manifest, _ := sampleFiles(f, m)
	schema, record := unpack(f, manifest)
	f.Add(schema, record)
	for _, other := range [][2]string{{`"int"]`, `"long"]`}, {`"string"]`, `"bytes"]`}, {`"date"`, `"time-millis"`}} {
		f.Add(bytes.ReplaceAll(schema, []byte(other[0]), []byte(other[1])), record) // other types of partition values
	}
	rewriting.Run(f, func(t *testing.T, schema, record []byte) {
		entries, err := m.DecodeManifest(Manifest{SpecID: m.SpecID, Live: 1}, avroFile(schema, record))
		if err != nil {
			return
		}
		entries[0].Status = Existing
		entries = []Entry{sampleEntry(m), entries[0]}
		if entries[1].Content != Data {
			entries = entries[1:]
		}
		b, listed, err := m.EncodeManifest("n.avro", m.Current(), entries)
		if err != nil {
			return
		}
		again, err := m.DecodeManifest(listed, b)
		must(t, err)
		same := func(a, b Entry) bool { return a.Path == b.Path && slices.Equal(a.Partition, b.Partition) }
		if !slices.EqualFunc(again, entries, same) {
			t.Errorf("%+v is read again as %+v", entries, again)
		}
	})
}

func FuzzManifestList(f *testing.F) {
	m := sampleTable(f)
	_, list := sampleFiles(f, m)
	f.Add(unpack(f, list))
	rewriting.Run(f, func(t *testing.T, schema, record []byte) {
		manifests, err := DecodeManifestList(avroFile(schema, record))
		if err != nil {
			return
		}
		b, err := EncodeManifestList(m.Current(), manifests, nil)
		if err != nil {
			return
		}
		again, err := DecodeManifestList(b)
		must(t, err)
		if len(again) != 1 || again[0].Path != manifests[0].Path {
			t.Errorf("%+v is read again as %+v", manifests, again)
		}
	})
}

// FuzzAvroFile has whole files, with their headers and compression.
func FuzzAvroFile(f *testing.F) {
	m := sampleTable(f)
	manifest, list := sampleFiles(f, m)
	f.Add(manifest)
	f.Add(list)
	const blockMax = 64 << 20 // the Avro library's limit for the declared size of a block
	rewriting.Plus(2*blockMax).Run(f, func(_ *testing.T, b []byte) {
		_, _ = ListProperty(b, "k")
		_, _ = DecodeManifestList(b)
		_, _ = m.DecodeManifest(Manifest{SpecID: m.SpecID, Live: 1}, b)
	})
}
