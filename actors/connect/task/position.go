package task

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"github.com/troupe-broker/troupe/actors/connect"
)

// keyOf is the key under which the topic keeps the offset of a part of a system: ["connector",{partition}]. Names are in their order, so that equal partitions
// have equal keys. Source: OffsetStorageWriter.
func keyOf(connector string, partition connect.Position) (string, error) {
	b, err := text([]any{connector, partition})
	return string(b), err
}

// text is JSON as Kafka Connect writes it: nothing is escaped for the sake of HTML.
func text(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// parseKey is the reverse of keyOf.
func parseKey(b []byte) (connector string, partition connect.Position, err error) {
	var parts []json.RawMessage
	if err = parse(b, &parts); err != nil {
		return "", nil, err
	}
	if len(parts) != 2 {
		return "", nil, fmt.Errorf("expected a connector and a partition, got %d elements", len(parts))
	}
	if err = parse(parts[0], &connector); err == nil {
		err = parse(parts[1], &partition)
	}
	return connector, partition, err
}

// parse leaves numbers as they are written, so that none loses digits.
func parse(b []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return fmt.Errorf("trailing data after the value")
	}
	return nil
}
