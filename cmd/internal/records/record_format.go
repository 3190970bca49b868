package records

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

var (
	// formatEscapes resolves the escapes that matter for classifying a format.
	formatEscapes = strings.NewReplacer(`\\`, "_", "%%", "_", "%{", "_", `\n`, "\n", `\x0a`, "\n", `\x0A`, "\n")
	// binaryFormat matches lengths, binary numbers and delimiters that decoding would change.
	binaryFormat = regexp.MustCompile(`%[TKV]|\{(big|little|byte)|\r|\\r|\\x(0[0dD]|[89a-fA-F])`)
	// multilineFormat matches formats whose records can span lines.
	multilineFormat = regexp.MustCompile(`(?s)\n.|\{json|\{re`)
)

// newFormatSource reads text if the format ends in a newline and has nothing binary, and exact bytes otherwise.
func newFormatSource(in io.Reader, p *ProduceFlags) (recordSource, error) {
	parser, err := kgo.NewRecordReader(in, p.format)
	if err != nil {
		return nil, problem.Usage("-f '%k:%v\\n' reads key and value, separated by a colon", "bad format: %v", err)
	}
	format := formatEscapes.Replace(p.format)
	multiline := multilineFormat.MatchString(format)
	if !strings.HasSuffix(format, "\n") || binaryFormat.MatchString(format) || multiline && p.raw {
		return formatSource{parser}, nil
	}
	lines := newLines(in, p)
	if multiline {
		parser.SetReader(&textReader{lines: lines})
		return multilineSource{formatSource{parser}, lines, !strings.Contains(format, "%k{")}, nil
	}
	return &lineFormatSource{parser: formatSource{parser}, format: p.format, lines: lines}, nil
}

// lineFormatSource parses each line alone, so that a line without a delimiter cannot run into the next.
type lineFormatSource struct {
	parser formatSource
	format string
	lines  lineReader
	line   bytes.Buffer
	buffer bufio.Reader // saves the parser from allocating one for each line
}

func (s *lineFormatSource) next() (*kgo.Record, error) {
	for {
		line, err := s.lines.Next()
		if err != nil {
			return nil, err
		}
		s.line.Reset()
		s.line.Write(line)
		s.line.WriteByte('\n')
		s.buffer.Reset(&s.line)
		s.parser.in.SetReader(&s.buffer)
		r, err := s.parser.next()
		switch {
		case err == nil:
			return r, nil
		case textfile.Blank(line):
			continue
		case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
			err = errors.New("a delimiter is missing")
		}
		return nil, fmt.Errorf("line %d does not match the format '%s': %w", s.lines.Number(), s.format, err)
	}
}

// multilineSource parses records whose values may span lines.
type multilineSource struct {
	parser   formatSource
	lines    lineReader
	plainKey bool
}

func (s multilineSource) next() (*kgo.Record, error) {
	r, err := s.parser.next()
	if err == nil && (s.plainKey && bytes.ContainsRune(r.Key, '\n') || strings.Contains(r.Topic, "\n")) {
		err = errors.New("the key or topic spans lines: an earlier line lacks a delimiter")
	}
	if err != nil && err != io.EOF && !errors.As(err, new(*textfile.Error)) {
		return nil, fmt.Errorf("line %d: %w", s.lines.Number(), err)
	}
	return r, err
}

// textReader is a stream of decoded lines, each ended by LF.
type textReader struct {
	lines   lineReader
	json    bool // blank lines are emptied, since JSON knows only ASCII white space
	pending bytes.Buffer
	err     error
}

func (t *textReader) Read(b []byte) (int, error) {
	if t.pending.Len() == 0 && t.err == nil {
		var line []byte
		line, t.err = t.lines.Next()
		if !t.json || !textfile.Blank(line) {
			t.pending.Write(line)
		}
		t.pending.WriteByte('\n')
	}
	if t.err != nil {
		return 0, t.err
	}
	return t.pending.Read(b)
}
