package format

import (
	"fmt"
	"regexp"
	"slices"
)

// object is a JSON object or an Avro record.
type object = map[string]any

func required(id int, name string, of any) object {
	return object{"field-id": id, "name": name, "type": of}
}

func optional(id int, name string, of any) object {
	return object{"field-id": id, "name": name, "type": []any{"null", of}, "default": nil}
}

func record(name string, fields ...object) object {
	return object{"type": "record", "name": name, "fields": append([]object{}, fields...)}
}

func array(elementID int, of any) object {
	return object{"type": "array", "element-id": elementID, "items": of}
}

// byColumn is a map from field IDs. The ID of its values follows keyID.
func byColumn(keyID int, of string) object {
	name := fmt.Sprintf("k%d_v%d", keyID, keyID+1)
	pair := record(name, required(keyID, "key", "int"), required(keyID+1, "value", of))
	return object{"type": "array", "logicalType": "map", "items": pair}
}

var listFields = []object{
	required(500, "manifest_path", "string"), required(501, "manifest_length", "long"),
	required(502, "partition_spec_id", "int"), required(517, "content", "int"),
	required(515, "sequence_number", "long"), required(516, "min_sequence_number", "long"),
	required(503, "added_snapshot_id", "long"), required(504, "added_files_count", "int"),
	required(505, "existing_files_count", "int"), required(506, "deleted_files_count", "int"),
	required(512, "added_rows_count", "long"), required(513, "existing_rows_count", "long"),
	required(514, "deleted_rows_count", "long"),
	optional(507, "partitions", array(508, record("r508",
		required(509, "contains_null", "boolean"), optional(518, "contains_nan", "boolean"),
		optional(510, "lower_bound", "bytes"), optional(511, "upper_bound", "bytes")))),
	optional(519, "key_metadata", "bytes"),
}

var listSchema = record("manifest_file", listFields...)

var optionalFileFields = []object{
	optional(108, "column_sizes", byColumn(117, "long")), optional(109, "value_counts", byColumn(119, "long")),
	optional(110, "null_value_counts", byColumn(121, "long")), optional(137, "nan_value_counts", byColumn(138, "long")),
	optional(125, "lower_bounds", byColumn(126, "bytes")), optional(128, "upper_bounds", byColumn(129, "bytes")),
	optional(131, "key_metadata", "bytes"), optional(132, "split_offsets", array(133, "long")),
	optional(135, "equality_ids", array(136, "int")), optional(140, "sort_order_id", "int"),
	optional(143, "referenced_data_file", "string"),
}

func entrySchema(spec Spec, kinds []Kind) object {
	var partition []object
	for i, f := range spec.Fields {
		var of any = kinds[i]
		switch kinds[i] {
		case Date:
			of = object{"type": "int", "logicalType": "date"}
		case Timestamp, TimestampTZ:
			of = object{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": kinds[i] == TimestampTZ}
		}
		partition = append(partition, optional(f.ID, avroName(f), of))
	}
	file := slices.Concat([]object{
		required(134, "content", "int"), required(100, "file_path", "string"), required(101, "file_format", "string"),
		required(102, "partition", record("r102", partition...)), required(103, "record_count", "long"),
		required(104, "file_size_in_bytes", "long"),
	}, optionalFileFields)
	return record("manifest_entry",
		required(0, "status", "int"), optional(1, "snapshot_id", "long"), optional(3, "sequence_number", "long"),
		optional(4, "file_sequence_number", "long"), required(2, "data_file", record("r2", file...)))
}

var validAvroName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// avroName need not be the field's name, since readers go by the ID.
func avroName(f PartitionField) string {
	if validAvroName.MatchString(f.Name) {
		return f.Name
	}
	return fmt.Sprintf("_partition_%d", f.ID)
}
