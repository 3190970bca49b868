package s3

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// partitioner decides in which directory the object of a record is. Source: io.confluent.connect.storage.partitioner.
type partitioner func(*connect.Record) (string, error)

// partitionerOf reads partitioner.class and the settings that belong to it.
func partitionerOf(config connect.Config) (partitioner, error) {
	switch class := lastPart(config.Text("partitioner.class")); class {
	case "DefaultPartitioner":
		return func(r *connect.Record) (string, error) {
			return "partition=" + strconv.Itoa(int(r.Original.Partition)), nil
		}, nil
	case "FieldPartitioner":
		return byField(config.List("partition.field.name"))
	case "HourlyPartitioner":
		return byTime(config, "'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH", time.Hour)
	case "DailyPartitioner":
		return byTime(config, "'year'=YYYY/'month'=MM/'day'=dd", 24*time.Hour)
	default:
		return byTime(config, config.Text("path.format"), config.Millis("partition.duration.ms"))
	}
}

func lastPart(class string) string { return class[strings.LastIndex(class, ".")+1:] }

func byField(names []string) (partitioner, error) {
	if len(names) == 0 {
		return nil, errors.New("FieldPartitioner needs partition.field.name")
	}
	return func(r *connect.Record) (string, error) {
		parts := make([]string, len(names))
		for i, name := range names {
			v, ok := lookup(r.Value.Value, name)
			if !ok {
				return "", fmt.Errorf("missing field %s (partition.field.name)", name)
			}
			// A slash would be a directory of its own.
			parts[i] = name + "=" + strings.ReplaceAll(connect.TextOf(v), "/", "%2F")
		}
		return strings.Join(parts, "/"), nil
	}, nil
}

// lookup finds a field of a struct or a map; dots lead into others.
func lookup(v any, name string) (any, bool) {
	first, rest, nested := strings.Cut(name, ".")
	switch s := v.(type) {
	case *connect.Struct:
		i := s.Schema.Field(first)
		if i < 0 {
			return nil, false
		}
		v = s.Values[i]
	case map[string]any:
		var ok bool
		if v, ok = s[first]; !ok {
			return nil, false
		}
	default:
		return nil, false
	}
	if nested {
		return lookup(v, rest)
	}
	return v, true
}

// byTime has a directory for each span of time, named by its beginning.
func byTime(config connect.Config, path string, span time.Duration) (partitioner, error) {
	zone, err := connect.ParseZone(config.Text("timezone"))
	if err != nil {
		return nil, err
	}
	if path == "" || span <= 0 {
		return nil, errors.New("TimeBasedPartitioner needs path.format and partition.duration.ms")
	}
	format, err := pattern(path)
	if err != nil {
		return nil, fmt.Errorf("path.format: %w", err)
	}
	when := clock(config)
	return func(r *connect.Record) (string, error) {
		at, err := when(r)
		if err != nil {
			return "", err
		}
		// What clocks in the zone show, as if it was UTC: so spans begin at midnight there.
		_, offset := at.In(zone).Zone()
		return format.Format(at.Add(time.Duration(offset) * time.Second).Truncate(span).UTC()), nil
	}, nil
}

// clock reads timestamp.extractor.
func clock(config connect.Config) func(*connect.Record) (time.Time, error) {
	switch lastPart(config.Text("timestamp.extractor")) {
	case "Wallclock":
		return func(*connect.Record) (time.Time, error) { return time.Now(), nil }
	case "RecordField":
		name := config.Text("timestamp.field")
		return func(r *connect.Record) (time.Time, error) {
			v, _ := lookup(r.Value.Value, name)
			switch v := v.(type) {
			case time.Time:
				return v, nil
			case int64:
				return time.UnixMilli(v), nil
			case string:
				return time.Parse(time.RFC3339Nano, v)
			}
			return time.Time{}, fmt.Errorf("field %s (timestamp.field) is not a timestamp: %v", name, v)
		}
	}
	return func(r *connect.Record) (time.Time, error) { return time.UnixMilli(r.Timestamp), nil }
}

// pattern reads a pattern of Joda, whose Y is the year that others have as y.
func pattern(p string) (*connect.DateFormat, error) {
	parts := strings.Split(p, "'")
	for i := 0; i < len(parts); i += 2 { // between them is text
		parts[i] = strings.ReplaceAll(parts[i], "Y", "y")
	}
	return connect.ParseDateFormat(strings.Join(parts, "'"))
}

// objectName is topic+partition+offset of the first record, with as many digits that names sort as offsets do.
func objectName(dir, directory string, r *connect.Record, extension string) string {
	name := fmt.Sprintf("%s+%d+%010d%s", r.Original.Topic, r.Original.Partition, r.Offset, extension)
	return strings.Join(slices.DeleteFunc([]string{dir, r.Original.Topic, directory, name}, func(s string) bool { return s == "" }), "/")
}

// named is an object by what its name says.
type named struct {
	key       string
	partition connect.Partition
	offset    int64
	extension string
}

// names end in whatever format.bytearray.extension says.
var names = regexp.MustCompile(`(?:^|/)([^/+]+)\+(\d+)\+(\d+)([^/]*)$`)

// parseName is false for objects that the sink did not write, such as those of keys and of headers that Confluent's puts beside the values.
func parseName(key string) (named, bool) {
	m := names.FindStringSubmatch(key)
	if m == nil || strings.HasPrefix(m[4], ".keys.") || strings.HasPrefix(m[4], ".headers.") {
		return named{}, false
	}
	partition, err := strconv.ParseInt(m[2], 10, 32)
	offset, wrong := strconv.ParseInt(m[3], 10, 64)
	return named{key: key, partition: connect.Partition{Topic: m[1], Partition: int32(partition)}, offset: offset, extension: m[4]}, err == nil && wrong == nil
}
