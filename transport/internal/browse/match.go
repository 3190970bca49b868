package browse

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin/decoders"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

const (
	headerOverhead  = 64 // bytes of memory
	previewPartsMax = 8  // a preview drops the headers beyond this many times its size
)

// PageRecord is a record of a page. A truncated one cannot be produced, because its extra field is rejected.
type PageRecord struct {
	recordjson.Record
	TruncatedFrom int      `json:"truncated_from,omitempty" doc:"the full size, if a preview left anything out"`
	Size          int      `json:"size,omitempty" doc:"in a preview: the record's stored bytes"`
	Columns       []string `json:"columns,omitempty" doc:"the JSON of each requested field, or empty"`
}

// match is a selected record. It shares no memory with its batch.
type match struct {
	kgo.Record
	key, value          recordjson.Decoded
	size, truncatedFrom int
	storedSize          int
	columns             []string
	span                *span
	rank                int64
}

func sizeOf(r record.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// truncate returns the start of b for a preview. Text stays valid UTF-8.
func truncate(b []byte, preview int) []byte {
	if preview <= 0 || len(b) <= preview {
		return b
	}
	end := preview
	for end > max(0, preview-utf8.UTFMax) && !utf8.RuneStart(b[end]) {
		end--
	}
	return b[:end]
}

func newMatch(r record.Record, preview int) *match {
	m, full := &match{Record: kgo.Record{Offset: r.Offset, Timestamp: time.UnixMilli(r.Timestamp)}}, sizeOf(r)
	keep := func(b []byte) []byte {
		if start := truncate(b, preview); len(start) < len(b) {
			b, m.truncatedFrom = start, full
		}
		m.size += len(b)
		return bytes.Clone(b)
	}
	m.Key, m.Value = keep(r.Key), keep(r.Value)
	for _, h := range r.Headers {
		if preview > 0 && m.size/previewPartsMax > preview {
			m.truncatedFrom = max(full, 1)
			break
		}
		m.Headers = append(m.Headers, kgo.RecordHeader{Key: string(keep([]byte(h.Key))), Value: keep(h.Value)})
		m.size += headerOverhead
	}
	return m
}

func (m *match) addColumn(doc string, preview int) {
	if start := truncate([]byte(doc), preview); len(start) < len(doc) {
		doc = string(start) + "…"
	}
	m.columns, m.size = append(m.columns, strings.Clone(doc)), m.size+len(doc)
}

// json returns the record of the page. A preview has decoded JSON in a string, where it may be incomplete and where a
// browser does not round its numbers. It has all that is not text in base64.
func (m *match) json(preview bool) PageRecord {
	j := PageRecord{Record: recordjson.OfDecoded(&m.Record, m.key, m.value), Columns: m.columns}
	if preview {
		j.TruncatedFrom, j.Size = m.truncatedFrom, m.storedSize
		j.Key, j.KeyBase64 = previewOf(m.Key)
		j.Value, j.ValueBase64 = previewOf(m.Value)
		for i, h := range m.Headers {
			j.Headers[i].Value, j.Headers[i].ValueBase64 = previewOf(h.Value)
		}
	}
	return j
}

func previewOf(data []byte) (json.RawMessage, *string) {
	if decoders.IsText(data) {
		return recordjson.TextOrBase64(data)
	}
	return nil, new(base64.StdEncoding.EncodeToString(data))
}
