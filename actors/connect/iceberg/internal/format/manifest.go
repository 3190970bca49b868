package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
)

// Status says what the snapshot that wrote a manifest did to a file.
type Status int32

// The statuses.
const (
	Existing Status = iota
	Added
	Deleted
)

// Entry is a file in a manifest.
type Entry struct {
	File
	Status       Status
	SnapshotID   int64 // that added or deleted the file
	FileSequence int64
}

// Manifest is an entry of a manifest list.
type Manifest struct {
	Path       string
	SpecID     int
	Content    Content // Data, or PositionDeletes for all delete files
	Sequence   int64
	SnapshotID int64
	Live       int // files that are not Deleted
	Deleted    int

	record object // as it is in the list
}

// EncodeManifest returns a manifest that s adds at path. The entries have one spec, and are all data files or all
// delete files.
func (m *Metadata) EncodeManifest(path string, s *Snapshot, entries []Entry) ([]byte, Manifest, error) {
	spec, kinds, err := m.partitionKinds(entries[0].SpecID)
	if err != nil {
		return nil, Manifest{}, err
	}
	content := min(entries[0].Content, PositionDeletes)
	var records []object
	for i := range entries {
		e := &entries[i]
		if e.Content < Data {
			return nil, Manifest{}, fmt.Errorf("the file %s has the invalid content type %d", e.Path, e.Content)
		}
		partition := object{}
		for j, f := range spec.Fields {
			e.Partition[j] = partitionValue(e.Partition[j], kinds[j])
			if !isPartitionValue(e.Partition[j], kinds[j]) {
				return nil, Manifest{}, fmt.Errorf("the partition field %s of the file %s is not of type %s",
					f.Name, e.Path, kinds[j])
			}
			partition[avroName(f)] = e.Partition[j]
		}
		file := object{
			"content": int32(e.Content), "file_path": e.Path, "file_format": e.Format, "partition": partition,
			"record_count": e.Records, "file_size_in_bytes": e.Size,
		}
		maps.Copy(file, e.Metrics)
		records = append(records, object{
			"status": int32(e.Status), "snapshot_id": e.SnapshotID, "sequence_number": e.Sequence,
			"file_sequence_number": e.FileSequence, "data_file": file,
		})
	}
	schema, _ := json.Marshal(m.Schema()) // neither can fail
	fields, _ := json.Marshal(spec.Fields)
	b, err := encodeAvro(entrySchema(spec, kinds), records, map[string][]byte{
		"schema": schema, "schema-id": []byte(strconv.Itoa(m.SchemaID)), "partition-spec": fields,
		"partition-spec-id": []byte(strconv.Itoa(spec.ID)), "content": []byte([]string{"data", "deletes"}[content]),
	})
	record := summarize(entries, s)
	record["manifest_path"], record["manifest_length"], record["content"] = path, int64(len(b)), int32(content)
	return b, manifestOf(record), err
}

// summarize returns the counts and partition bounds of a manifest list's record.
func summarize(entries []Entry, s *Snapshot) object {
	var files [3]int32
	var rows [3]int64
	least := s.Sequence
	for _, e := range entries {
		files[e.Status]++
		rows[e.Status] += e.Records
		if e.Status != Deleted {
			least = min(least, e.Sequence)
		}
	}
	partitions := []any{}
	for i := range entries[0].Partition {
		var values []any
		for _, e := range entries {
			if e.Partition[i] != nil {
				values = append(values, e.Partition[i])
			}
		}
		summary := object{"contains_null": len(values) < len(entries), "contains_nan": false}
		if values != nil {
			summary["lower_bound"] = bound(slices.MinFunc(values, compare))
			summary["upper_bound"] = bound(slices.MaxFunc(values, compare))
		}
		partitions = append(partitions, summary)
	}
	record := object{
		"partition_spec_id": int32(entries[0].SpecID), "sequence_number": s.Sequence, "min_sequence_number": least,
		"added_snapshot_id": s.ID, "partitions": partitions,
	}
	for status, name := range []string{"existing", "added", "deleted"} {
		record[name+"_files_count"], record[name+"_rows_count"] = files[status], rows[status]
	}
	return record
}

