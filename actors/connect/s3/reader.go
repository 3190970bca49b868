package s3

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/parquet"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
	"github.com/troupe-broker/troupe/actors/textfile"
)

// What is in memory of an object, in bytes: a few megabytes unpack to gigabytes.
const (
	lineMax   = 128 << 20
	pagesMax  = 1 << 30 // of Parquet: its footer; a page of each column, and a row
	windowMax = 8 << 20 // of zstd, which is taken at once. The sink has no more, nor has zstd -19. Source: RFC 8878
)

// reader reads the values of one object; read answers io.EOF behind the last one.
type reader struct {
	read    func() (connect.Data, error)
	cancel  func() // ends what read waits for
	release []func()
	bytes   int  // of the values that were read
	blank   bool // the last read was a blank line of JSON, which the sink never writes
}

func (r *reader) close() {
	r.cancel()
	for _, release := range r.release {
		release()
	}
}

// open begins to read an object, in the format that its name says.
func (s *store) open(ctx context.Context, o named) (*reader, error) {
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	r := &reader{cancel: cancel}
	var body io.ReadCloser
	err := s.do(ctx, s3client.Get(o.key), func(context.Context) (err error) {
		body, _, _, err = s.client.Objects.GetObject(life, s.bucket, o.key, minio.GetObjectOptions{})
		return err
	})
	if err == nil {
		r.release = append(r.release, func() { body.Close() })
		plain := io.Reader(passing{body, s.timeout, cancel})
		if strings.HasSuffix(o.extension, ".parquet") {
			err = r.columns(plain)
		} else if o.extension == ".avro" {
			err = r.avro(plain)
		} else {
			err = r.lines(plain, o.extension, lineMax)
		}
	}
	if err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// passing marks the errors of a connection, so that they are told from those of what comes over it. It gives up a server that stalls.
type passing struct {
	io.Reader
	timeout time.Duration // of one Read
	cancel  func()
}

func (p passing) Read(b []byte) (int, error) {
	defer time.AfterFunc(p.timeout, p.cancel).Stop()
	n, err := p.Reader.Read(b)
	if err != nil && err != io.EOF {
		err = connect.Retriable(err)
	}
	return n, err
}

func (r *reader) lines(body io.Reader, extension string, most int) error {
	rest, zipped := strings.CutSuffix(extension, ".gz")
	rest, zstandard := strings.CutSuffix(rest, ".zst")
	switch {
	case zipped:
		z, err := gzip.NewReader(body)
		if err != nil {
			return err
		}
		body = z
	case zstandard:
		z, err := zstd.NewReader(body, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowMax))
		if err != nil {
			return err
		}
		r.release = append(r.release, z.Close)
		body = z
	}
	if rest == ".json" {
		return r.jsonLines(textfile.NewLines("", body, most))
	}
	in := bufio.NewReader(body)
	r.read = func() (connect.Data, error) {
		line, err := nextLine(in, most)
		if err != nil && (err != io.EOF || len(line) == 0) {
			return connect.Data{}, err
		}
		r.bytes += len(line)
		line = bytes.TrimSuffix(line, []byte{'\n'})
		return connect.Data{Schema: connect.BytesSchema, Value: line}, nil
	}
	return nil
}

// jsonLines reads one value a line.
func (r *reader) jsonLines(lines *textfile.Lines) error {
	json, err := plainJSON("")
	r.read = func() (value connect.Data, err error) {
		line, err := lines.Next()
		if err != nil {
			return value, err
		}
		r.bytes += len(line) + 1
		if line, err = textfile.JSONLine(line); err == nil {
			value, err = json.Read("", line)
			r.blank = len(line) == 0
		}
		if err != nil {
			err = &textfile.Error{Line: lines.Number(), Err: err}
		}
		return value, err
	}
	return err
}

// nextLine is in.ReadBytes, but fails behind so many bytes.
func nextLine(in *bufio.Reader, most int) (line []byte, err error) {
	for err = bufio.ErrBufferFull; err == bufio.ErrBufferFull; {
		var part []byte
		part, err = in.ReadSlice('\n')
		if line = append(line, part...); len(line) > most {
			return nil, fmt.Errorf("a line has more than %d bytes", most)
		}
	}
	return line, err
}

// columns reads from a file, since Parquet is read from its end.
func (r *reader) columns(body io.Reader) error {
	file, err := os.CreateTemp("", "troupe-s3-*.parquet")
	if err != nil { // a container may have no temporary directory
		return r.columnsInMemory(body, err)
	}
	os.Remove(file.Name()) // it is there as long as it is open
	r.release = append(r.release, func() { file.Close() })
	size, err := io.Copy(file, body)
	if err != nil {
		return err
	}
	return r.columnsOf(file, size)
}

func (r *reader) columnsInMemory(body io.Reader, noFile error) error {
	b, err := io.ReadAll(io.LimitReader(body, lineMax+1))
	if err == nil && len(b) > lineMax {
		err = fmt.Errorf("an object above %d MiB needs a temporary file, so set TMPDIR: %w", lineMax>>20, noFile)
	}
	if err != nil {
		return err
	}
	return r.columnsOf(bytes.NewReader(b), int64(len(b)))
}

func (r *reader) columnsOf(file io.ReaderAt, size int64) error {
	rows, err := parquet.NewReader(file, size, pagesMax)
	r.read = func() (connect.Data, error) {
		d, err := rows.Read()
		r.bytes = rows.Bytes()
		return d, err
	}
	return err
}
