package decoders

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// windowField follows the key in a windowed key of Kafka Streams. One of 8 bytes is a timestamp.
type windowField struct {
	name string
	size int
}

// Source: WindowKeySchema and SessionKeySchema. A window store's changelog has the sequence number.
var windows = map[string][]windowField{
	"windowed":     {{"window_start", 8}},
	"session":      {{"window_end", 8}, {"window_start", 8}},
	"window-store": {{"window_start", 8}, {"sequence", 4}},
}

func decodeWindow(name string, inner *Decoder, in Input, schemas Schemas) Result {
	size := 0
	for _, f := range windows[name] {
		size += f.size
	}
	if len(in.Data) < size {
		return Result{Err: fmt.Errorf("not a %s key: it has fewer than %d bytes", name, size)}
	}
	rest := in.Data[len(in.Data)-size:]
	in.Data = in.Data[:len(in.Data)-size]
	var key Result
	if inner.name == Auto {
		key = guessPlain(in, schemas, false)
	} else {
		key = inner.Decode(in, schemas)
	}
	switch {
	case key.JSON == nil && key.Err != nil:
		return key
	case key.JSON == nil && !utf8.Valid(in.Data):
		return Result{Err: errors.New("the key before the window is not text")}
	case key.JSON == nil:
		key.JSON = appendQuoted(nil, in.Data)
	}
	out := append([]byte(`{"key":`), key.JSON...)
	for _, f := range windows[name] {
		out = fmt.Appendf(out, ",%q:", f.name)
		if f.size == 8 {
			out = appendMillis(out, bigEndian(rest[:f.size]))
		} else {
			out = append(out, formatInteger(rest[:f.size])...)
		}
		rest = rest[f.size:]
	}
	return Result{JSON: append(out, '}'), Decoder: name + ":" + cmp.Or(key.Decoder, Text), Err: key.Err}
}

func encodeWindow(name string, inner *Decoder, doc []byte) ([]byte, error) {
	var members map[string]json.RawMessage
	if json.Unmarshal(doc, &members) != nil || len(members) != 1+len(windows[name]) {
		return nil, fmt.Errorf("a %s key is an object with the fields key and %s", name, fieldNames(windows[name]))
	}
	out, err := inner.encode(members["key"])
	if err != nil {
		return nil, fmt.Errorf("key: %w", err)
	}
	for _, f := range windows[name] {
		text := string(members[f.name])
		var at time.Time
		if json.Unmarshal(members[f.name], &at) == nil && f.size == 8 && text != "null" && at.Nanosecond()%1e6 == 0 {
			text = strconv.FormatInt(at.UnixMilli(), 10)
		}
		data, err := parseInteger(text, f.size)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.name, err)
		}
		out = append(out, data...)
	}
	return out, nil
}

func fieldNames(fields []windowField) string {
	var names []string
	for _, f := range fields {
		names = append(names, f.name)
	}
	return strings.Join(names, " and ")
}
