package tiering

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/troupe-broker/troupe/actors/invariant"
)

// FormatVersion is that of catalog entries, pages and chunks.
const FormatVersion = 1

// DocumentBytesMax bounds the JSON of a catalog entry, pageBytesMax that of a page.
const (
	DocumentBytesMax = 2 << 30
	pageBytesMax     = 1 << 20
)

type page struct {
	Format  int      `json:"format"`
	Extents []Extent `json:"extents"`
}

// EncodePage returns the stored form of a page, and its extent without an object.
func EncodePage(extents []Extent) ([]byte, Extent) {
	data := EncodeDocument(page{FormatVersion, extents})
	return data, Summarize(extents).Of(data)
}

// DecodePage checks the bytes of a page and returns all its extents. Those that count are Before(extents, e.End).
// Errors wrap ErrCorrupt.
func DecodePage(e Extent, data []byte) ([]Extent, error) {
	if err := e.Verify(data); err != nil {
		return nil, err
	}
	var p page
	if err := DecodeDocument(data, pageBytesMax, &p, &p.Format); err != nil {
		return nil, err
	}
	if err := CheckExtents(p.Extents); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if len(p.Extents) == 0 {
		return nil, fmt.Errorf("%w: the page is empty", ErrCorrupt)
	}
	if s := Summarize(p.Extents); s.Base != e.Base || s.End < e.End || s.Level != e.Level {
		return nil, fmt.Errorf("%w: a page of level %d with offsets [%d, %d)", ErrCorrupt, s.Level, s.Base, s.End)
	}
	e.handDown(p.Extents)
	return p.Extents, nil
}

// EncodeDocument returns JSON in gzip, whose trailer has a checksum.
func EncodeDocument(v any) []byte {
	var out bytes.Buffer
	w := compressors.Get().(*gzip.Writer)
	w.Reset(&out)
	err := errors.Join(json.NewEncoder(w).Encode(v), w.Close())
	invariant.Check(err == nil, "encoding %T: %v", v, err)
	w.Reset(io.Discard)
	compressors.Put(w)
	return out.Bytes()
}

// compressors are reused because each has a megabyte of state.
var compressors = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(io.Discard, gzip.BestSpeed) // fails only for an invalid level
	return w
}}

// DecodeDocument fills v, of which version is a field. Errors wrap ErrCorrupt, unless the format is a later one.
func DecodeDocument(data []byte, limit int64, v any, version *int) error {
	var text []byte
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(r, limit+1))
	}
	if int64(len(text)) > limit {
		err = fmt.Errorf("more than %d bytes", limit)
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	switch {
	case *version > FormatVersion:
		return errLaterFormat(*version)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	case *version != FormatVersion:
		return fmt.Errorf("%w: it has no format version", ErrCorrupt)
	}
	return nil
}

// ErrLaterFormat marks an object that this release cannot read.
var ErrLaterFormat = errors.New("from a later release, which is needed to read it")

func errLaterFormat(version int) error {
	return fmt.Errorf("format version %d is %w", version, ErrLaterFormat)
}
