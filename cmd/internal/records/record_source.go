package records

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

// InputLineMax is the longest line produce takes; a longer one is refused, not cut.
const InputLineMax = 256 << 20 // bytes

// recordSource reads records from the input of produce until io.EOF. A record names partition -1 unless the input says otherwise.
type recordSource interface {
	next() (*kgo.Record, error)
}

func newSource(in io.Reader, p *ProduceFlags) (recordSource, error) {
	source, err := newInputSource(in, p)
	if p.keySchema.Encode != nil || p.valueSchema.Encode != nil {
		source = encodingSource{source, p}
	}
	return source, err
}

func newInputSource(in io.Reader, p *ProduceFlags) (recordSource, error) {
	switch {
	case p.json && p.format != "":
		return nil, problem.Usage("one of -J and -f", "-J and -f exclude each other")
	case p.json && p.raw:
		return nil, problem.Usage("value_base64 holds binary data in JSON", "-J and --raw exclude each other")
	case p.json, p.valueSchema.Encode != nil && p.format == "" && !p.tombstone:
		lines := &lineCounter{in: &textReader{lines: newLines(in, p), json: true}}
		return &jsonSource{dec: json.NewDecoder(lines), lines: lines, flags: p}, nil
	case p.format != "":
		return newFormatSource(in, p)
	}
	return lineSource{newLines(in, p)}, nil
}

// lineSource makes every line the value of a record; the last one need not end in a newline.
type lineSource struct{ lines lineReader }

func (s lineSource) next() (*kgo.Record, error) {
	line, err := s.lines.Next()
	if err != nil {
		return nil, err
	}
	return &kgo.Record{Value: append([]byte{}, line...), Partition: -1}, nil
}

// lineReader has the methods of [textfile.Lines].
type lineReader interface {
	Next() ([]byte, error)
	Number() int
}

func newLines(in io.Reader, p *ProduceFlags) lineReader {
	if p.raw {
		return &rawLines{in: bufio.NewReaderSize(in, 256<<10)}
	}
	return textfile.NewLines("", in, InputLineMax)
}

// rawLines splits at LF and decodes nothing.
type rawLines struct {
	in     *bufio.Reader
	number int
}

func (s *rawLines) Number() int { return s.number }

func (s *rawLines) Next() ([]byte, error) {
	s.number++
	var line []byte
	for {
		part, err := s.in.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			if len(line) > InputLineMax {
				return nil, fmt.Errorf("longer than %d bytes without a newline", InputLineMax)
			}
			continue
		case err == io.EOF && len(line) > 0:
			return line, nil
		case err != nil:
			return nil, err
		}
		return line[:len(line)-1], nil
	}
}

type formatSource struct{ in *kgo.RecordReader }

func (s formatSource) next() (*kgo.Record, error) {
	r := &kgo.Record{Partition: -1}
	if err := s.in.ReadRecordInto(r); err != nil {
		return nil, err
	}
	return r, nil
}

// jsonSource reads JSON objects, on one line each or on several. Errors begin with the line.
type jsonSource struct {
	dec   *json.Decoder
	lines *lineCounter
	flags *ProduceFlags // without -J, each JSON value is the value of a record
	line  int           // where the last record began
}

func (s *jsonSource) next() (*kgo.Record, error) {
	var raw json.RawMessage
	if err := s.dec.Decode(&raw); err != nil {
		if err == io.EOF || errors.As(err, new(*textfile.Error)) {
			return nil, err
		}
		// The decoder gets one line at a time, so it failed on the last one.
		return nil, fmt.Errorf("line %d: %w", s.lines.at(s.lines.read-1), err)
	}
	line := s.lines.at(s.dec.InputOffset() - int64(len(raw)))
	if at, err := textfile.CheckEscapes(raw); err != nil {
		return nil, fmt.Errorf("line %d: %w", line+bytes.Count(raw[:at], []byte{'\n'}), err)
	}
	if s.line = line; !s.flags.json {
		return &kgo.Record{Value: raw, Partition: -1}, nil
	}
	r, err := decodeRecord(raw, s.flags)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", line, err)
	}
	return r, nil
}

// decodeRecord makes a record of one JSON object, of which every field is known and is there once.
func decodeRecord(raw json.RawMessage, p *ProduceFlags) (*kgo.Record, error) {
	j, err := recordjson.Parse(raw)
	if err != nil {
		return nil, err
	}
	r, err := j.Kafka()
	if err == nil && p.key == "" {
		err = p.keySchema.Document("--key-schema", &r.Key, j.Key, j.KeyDecoded())
	}
	if err == nil {
		err = p.valueSchema.Document("--schema", &r.Value, j.Value, j.ValueDecoded())
	}
	return r, err
}

// lineCounter tells on which line an offset of a stream is. It keeps the ends of the lines that were read and not passed yet: as many as the
// reader's buffer and one record hold.
type lineCounter struct {
	in     io.Reader
	read   int64   // bytes
	passed int     // lines
	ends   []int64 // offsets of the newlines to come
}

func (l *lineCounter) Read(b []byte) (int, error) {
	n, err := l.in.Read(b)
	for i, c := range b[:n] {
		if c == '\n' {
			l.ends = append(l.ends, l.read+int64(i))
		}
	}
	l.read += int64(n)
	return n, err
}

// at is the number of the line, from 1, that offset is on. Offsets may not go back.
func (l *lineCounter) at(offset int64) int {
	n := 0
	for n < len(l.ends) && l.ends[n] < offset {
		n++
	}
	l.ends = slices.Delete(l.ends, 0, n)
	l.passed += n
	return l.passed + 1
}
