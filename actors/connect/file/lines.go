package file

import (
	"bytes"
	"errors"
	"io"

	"github.com/troupe-broker/troupe/actors/textfile"
)

// cutLine takes the first line out of rest, if it has ended.
func (t *tail) cutLine() (line []byte, ok bool, err error) {
	var size int
	if t.raw {
		line, _, ok = bytes.Cut(t.rest, []byte{'\n'})
		size = len(line) + 1
	} else {
		err = t.detect()
		if t.detected {
			line, size, ok = t.split.Cut(t.rest)
		}
	}
	if ok {
		t.at, t.rest = t.at+int64(size), t.rest[size:]
	}
	return line, ok, err
}

// detect prepares the splitter once the file has enough bytes. Its state comes from the file alone, so a stored offset
// is just a byte position. That may be between CR and LF or, if an earlier release stored it, inside a UTF-16 LF.
func (t *tail) detect() error {
	if t.detected {
		return nil
	}
	encoding, final := textfile.Detect(t.head)
	t.split.Encoding = encoding
	width := int64(encoding.Width())
	skip := (width - t.at%width) % width
	if !final || int64(len(t.rest)) <= skip {
		return nil
	}
	t.at, t.rest = t.at+skip, t.rest[skip:]
	if t.at > 0 {
		previous := make([]byte, width)
		if _, err := t.file.ReadAt(previous, t.at-width); err != nil && err != io.EOF {
			return err
		}
		t.split.Resume(previous)
	}
	t.detected = true
	return nil
}

// lineNumber counts the lines read so far. It reads the file again, so it is only for an error that stops the task.
func (t *tail) lineNumber() int {
	for lines := textfile.NewLines("", io.NewSectionReader(t.file, 0, t.at), 2*lineMax); ; {
		if _, err := lines.Next(); err != nil && !errors.Is(err, textfile.ErrEncoding) {
			return lines.Number()
		}
	}
}