// partitionValue undoes the Avro library's logical types, and follows a promotion of the source column. It also
// converts a value that another engine has stored with a different Avro type, if nothing is lost.
func partitionValue(v any, kind Kind) any {
	switch v := v.(type) {
	case time.Time:
		if kind == Date {
			return int32(v.Unix() / 86400)
		}
		return v.UnixMicro()
	case int32:
		if kind == Long || kind == Timestamp || kind == TimestampTZ {
			return int64(v)
		}
	case int64:
		if (kind == Int || kind == Date) && v == int64(int32(v)) {
			return int32(v)
		}
	case []byte:
		if kind == String {
			return string(v)
		}
	}
	return v
}

// isPartitionValue reports whether v is null, or has the Go type of the kind.
func isPartitionValue(v any, kind Kind) bool {
	switch v.(type) {
	case bool:
		return kind == Boolean
	case int32:
		return kind == Int || kind == Date
	case int64:
		return kind == Long || kind == Timestamp || kind == TimestampTZ
	case string:
		return kind == String
	}
	return v == nil
}

// DecodeManifest returns the entries that are not Deleted.
func (m *Metadata) DecodeManifest(manifest Manifest, b []byte) (entries []Entry, err error) {
	spec, kinds, err := m.partitionKinds(manifest.SpecID)
	if err != nil {
		return nil, err
	}
	var files []File
	records, schema, err := decodeAvro(b, func(r object) {
		file := get(r, "data_file", object{})
		files = append(files, fileOf(file))
		r["data_file"] = object{"partition": file["partition"]} // the decoded metrics are large
	})
	if err != nil {
		return nil, err
	}
	names := map[int64]string{} // of partition fields, which engines escape differently
	for _, f := range fieldOf(fieldOf(schema.Root(), "data_file"), "partition").Fields {
		id, _ := f.Props["field-id"].(int64)
		names[id] = f.Name
	}
	for n, r := range records {
		file := get(r, "data_file", object{})
		e := Entry{
			Status: Status(get(r, "status", int32(0))), SnapshotID: get(r, "snapshot_id", manifest.SnapshotID),
			FileSequence: get(r, "file_sequence_number", manifest.Sequence), File: files[n],
		}
		e.SpecID, e.Sequence = spec.ID, get(r, "sequence_number", manifest.Sequence)
		for i, f := range spec.Fields {
			value, ok := get(file, "partition", object{})[names[int64(f.ID)]]
			if !ok {
				return nil, fmt.Errorf("the partition field %s is missing", f.Name)
			}
			e.Partition = append(e.Partition, partitionValue(value, kinds[i]))
		}
		if e.Status != Deleted {
			entries = append(entries, e)
		}
	}
	if len(entries) != manifest.Live {
		return nil, fmt.Errorf("it has %d live files, and its manifest list says %d", len(entries), manifest.Live)
	}
	return entries, nil
}

func fileOf(r object) File {
	f := File{
		Content: Content(get(r, "content", int32(0))), Path: get(r, "file_path", ""), Format: get(r, "file_format", ""),
		Records: get(r, "record_count", int64(0)), Size: get(r, "file_size_in_bytes", int64(0)),
		Target: get(r, "referenced_data_file", ""), Metrics: object{},
	}
	for _, field := range optionalFileFields {
		if name := field["name"].(string); r[name] != nil {
			f.Metrics[name] = compactMetric[[]byte](compactMetric[int64](r[name]))
		}
	}
	if lower := pathBound(r, "lower_bounds"); f.Target == "" && lower == pathBound(r, "upper_bounds") {
		f.Target = lower
	}
	return f
}

func pathBound(file object, name string) string {
	for _, pair := range get(file, name, []any{}) {
		if pair, _ := pair.(object); get(pair, "key", int32(0)) == DeletePathID {
			return string(get(pair, "value", []byte{}))
		}
	}
	return ""
}

