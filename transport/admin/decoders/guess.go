package decoders

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

// A guessed window starts between the years 2001 and 2100.
const windowStartMin, windowStartMax = 1e12, 4.1e12

// IsText reports whether data is UTF-8 that a person can read. It may have some control characters, such as the field
// separators of FIX or a terminal's colours, but no NUL.
func IsText(data []byte) bool {
	return utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 && 4*controls(data) <= len(data)
}

func controls(data []byte) (n int) {
	for _, b := range data {
		if b < ' ' && b != '\t' && b != '\n' && b != '\r' {
			n++
		}
	}
	return n
}

// IsPlainJSON reports whether [Auto] takes data without a schema header for a JSON object. It reads only three bytes.
func IsPlainJSON(data []byte) bool {
	n := len(data)
	return n > 8 && data[0] == '{' && data[n-1] == '}' && data[n-8] != 0
}

func guess(in Input, schemas Schemas) Result {
	if in.Header == nil && (len(in.Data) == 0 || IsPlainJSON(in.Data)) {
		return Result{}
	}
	if internalTopic(in.Topic) != nil {
		if r := (&Decoder{name: internalName}).Decode(in, nil); r.Err == nil {
			return r
		}
	}
	return guessPlain(in, schemas, in.IsKey)
}

// guessPlain tries the formats from the most to the least distinctive.
func guessPlain(in Input, schemas Schemas, mayHaveWindow bool) Result {
	data := in.Data
	if in.Header == nil && controls(data) == 0 && utf8.Valid(data) {
		return Result{}
	}
	var failure error
	if id, _, err := frame.Split(data, in.Header); in.Header != nil || err == nil && id != (frame.ID{}) {
		r := decodeSchema(in, schemas)
		if other := foreignSubject(in, id, schemas); other != "" {
			number := Result{JSON: formatInteger(data), Decoder: "int64"}
			if r.Err == nil {
				number.Err = fmt.Errorf("it may also be %.40s, by schema id %s of the subject %s", r.JSON, id, other)
			}
			return number
		}
		if r.JSON != nil {
			return r
		}
		failure = r.Err
		if len(data) == 8 && in.Header == nil && isCoincidence(id, failure) {
			failure = nil
		}
	}
	if name := guessWindow(data); name != "" && mayHaveWindow {
		if r := decodeWindow(name, automatic, in, schemas); r.Err == nil {
			return r
		}
	}
	for _, name := range candidates(data) {
		if name == Text {
			return Result{Err: failure}
		} else if r := (&Decoder{name: name}).Decode(in, nil); r.Err == nil {
			r.Err = failure
			return r
		}
	}
	return Result{JSON: formatHex(data), Decoder: hexName, Err: failure}
}

// foreignSubject returns the subject of the schema ID that 8 bytes start with, if it has nothing to do with the topic.
// Every integer from 2^24 on starts with one.
func foreignSubject(in Input, id frame.ID, schemas Schemas) string {
	if len(in.Data) != 8 || in.Header != nil || schemas == nil {
		return ""
	}
	s, err := schemas(in.Subject(), id)
	if err != nil || strings.HasSuffix(s.Subject, in.Subject()) {
		return ""
	}
	if name, err := s.RecordName(in.Data[5:]); err == nil && strings.HasSuffix(s.Subject, name) {
		return "" // a record name strategy
	}
	return s.Subject
}

// isCoincidence reports whether an 8-byte value that cannot be decoded is more likely an integer than a schema ID with
// three bytes of payload.
func isCoincidence(id frame.ID, err error) bool {
	return id.Number > math.MaxUint16 || errors.Is(err, codec.ErrUnknownID) || errors.Is(err, errNoRegistry)
}

func guessWindow(data []byte) string {
	timeAt := func(fromEnd int) bool {
		if len(data) <= fromEnd {
			return false
		}
		t := bigEndian(data[len(data)-fromEnd:][:8])
		return windowStartMin <= t && t <= windowStartMax
	}
	switch {
	case timeAt(8) && timeAt(16):
		return "session"
	case timeAt(8):
		return "windowed"
	case timeAt(12):
		return "window-store"
	}
	return ""
}

// candidates returns the decoders that data may be meant for. It is not empty, and not clean text.
func candidates(data []byte) (names []string) {
	first := data[0]
	if len(data) == 8 && isShortDouble(data) {
		names = append(names, "double")
	}
	if 0x81 <= first && first <= 0x9f || 0xdc <= first && first <= 0xdf { // a map or an array
		names = append(names, msgpackName)
	}
	// A small field number, and not the first word of a text.
	number, kind, _ := protowire.ConsumeTag(data)
	message := 0 < number && number <= 3 && (kind != protowire.Fixed64Type || !IsText(data))
	if message && (kind == protowire.BytesType || len(data) != 4 && len(data) != 8) {
		names = append(names, protobufName)
	}
	switch legacyText := controls(data) == 0 && first < 0x80; { // such as Latin-1
	case len(data) == 16 && data[6]>>4 <= 8 && data[6]>>4 > 0 && data[8]>>6 == 2:
		names = append(names, "uuid")
	case len(data) > 8 && IsText(data):
		names = append(names, Text)
	case len(data) == 8 && !legacyText:
		names = append(names, "int64")
	case len(data) == 4 && !legacyText:
		names = append(names, "int32")
	case IsText(data):
		names = append(names, Text)
	}
	return names
}

// isShortDouble reports whether 8 bytes are a number of ordinary size. As an integer they would exceed 10^18.
func isShortDouble(data []byte) bool {
	x := math.Abs(math.Float64frombits(uint64(bigEndian(data))))
	return 1e-6 <= x && x < 1e15 && len(significantDigits(strconv.FormatFloat(x, 'e', -1, 64))) <= 12
}
