package debezium

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/actors/connect"
)

// AlterOffsets takes those offsets that read does, for the partition of a connector.
func AlterOffsets[P any](read func(connect.Position) (P, error)) func(connect.Config, []connect.SourceOffset) error {
	return func(config connect.Config, offsets []connect.SourceOffset) error {
		for _, o := range offsets {
			if o.Partition["server"] != config.Text("topic.prefix") {
				return fmt.Errorf("the partition must be {\"server\": %q}, which is topic.prefix", config.Text("topic.prefix"))
			}
			if _, err := read(o.Offset); err != nil {
				return err
			}
		}
		return nil
	}
}

// Number is one of an offset, however it was written; 0 if it is not there. If it is none, that is kept in failed, unless something is.
func Number(o connect.Position, name string, failed *error) int64 {
	n, err := integer(o[name])
	if err != nil && *failed == nil {
		*failed = fmt.Errorf("offset field %s: %w", name, err)
	}
	return n
}

func integer(v any) (int64, error) {
	switch v := v.(type) {
	case nil:
		return 0, nil
	case int64:
		return v, nil
	case float64:
		return int64(v), nil
	case json.Number:
		return v.Int64()
	case string:
		return strconv.ParseInt(v, 10, 64)
	}
	return 0, fmt.Errorf("%v is not a number", v)
}