// EncodeManifestList returns the manifest list of s, with further properties in its header.
func EncodeManifestList(s *Snapshot, manifests []Manifest, properties map[string]string) ([]byte, error) {
	var records []object
	for _, m := range manifests {
		records = append(records, m.record)
	}
	header := map[string][]byte{
		"snapshot-id": fmt.Append(nil, s.ID), "sequence-number": fmt.Append(nil, s.Sequence),
		"parent-snapshot-id": []byte("null"),
	}
	if s.Parent != nil {
		header["parent-snapshot-id"] = fmt.Append(nil, *s.Parent)
	}
	for key, value := range properties {
		header[key] = []byte(value)
	}
	return encodeAvro(listSchema, records, header)
}

// ListProperty returns a property in the header of a manifest list, or the empty string.
func ListProperty(b []byte, key string) (string, error) {
	r, err := ocf.NewReader(bytes.NewReader(b), ocf.WithSchemaOpts(avro.WithLaxNames(nil)))
	if err != nil {
		return "", err
	}
	return string(r.Metadata()[key]), r.Close()
}

// DecodeManifestList is the reverse of EncodeManifestList.
func DecodeManifestList(b []byte) (manifests []Manifest, err error) {
	records, schema, err := decodeAvro(b, func(object) {})
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		record := object{}
		for _, f := range schema.Root().Fields { // by ID, because Java has renamed some
			id, _ := f.Props["field-id"].(int64)
			if i := slices.IndexFunc(listFields, func(own object) bool { return own["field-id"] == int(id) }); i >= 0 {
				record[listFields[i]["name"].(string)] = r[f.Name]
			}
		}
		m := manifestOf(record)
		if m.Path == "" || record["added_files_count"] == nil || record["sequence_number"] == nil {
			return nil, errors.New("it is not a manifest list of format version 2")
		}
		manifests = append(manifests, m)
	}
	return manifests, nil
}

func manifestOf(r object) Manifest {
	return Manifest{
		Path: get(r, "manifest_path", ""), SpecID: int(get(r, "partition_spec_id", int32(0))),
		Content: Content(get(r, "content", int32(0))), Sequence: get(r, "sequence_number", int64(0)),
		SnapshotID: get(r, "added_snapshot_id", int64(0)), record: r,
		Live:    int(get(r, "added_files_count", int32(0)) + get(r, "existing_files_count", int32(0))),
		Deleted: int(get(r, "deleted_files_count", int32(0))),
	}
}

func get[T any](r object, name string, otherwise T) T {
	if v, ok := r[name].(T); ok {
		return v
	}
	return otherwise
}

func fieldOf(record *avro.SchemaNode, name string) *avro.SchemaNode {
	if f := first(record.Fields, func(f avro.SchemaField) bool { return f.Name == name }); f != nil {
		return &f.Type
	}
	return &avro.SchemaNode{}
}

func encodeAvro(schema object, records []object, header map[string][]byte) ([]byte, error) {
	text, _ := json.Marshal(schema) // it cannot fail
	parsed, err := avro.Parse(string(text))
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	header["format-version"] = []byte("2")
	w, err := ocf.NewWriter(&b, parsed, ocf.WithMetadata(header), ocf.WithCodec(ocf.DeflateCodec(1)))
	for i := 0; err == nil && i < len(records); i++ {
		err = w.Encode(records[i])
	}
	if err == nil {
		err = w.Close()
	}
	return b.Bytes(), err
}

// decodeAvro calls each with every record as soon as it is read.
func decodeAvro(b []byte, each func(object)) (records []object, _ *avro.Schema, err error) {
	r, err := ocf.NewReader(bytes.NewReader(b), ocf.WithSchemaOpts(avro.WithLaxNames(nil)))
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = r.Close() }() // it was only read
	for {
		var record object
		if err := r.Decode(&record); errors.Is(err, io.EOF) {
			return records, r.Schema(), nil
		} else if err != nil {
			return nil, nil, err
		}
		each(record)
		records = append(records, record)
	}
}
