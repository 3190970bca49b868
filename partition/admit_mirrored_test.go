package partition

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

// mirroredBatch is one of two records, as a log elsewhere has it.
func mirroredBatch(t *testing.T, base, producer int64) record.Batch {
	b := record.NewBuilder(record.Options{ProducerID: producer, Epoch: 0, BaseSequence: 0})
	b.Append(1000, []byte("k"), []byte("v"), nil)
	b.Append(1000, []byte("k"), []byte("w"), nil)
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	out := record.Batch(batch)
	out.SetBaseOffset(base)
	return out
}

func TestProducersOfAMirrorAreNobodyHere(t *testing.T) {
	all := slices.Concat(mirroredBatch(t, 10, 5), mirroredBatch(t, 40, -1), mirroredBatch(t, 50, 5|record.MirroredProducer))
	records, fault := AdmitMirrored(all)
	if records != 6 || fault.Failed() {
		t.Fatalf("%d records, %v", records, fault)
	}
	for _, want := range []int64{5 | record.MirroredProducer, -1, 5 | record.MirroredProducer} {
		b := record.Batch(all)[:record.Batch(all).Length()]
		if b.ProducerID() != want || b.Verify() != nil {
			t.Errorf("the batch at %d has producer %d, want %d; %v", b.BaseOffset(), b.ProducerID(), want, b.Verify())
		}
		all = all[len(b):]
	}
}

func TestWhatNoLogHasIsNotMirrored(t *testing.T) {
	good := func(base int64) record.Batch { return mirroredBatch(t, base, 5) }
	damaged := good(0)
	damaged[len(damaged)-1]++
	for name, c := range map[string]struct {
		batches []byte
		want    protocol.Code
	}{
		"nothing":         {nil, protocol.InvalidRecord},
		"half a batch":    {good(0)[:70], protocol.CorruptMessage},
		"a damaged batch": {damaged, protocol.CorruptMessage},
		"backwards":       {slices.Concat(good(10), good(11)), protocol.InvalidRecord},
		"negative":        {good(-5), protocol.InvalidRecord},
		"beyond the end":  {good(1<<63 - 1), protocol.InvalidRecord},
		"something more":  {append(good(0), 1), protocol.CorruptMessage},
	} {
		if _, fault := AdmitMirrored(c.batches); fault.Code != c.want {
			t.Errorf("%s: %v, want %s", name, fault, c.want.Name())
		}
	}
}
