package browse

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

const (
	inputRecordsMax = 200_000
	inputHint       = `nothing was written; send JSON Lines or an array of records such as {"key":"k","value":"v"}`
)

// Parse reads a text file of records as JSON objects, one after another or in an array, and encodes them.
func Parse(data []byte, key, value recordjson.Encoder) (records []*kgo.Record, _ error) {
	text, err := textfile.Decode("", data)
	if err != nil {
		return nil, problem.Usage(inputHint, "%v", err)
	}
	in, array := json.NewDecoder(strings.NewReader(text)), strings.HasPrefix(strings.TrimLeft(text, " \t\n"), "[")
	invalid := func(offset int64, err error) error {
		before := len(text) - len(strings.TrimLeft(text[offset:], ", \t\n"))
		hint := inputHint
		if errors.As(err, new(mismatch)) {
			hint = "nothing was written"
		}
		return problem.Usage(hint, "line %d: %v", 1+strings.Count(text[:before], "\n"), err)
	}
	if array {
		_, _ = in.Token()
	}
	for in.More() {
		if len(records) == inputRecordsMax {
			return nil, problem.Usage("troupe produce -J has no limit", "more than %d records", inputRecordsMax)
		}
		offset := in.InputOffset()
		r, err := parseRecord(in, key, value)
		if err != nil {
			return nil, invalid(offset, err)
		}
		records = append(records, r)
	}
	if array {
		if _, err := in.Token(); err != nil {
			return nil, invalid(in.InputOffset(), errors.New("the array is not closed"))
		}
	}
	if _, err := in.Token(); err != io.EOF {
		return nil, invalid(in.InputOffset(), errors.New("unexpected data after the records"))
	}
	if len(records) == 0 {
		return nil, problem.Usage(inputHint, "the input has no records")
	}
	return records, nil
}

func parseRecord(in *json.Decoder, key, value recordjson.Encoder) (*kgo.Record, error) {
	var raw json.RawMessage
	if err := in.Decode(&raw); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	if _, err := textfile.CheckEscapes(raw); err != nil {
		return nil, err
	}
	j, err := recordjson.Parse(raw)
	if err != nil {
		return nil, err
	}
	r, err := j.Kafka()
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(encodePart(r, key, "key", j), encodePart(r, value, "value", j)); err != nil {
		return nil, mismatch{err}
	}
	return r, nil
}

// mismatch is the error of a record that is well-formed, but does not fit its schema.
type mismatch struct{ error }

func encodePart(r *kgo.Record, given recordjson.Encoder, part string, j recordjson.Record) error {
	data, raw, from, parameter, header := &r.Value, j.Value, j.ValueDecoded(), "schema", frame.ValueHeader
	if part == "key" {
		data, raw, from, parameter, header = &r.Key, j.Key, j.KeyDecoded(), "key_schema", frame.KeyHeader
	}
	e, err := given.For(from)
	if err != nil {
		return err
	}
	return cmp.Or(e.Document(parameter, data, raw, from), e.Replace(r, part, data, header))
}
