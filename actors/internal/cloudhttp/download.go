package cloudhttp

import (
	"fmt"
	"io"
	"net/http"
)

// ReadAll reads an object of at most limit bytes. size is negative for a chunked response.
func ReadAll(body io.Reader, size, limit int64) (data []byte, err error) {
	if size < 0 {
		data, err = io.ReadAll(io.LimitReader(body, max(limit, limit+1)))
		size = int64(len(data))
	} else if size <= limit {
		data = make([]byte, size)
		err = fill(body, data)
	}
	if size > limit {
		return nil, Permanent(nil, "the object is larger than the limit of %d bytes", limit)
	}
	return data, err
}

// Range is a download of a part of an object.
type Range struct {
	offset, end int64 // end is exclusive
	into        []byte
}

// NewRange returns the download that fills into from an offset.
func NewRange(offset int64, into []byte) Range {
	if len(into) == 0 { // HTTP has no empty range, so an adjacent byte is read
		return Range{max(offset-1, 0), offset, make([]byte, 1)}
	}
	return Range{offset, offset + int64(len(into)), into}
}

// Header returns the value of the Range header.
func (r Range) Header() string {
	return fmt.Sprintf("bytes=%d-%d", r.offset, r.offset+int64(len(r.into))-1)
}

// Unsatisfiable returns the result of a response with status 416.
func (r Range) Unsatisfiable(code string) error {
	if r.end == 0 {
		return nil
	}
	return Permanent(io.ErrUnexpectedEOF, "HTTP 416 %s: the object is shorter than %d bytes", code, r.end)
}

// Receive reads a successful response of length bytes.
func (r Range) Receive(header http.Header, length int64, body io.Reader) error {
	if r.end == 0 {
		return nil
	}
	if err := checkRange(header.Get("Content-Range"), length, r.offset, r.end); err != nil {
		return err
	}
	return fill(body, r.into)
}

// checkRange verifies that a response of length bytes holds the range from offset to end, exclusive.
func checkRange(contentRange string, length, offset, end int64) error {
	first, last, size := int64(0), length-1, length // without Content-Range, the whole object
	if contentRange != "" {
		size = -1 // stays if the server sends "*"
		if n, _ := fmt.Sscanf(contentRange, "bytes %d-%d/%d", &first, &last, &size); n < 2 {
			return Permanent(nil, "invalid Content-Range %q", contentRange)
		}
	}
	switch {
	case size >= 0 && size < end:
		return Permanent(io.ErrUnexpectedEOF, "the object has %d bytes, expected at least %d", size, end)
	case first != offset || last != end-1:
		return Permanent(nil, "the server ignored Range: requested bytes %d-%d, got Content-Range %q",
			offset, end-1, contentRange)
	}
	return nil
}

// fill reads exactly len(into) bytes.
func fill(body io.Reader, into []byte) error {
	if n, err := io.ReadFull(body, into); err != nil {
		return fmt.Errorf("the response ended after %d of %d bytes: %w", n, len(into), err)
	}
	// The connection is only reused once the end of a chunked body was read.
	_, _ = body.Read(make([]byte, 1))
	return nil
}
