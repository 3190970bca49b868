package parquet

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/format"
)

// pageChecker holds pages to their headers: none unpacks to more bytes or values than these say. Like the library it panics where bytes are missing: see damaged.
// Source: Encodings.md of parquet-format.
type pageChecker struct {
	leafColumn
	codec        format.CompressionCodec
	room         int
	row, longest int // values of the column in the last row so far, and in any
	gzip         gzip.Reader
	zstd         *zstd.Decoder // nil until it is needed
}

func (p *pageChecker) close() {
	if p.zstd != nil {
		p.zstd.Close()
	}
}

// chunk answers how many bytes of a column are in memory at once.
func (p *pageChecker) chunk(file *io.SectionReader, chunk *format.ColumnMetaData) (int, error) {
	begin := cmp.Or(chunk.DictionaryPageOffset, chunk.DataPageOffset)
	pages, data := io.NewSectionReader(file, begin, chunk.TotalCompressedSize), chunk.DataPageOffset-begin
	largest, dictionary := 0, 0
	p.row, p.longest = 0, 0
	for at := int64(0); at < pages.Size(); {
		var h format.PageHeader
		body, err := decodeThrift(pages, at, p.room, &h)
		if err != nil {
			return 0, err
		}
		end := body + int64(h.CompressedPageSize)
		if end < body || end > pages.Size() || at < data && data < end || data < 0 || h.DictionaryPageHeader.Valid != (h.Type == format.DictionaryPage) {
			return 0, errors.New("a page does not match its metadata")
		}
		values := int(max(h.DataPageHeader.V.NumValues, h.DataPageHeaderV2.V.NumValues, h.DictionaryPageHeader.V.NumValues, 0))
		takes := int(h.CompressedPageSize) + int(max(h.UncompressedPageSize, 0)) + min(values*(ValueCost+p.width), p.room+1)
		if takes > p.room {
			return 0, fmt.Errorf("a page exceeds %d bytes", p.room)
		}
		if h.Type == format.DictionaryPage {
			dictionary = max(dictionary, takes)
		} else {
			largest = max(largest, takes)
		}
		b := make([]byte, h.CompressedPageSize)
		if _, err = io.ReadFull(io.NewSectionReader(pages, body, end-body), b); err == nil {
			err = p.page(&h, b, values)
		}
		if err != nil {
			return 0, err
		}
		at = end
	}
	return dictionary + largest + p.longest*ValueCost, nil
}

// page has levels of repetition, those of definition, and values. Version 1 has lengths in front of the levels; 2 has them in its header, and compresses values alone.
func (p *pageChecker) page(h *format.PageHeader, b []byte, values int) (err error) {
	var repetition, definition []byte
	v1, v2, encoding := &h.DataPageHeader.V, &h.DataPageHeaderV2.V, h.DictionaryPageHeader.V.Encoding
	if h.Type == format.DataPageV2 {
		repetition, b = b[:v2.RepetitionLevelsByteLength], b[v2.RepetitionLevelsByteLength:]
		definition, b, encoding = b[:v2.DefinitionLevelsByteLength], b[v2.DefinitionLevelsByteLength:], v2.Encoding
	}
	if h.Type != format.DataPageV2 || !v2.IsCompressed.Valid || v2.IsCompressed.V {
		if b, err = p.unpacked(b, int(h.UncompressedPageSize)); err != nil {
			return err
		}
	}
	levels := func(highest int, how format.Encoding) (runs []byte) {
		if h.Type != format.DataPage || highest == 0 {
			return nil
		}
		if how != format.RLE {
			err = fmt.Errorf("unsupported level encoding %s", how)
		}
		runs, b = b[4:][:binary.LittleEndian.Uint32(b)], b[4:][binary.LittleEndian.Uint32(b):]
		return runs
	}
	if h.Type == format.DataPage {
		repetition, definition, encoding = levels(p.repetition, v1.RepetitionLevelEncoding), levels(p.definition, v1.DefinitionLevelEncoding), v1.Encoding
	} else if h.Type == format.DictionaryPage && encoding == format.PlainDictionary {
		encoding = format.Plain
	}
	if err := cmp.Or(err, checkRuns(repetition, levelBits(p.repetition), values), checkRuns(definition, levelBits(p.definition), values), p.checkValues(encoding, b, values)); err != nil {
		return err
	}
	return p.count(repetition, values)
}

func levelBits(highest int) int { return bits.Len(uint(highest)) }

// count finds the longest row, which can be in many pages. Level 0 begins one.
func (p *pageChecker) count(repetition []byte, values int) error {
	if p.repetition == 0 {
		return nil
	}
	levels, err := (&rle.Encoding{BitWidth: levelBits(p.repetition)}).DecodeLevels(nil, repetition)
	for _, level := range levels[:min(values, len(levels))] {
		if p.row++; level == 0 {
			p.row = 1
		}
		p.longest = max(p.longest, p.row)
	}
	return err
}

func (p *pageChecker) unpacked(b []byte, size int) (_ []byte, err error) {
	var in io.Reader
	switch p.codec {
	case format.Uncompressed:
		return b, nil
	case format.Snappy:
		if n, err := snappy.DecodedLen(b); err != nil || n > size {
			return nil, cmp.Or(err, errMore)
		}
		return snappy.Decode(nil, b)
	case format.Gzip:
		in, err = &p.gzip, p.gzip.Reset(bytes.NewReader(b))
	case format.Zstd:
		if p.zstd == nil {
			p.zstd, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true)) // only options can be wrong
		}
		return p.zstd.DecodeAll(b, make([]byte, 0, size))
	default:
		err = fmt.Errorf("unsupported compression codec %s", p.codec)
	}
	if err == nil {
		b, err = io.ReadAll(io.LimitReader(in, int64(size)+1))
	}
	if err == nil && len(b) > size {
		err = errMore
	}
	return b, err
}

var errMore = errors.New("a page is larger than its header declares")

func (c leafColumn) checkValues(encoding format.Encoding, b []byte, values int) error {
	switch encoding {
	case format.Plain, format.ByteStreamSplit:
		return nil
	case format.RLE: // behind their length
		if !c.booleans { // the library would read numbers of no bits, and no length
			return errors.New("non-boolean values are encoded as RLE")
		}
		return checkRuns(b[min(4, len(b)):], 1, values)
	case format.PlainDictionary, format.RLEDictionary:
		if len(b) == 0 {
			return nil
		}
		return checkRuns(b[1:], int(b[0]), values)
	case format.DeltaBinaryPacked, format.DeltaLengthByteArray: // the size of a block, the number of its parts, that of all values
		var n uint64
		for in, i := bytes.NewReader(b), 0; i < 3; i++ {
			n, _ = binary.ReadUvarint(in)
		}
		if n > uint64(values) {
			return errMore
		}
		return nil
	}
	return fmt.Errorf("unsupported value encoding %s", encoding)
}

// runSlack is by how many values writers fill the last run up: to groups of 8, some of them to 256.
const runSlack = 256

// checkRuns reads runs of values of so many bits. Each has a number, whose lowest bit says whether one value follows that is repeated, or as many groups of 8.
func checkRuns(b []byte, width, values int) error {
	for left := uint64(values + runSlack); len(b) > 0; {
		head, n := binary.Uvarint(b)
		count, size := min(head>>1, left+1), (width+7)/8
		if head&1 == 1 {
			count, size = 8*count, int(count)*width
		}
		if n <= 0 || count > left {
			return errMore
		}
		if count == 0 {
			size = 0
		}
		b, left = b[min(n+size, len(b)):], left-count
	}
	return nil
}
