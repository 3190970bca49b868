package admin

import (
	"context"
	"encoding/json"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/internal/jsonbytes"
)

// SetAsideExport counts what an export has found.
type SetAsideExport struct {
	Records      int64 `json:"records"`
	Undecided    int64 `json:"undecided_records" doc:"of those, in transactions whose outcome is not in the copy"`
	Aborted      int64 `json:"aborted_records" doc:"left out"`
	CorruptBytes int64 `json:"corrupt_bytes" doc:"left out"`
}

// marker is the end of a producer's transaction.
type marker struct {
	offset int64
	commit bool
}

// ExportSetAside writes the records of a copy as the JSON lines that `troupe produce -J` reads. It needs ALTER on the
// cluster and READ on the topic.
func (c *Client) ExportSetAside(ctx context.Context, s SetAsideCopy, w io.Writer) (out SetAsideExport, err error) {
	var markers map[int64][]marker // by producer ID; read at the first transactional batch
	decoder, encoder := &record.Decoder{}, json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	out.CorruptBytes, err = c.eachSetAsideBatch(ctx, s, func(b record.Batch) (err error) {
		if b.IsControl() {
			return nil
		}
		if b.IsTransactional() && markers == nil {
			if markers, err = c.setAsideMarkers(ctx, s); err != nil {
				return err
			}
		}
		if b.IsTransactional() {
			own := markers[b.ProducerID()]
			i, _ := slices.BinarySearchFunc(own, b.BaseOffset(), func(m marker, at int64) int {
				return int(m.offset - at)
			})
			if i == len(own) {
				out.Undecided += int64(b.NumRecords())
			} else if !own[i].commit {
				out.Aborted += int64(b.NumRecords())
				return nil
			}
		}
		return b.Each(decoder, func(r record.Record) error {
			out.Records++
			return encoder.Encode(s.asJSON(r))
		})
	})
	return out, err
}

// exportedRecord is a recordjson.Record without decoding. That package imports the schema parsers.
type exportedRecord struct {
	Topic       string             `json:"topic,omitempty"`
	Partition   int32              `json:"partition"`
	Offset      int64              `json:"offset"`
	Timestamp   *int64             `json:"timestamp,omitempty"`
	Key         json.RawMessage    `json:"key,omitempty"`
	KeyBase64   *string            `json:"key_base64,omitempty"`
	Value       json.RawMessage    `json:"value,omitempty"`
	ValueBase64 *string            `json:"value_base64,omitempty"`
	Headers     []jsonbytes.Header `json:"headers,omitempty"`
}

func (s SetAsideCopy) asJSON(r record.Record) exportedRecord {
	j := exportedRecord{Topic: s.Topic, Partition: s.Partition, Offset: r.Offset}
	if r.Timestamp != record.NoTimestamp {
		j.Timestamp = &r.Timestamp
	}
	j.Key, j.KeyBase64 = jsonbytes.TextOrBase64(r.Key)
	j.Value, j.ValueBase64 = jsonbytes.TextOrBase64(r.Value)
	for _, h := range r.Headers {
		j.Headers = append(j.Headers, jsonbytes.HeaderOf(h.Key, h.Value))
	}
	return j
}

func (c *Client) setAsideMarkers(ctx context.Context, s SetAsideCopy) (map[int64][]marker, error) {
	markers := map[int64][]marker{}
	_, err := c.eachSetAsideBatch(ctx, s, func(b record.Batch) error {
		if commit, _, ok := b.Marker(); ok {
			markers[b.ProducerID()] = append(markers[b.ProducerID()], marker{b.BaseOffset(), commit})
		}
		return nil
	})
	return markers, err
}

func (c *Client) eachSetAsideBatch(ctx context.Context, s SetAsideCopy, f func(record.Batch) error,
) (corruptBytes int64, _ error) {
	for q := s.query(status.ReadSetAside); ; {
		result, err := c.askSetAside(ctx, s.Node, q)
		if err != nil {
			return corruptBytes, err
		}
		corruptBytes += result.Chunk.CorruptBytes
		for rest := result.Chunk.Batches; len(rest) > 0; {
			size, err := record.Peek(rest)
			if err == nil {
				err = f(rest[:size])
			}
			if err != nil {
				return corruptBytes, err
			}
			rest = rest[size:]
		}
		if result.Chunk.Next == nil {
			return corruptBytes, nil
		}
		q.At = *result.Chunk.Next
	}
}
