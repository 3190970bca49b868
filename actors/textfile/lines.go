package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// Splitter finds lines in undecoded bytes, so that callers can keep byte offsets into a growing file.
type Splitter struct {
	Encoding Encoding
	afterCR  bool // the previous line ended with a CR, whose LF may still arrive
	searched int  // bytes of the unfinished line that hold no line ending
}

// Resume prepares s to continue after the given code unit.
func (s *Splitter) Resume(previous []byte) {
	s.afterCR, s.searched = s.Encoding.unit(previous) == '\r', 0
}

// Cut returns the first line of data without its ending, and the number of bytes that it occupies. If the line has not
// ended, the caller either takes it as the last line or calls again with more bytes appended.
func (s *Splitter) Cut(data []byte) (line []byte, size int, ended bool) {
	e, width, start := s.Encoding, s.Encoding.Width(), 0
	if s.afterCR && e.unit(data) == '\n' {
		start = width
	}
	end := e.lineEnd(data, max(start, s.searched-s.searched%width))
	if end < 0 {
		s.searched = len(data)
		return data[start:], len(data), false
	}
	s.Resume(data[end:])
	if size = end + width; s.afterCR && e.unit(data[size:]) == '\n' {
		size, s.afterCR = size+width, false
	}
	return data[start:end], size, true
}

// lineEnd returns the index of the first CR or LF from the given index on, or -1.
func (e Encoding) lineEnd(data []byte, from int) int {
	const window = 1024 // bounds the search for LF in a file that has only CR
	for ; e == UTF8 && from < len(data); from += window {
		part, _, found := bytes.Cut(data[from:min(from+window, len(data))], []byte{'\n'})
		if i := bytes.IndexByte(part, '\r'); i >= 0 {
			return from + i
		} else if found {
			return from + len(part)
		}
	}
	for ; from < len(data); from += e.Width() {
		if r := e.unit(data[from:]); r == '\r' || r == '\n' {
			return from
		}
	}
	return -1
}

// Lines decodes a stream line by line, and returns each line as soon as it has ended.
type Lines struct {
	name            string
	number, sizeMax int
	scanner         *bufio.Scanner
	split           Splitter
	detected, ended bool
}

// NewLines reads lines of at most sizeMax bytes, including the line ending. The name appears in errors only.
func NewLines(name string, in io.Reader, sizeMax int) *Lines {
	l := &Lines{name: name, sizeMax: sizeMax, scanner: bufio.NewScanner(in)}
	l.scanner.Buffer(make([]byte, min(sizeMax, 64<<10)), sizeMax)
	l.scanner.Split(l.cut)
	return l
}

func (l *Lines) cut(data []byte, atEOF bool) (size int, line []byte, err error) {
	if !l.detected {
		l.split.Encoding, l.detected = Detect(data)
	}
	// The scanner also sets atEOF after a failed read, which must not yield half a line.
	line, size, l.ended = l.split.Cut(data)
	if l.ended || atEOF && size > 0 && l.scanner.Err() == nil {
		return size, line, nil
	}
	return 0, nil, nil
}

// Next returns the next line, which is valid until the next call, or io.EOF. Read errors are returned unwrapped.
func (l *Lines) Next() ([]byte, error) {
	if !l.scanner.Scan() {
		if err := l.scanner.Err(); errors.Is(err, bufio.ErrTooLong) {
			return nil, Errorf(l.name, l.number+1, "the line has more than %d bytes", l.sizeMax)
		} else if err != nil {
			return nil, err
		}
		return nil, io.EOF
	}
	line, err := l.split.Encoding.Line(l.scanner.Bytes())
	if err == nil && len(line) == 0 && !l.ended { // only a BOM, or the LF of a CRLF
		return nil, io.EOF
	}
	l.number++
	if err != nil {
		return nil, &Error{l.name, l.number, err}
	}
	return line, nil
}

// Number is the number of the line that Next returned last, from 1.
func (l *Lines) Number() int { return l.number }
