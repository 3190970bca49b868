package points

import (
	"bytes"
	"errors"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// FuzzNames has the keys of objects, the names of series and the value of backup.damage.
func FuzzNames(f *testing.F) {
	f.Add(Pin{Point: 7, Restore: "r", Expires: 9}.Key())
	f.Add(ReceiptKey(7))
	f.Add(MetadataKey(7, 9))
	f.Add(SeriesName("c", 7))
	f.Add(Alarm{"c_1", 7, "an object is missing"}.Encode())
	fuzztest.Run(f, func(t *testing.T, text string) {
		pin, ok := ParsePin(text)
		if ok && (pin.Key() != text || pin.Point < 0) {
			t.Errorf("%q is read as %+v", text, pin)
		}
		sequence, ok := ParseReceiptKey(text)
		if ok && ReceiptKey(sequence) != text {
			t.Errorf("%q is read as receipt %d", text, sequence)
		}
		number, ok := SeriesNumber("c", text)
		if ok && SeriesName("c", number) != text {
			t.Errorf("%q is read as series %d", text, number)
		}
		ticket, ok := MetadataTicket(text)
		if ok && ticket < 0 {
			t.Errorf("%q is read as ticket %d", text, ticket)
		}
		alarm := ParseAlarm(text)
		again := ParseAlarm(alarm.Encode())
		if alarm.Series != "" && again != alarm {
			t.Errorf("%+v is read again as %+v", alarm, again)
		}
	})
}

// FuzzSealedChunk has the bytes of an object, or with seal those that the right key has encrypted.
func FuzzSealedChunk(f *testing.F) {
	keys := NewKeys([]string{"secret"})
	log := &Log{Key: keys.ID()}
	builder := record.NewBuilder(record.Options{})
	builder.Append(1000, nil, []byte("v"), nil)
	batch, err := builder.Build()
	if err != nil {
		f.Fatal(err)
	}
	chunk := tiering.Chunk{End: 1, Batches: batch}
	plain, _ := chunk.Encode(log.Partition, 5)
	stored, extent := log.Encode(chunk, keys, 5)
	f.Add(plain, true)
	f.Add(stored, false)
	fuzztest.Run(f, func(t *testing.T, data []byte, seal bool) {
		if seal {
			data = keys.Seal(data)
		}
		opened, err := keys.Open(data)
		if err == nil && !bytes.Equal(keys.Seal(opened), data) || err != nil && seal {
			t.Errorf("%x is opened as %x, %v", data, opened, err)
		}
		c, err := log.Decode(extent.Of(data), data, keys)
		if err == nil {
			if c.End != extent.End || !bytes.HasPrefix(opened, c.Batches) {
				t.Errorf("%x is read as %+v", opened, c)
			}
		} else if !errors.Is(err, tiering.ErrCorrupt) && !errors.Is(err, tiering.ErrLaterFormat) &&
			!errors.Is(err, ErrKey) {
			t.Errorf("an error of no known kind: %v", err)
		}
	})
}
