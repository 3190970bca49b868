package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// An event is a JSON document of eventBytes that starts with eventHead and a stamp: its sequence number and due time,
// eight bytes each, in hexadecimal.
const (
	eventBytes = 1000
	eventHead  = `{"stamp":"`
	stampBytes = 16
)

var eventWords = strings.Fields(`amber basket cable canvas ceramic charger classic compact copper cotton deluxe desk
	express filter garden glass granite handle jacket kettle kitchen lamp leather linen marble mirror modern monitor
	outdoor pillow portable premium printer rubber sandal shelf silver speaker steel summer table travel velvet winter`)

// newEvents returns order events with the same keys, a small vocabulary and random identifiers.
func newEvents(n int) [][]byte {
	rng := rand.New(rand.NewPCG(5, 6))
	pick := func(from ...string) string { return from[rng.IntN(len(from))] }
	word := func() string { return pick(eventWords...) }
	out := make([][]byte, n)
	for i := range out {
		e := fmt.Appendf(nil, `%s%032d","event_id":"%016x%016x","type":"order.%s","schema_version":3,`,
			eventHead, 0, rng.Uint64(), rng.Uint64(), pick("created", "paid", "shipped", "returned"))
		e = fmt.Appendf(e, `"customer":{"id":%d,"email":"%s.%s@example.com","tier":"%s","country":"%s"},`,
			rng.IntN(1e8), word(), word(), pick("free", "plus", "business"), pick("DE", "US", "FR", "JP", "BR"))
		e = fmt.Appendf(e, `"context":{"session":"%016x","ip":"10.%d.%d.%d","channel":"%s"},"items":[`,
			rng.Uint64(), rng.IntN(256), rng.IntN(256), rng.IntN(256), pick("web", "android", "ios"))
		for len(e) < eventBytes-220 {
			e = fmt.Appendf(e, `{"sku":"SKU-%06d","name":"%s %s","quantity":%d,"price_cents":%d,"currency":"EUR",`+
				`"warehouse":"%s","reservation":"%016x"},`, rng.IntN(1e6), word(), word(),
				1+rng.IntN(4), rng.IntN(20000), pick("north", "south", "central"), rng.Uint64())
		}
		e = append(e[:len(e)-1], `],"note":"`...)
		for len(e) < eventBytes {
			e = append(e, word()+" "...)
		}
		out[i] = append(e[:eventBytes-2], `"}`...)
	}
	return out
}

// stamped returns a copy of an event with its stamp filled in.
func stamped(event []byte, sequence int64, due time.Duration) []byte {
	var stamp [stampBytes]byte
	binary.BigEndian.PutUint64(stamp[:], uint64(sequence))
	binary.BigEndian.PutUint64(stamp[8:], uint64(due))
	out := bytes.Clone(event)
	hex.Encode(out[len(eventHead):], stamp[:])
	return out
}

func stampOf(event []byte) (sequence int64, due time.Duration, err error) {
	if len(event) != eventBytes {
		return 0, 0, fmt.Errorf("a record has %d bytes instead of %d", len(event), eventBytes)
	}
	var stamp [stampBytes]byte
	_, err = hex.Decode(stamp[:], event[len(eventHead):][:2*stampBytes])
	return int64(binary.BigEndian.Uint64(stamp[:])), time.Duration(binary.BigEndian.Uint64(stamp[8:])), err
}

// javaLZ4 writes frames as the Java client does: blocks of 64 KiB and no content checksum. franz-go's frames declare
// blocks of 4 MiB, for which a broker may reserve a buffer.
type javaLZ4 struct{ writers sync.Pool }

func (j *javaLZ4) Compress(dst *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	w, ok := j.writers.Get().(*lz4.Writer)
	if !ok {
		w = lz4.NewWriter(nil)
		if w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false)) != nil {
			return nil, kgo.CodecError
		}
	}
	defer j.writers.Put(w)
	w.Reset(dst)
	if _, err := w.Write(src); err != nil || w.Close() != nil {
		return nil, kgo.CodecError
	}
	return dst.Bytes(), kgo.CodecLz4
}
