package delivery

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

func TestLetters(t *testing.T) {
	dead := []protocol.ShareRun{{First: 1, Last: 2, Count: 1, Dead: protocol.CauseRejected}, {First: 4, Last: 4, Count: 5, Dead: protocol.CauseExhausted}}
	part := func(pad int, keys ...[]string) *Part {
		log, end := batches(t, record.Zstd, pad, keys...)
		return Found(1, end, log, nil)
	}
	ab, cde := []string{"a", "b"}, []string{"c", "d", "e"}
	for name, c := range map[string]struct {
		part     *Part
		bytesMax int
		want     string
		next     int64
	}{
		"not copied":              {&Part{Next: math.MaxInt64}, 9999, "1:= 2:= 4:= ", 5},
		"copied":                  {part(0, ab, cde), 9999, "1:b=v1 2:c=v2 4:e=v4 ", 5},
		"as far as it was read":   {part(0, ab), 9999, "1:b=v1 ", 2},
		"removed by retention":    {&Part{Next: 3}, 9999, "1:= 2:= ", 4},
		"as many as fit":          {part(1000, ab, cde), 3000, "1:b=v1 2:c=v2 ", 4},
		"too large for any batch": {part(3000, ab, cde), 3000, "1:= ", 2},
		"of a large batch":        {part(unpackedSmall, ab, cde), 3 * unpackedSmall, "1:b=v1 ", 2},
	} {
		l := &Letters{Group: "g", Topic: "t", Partition: 3, Now: 7, BytesMax: c.bytesMax}
		batch, next, err := l.Write(dead, c.part)
		if err != nil {
			t.Fatal(err)
		}
		var got, last string
		_ = batch.Each(nil, func(r record.Record) error {
			got += fmt.Sprintf("%s:%s=%s ", r.Headers[2].Value, r.Key, bytes.TrimRight(r.Value, "\x00"))
			last = fmt.Sprintf("%s", r.Headers)
			return nil
		})
		if got != c.want || next != c.next || len(batch) > c.bytesMax {
			t.Errorf("%s: %q up to %d in %d bytes, want %q up to %d", name, got, next, len(batch), c.want, c.next)
		}
		const headers = "[{__dlq.errors.topic t} {__dlq.errors.partition 3} {__dlq.errors.offset 4} {__dlq.errors.group g} {__dlq.errors.delivery.count 5} " +
			"{__dlq.errors.message Offset delivery count exceeded the threshold.}]"
		if next == 5 && last != headers {
			t.Errorf("%s: %s", name, last)
		}
	}
}

// KAFKA-20723: the copier of dead letters unpacked without a bound. CVE-2026-41727: headers that a producer forged were taken for those of a retry.
func TestALetterTakesNoBombAndNoHeader(t *testing.T) {
	const piece = 8 << 20
	b := record.NewBuilder(record.Options{Codec: record.Zstd})
	b.Append(1, []byte("k"), make([]byte, piece), []record.Header{{Key: "__dlq.errors.delivery.count", Value: []byte("forged")}})
	one, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	for frames, key := range map[int]string{1: "k", record.DecompressedMax/piece + 1: ""} {
		log := append(one[:record.HeaderSize:record.HeaderSize], bytes.Repeat(one.Payload(), frames)...)
		binary.BigEndian.PutUint32(log[record.BatchLengthAt:], uint32(len(log)-record.LeaderEpochAt))
		letter, _, err := (&Letters{BytesMax: 2 * piece}).Write([]protocol.ShareRun{{Count: 1, Dead: protocol.CauseRejected}}, Found(0, 1, log, nil))
		if err != nil || letter.NumRecords() != 1 || bytes.Contains(letter, []byte("forged")) {
			t.Fatalf("%d frames: %v, %d bytes", frames, err, len(letter))
		}
		_ = letter.Each(nil, func(r record.Record) error {
			if string(r.Key) != key {
				t.Errorf("%d frames: the key is %q", frames, r.Key)
			}
			return nil
		})
	}
}
