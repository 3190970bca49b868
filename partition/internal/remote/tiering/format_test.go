package tiering

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

var testPartition = protocol.TopicPartition{Topic: protocol.TopicID{0: 1, 15: 2}, Partition: 3}

// The golden objects are format 1, which buckets contain: never change them. Documents are given uncompressed, since
// the output of gzip may differ between Go releases.
const (
	goldenChunk = "000000000000000a000000390000000202ae59b08f00000000000000000000000003e800000000000003e8" +
		"ffffffffffffffffffffffffffff000000010e00000001027600" +
		"0000" + "0000000000000007" + "0000000000000004" + "000000000000000a" + "000000000000000b" +
		"01000000000000000000000000000002" + "00000003" + "000000000000000a" + "000000000000000c" +
		"00000045" + "00000001" + "54524301"
	goldenExtent = `{"base":10,"end":12,"object":"00000000000000000010-era_1u-5-00000000000000ff.log","crc":1,` +
		`"size":2,"bytes":3,"dirty":4,"dirty_since":5,"max_timestamp":6,"uploaded":7}`
	goldenPage  = `{"format":1,"extents":[` + goldenExtent + "]}\n"
	goldenEntry = `{"format":1,"store":"s","sequence":9,"id":"b","time":1,"cluster":"c",` +
		`"metadata":{"term":2,"id":"18446744073709551615","changes":3},"claim":4,"era":"era","tickets":{"era_1u":5},` +
		`"swept":6,"previous":"a","snapshot":true,"heads":[{"partition":"AQAAAAAAAAAAAAAAAAAAAg-3","topic":"t",` +
		`"version":9,"generation":1,"claim":4,"leader_epoch":2,"deleted":true,"start":11,"end":12,` +
		`"last":{"epoch":2,"crc":8},"epochs":[{"epoch":2,"offset":11}],"extents":[` + goldenExtent + `],` +
		`"set_aside":[{"from":1,"extents":[{"base":0,"end":2,"object":"o","shared":true,"level":1,"crc":0,` +
		`"position":3,"size":0,"bytes":0,"max_timestamp":0,"uploaded":0}]}],` +
		`"garbage":{"from":1,"to":2,"version":3},"skip":1,"keep":2}],"removed":["r"]}` + "\n"
)

func sampleChunk(t testing.TB) Chunk {
	return Chunk{Base: 10, End: 12, Batches: batch(t, 10, 1000, []byte("v")),
		Aborted: []format.AbortedTxn{{ProducerID: 7, FirstOffset: 4, LastOffset: 10, LastStableOffset: 11}}}
}

func sampleExtents() []Extent {
	return []Extent{{Base: 10, End: 12, Object: Ticket{"era_1u", 5}.ChunkName(10, 255), CRC: 1, Size: 2, Bytes: 3,
		Dirty: 4, DirtySince: 5, MaxTimestamp: 6, Uploaded: 7}}
}

// sampleEntry has every field set, and so is no valid change.
func sampleEntry() *Entry {
	head := Head{Topic: "t", Version: 9, Leadership: Leadership{1, 4, 2}, Deleted: true, Start: 11, End: 12,
		Last: LastBatch{2, 8}, Epochs: []Epoch{{2, 11}}, Extents: sampleExtents(), Garbage: Garbage{1, 2, 3},
		SetAside: []SetAside{{1, []Extent{{End: 2, Object: "o", Shared: true, Level: 1, Position: 3}}}}}
	header := Header{Store: "s", Sequence: 9, ID: "b", Time: 1, Cluster: "c", Metadata: Position{2, 1<<64 - 1, 3},
		Claim: 4, Era: "era", Tickets: map[string]int64{"era_1u": 5}, Swept: 6}
	return &Entry{Format: 1, Header: header, Previous: "a", Snapshot: true, Removed: []string{"r"},
		Heads: []HeadChange{{Partition: testPartition.String(), Head: head, Skip: 1, Keep: 2}}}
}

// failer is what testing.TB and rapid.T have in common.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

func must(t failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func equal[T any](t failer, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func corrupt(t failer, what string, err error) {
	t.Helper()
	if !errors.Is(err, ErrCorrupt) {
		t.Fatalf("%s: got %v, want ErrCorrupt", what, err)
	}
}

func batch(t failer, base, timestamp int64, values ...[]byte) record.Batch {
	builder := record.NewBuilder(record.Options{})
	for _, v := range values {
		builder.Append(timestamp, nil, v, nil)
	}
	b, err := builder.Build()
	must(t, err)
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(2)
	return b
}

func zip(t failer, text string) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := io.WriteString(w, text)
	must(t, errors.Join(err, w.Close()))
	return out.Bytes()
}

func unzip(t failer, data []byte) string {
	r, err := gzip.NewReader(bytes.NewReader(data))
	must(t, err)
	text, err := io.ReadAll(r)
	must(t, err)
	return string(text)
}

// sealed returns e with the size and checksum of data.
func sealed(e Extent, data []byte) Extent {
	e.Size, e.CRC = int32(len(data)), crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
	return e
}

func TestKeys(t *testing.T) {
	ticket := Ticket{"era_1u", 5}
	const dir, name = "topics/AQAAAAAAAAAAAAAAAAAAAg-3/", "00000000000000000010-era_1u-5-00000000000000ff"
	for key, e := range map[string]Extent{
		dir + name + ".log":          {Object: ticket.ChunkName(10, 255)},
		dir + name + ".page.json.gz": {Object: ticket.PageName(10, 255)},
		"shared/" + name + ".log":    {Object: ticket.ChunkName(10, 255), Shared: true},
	} {
		equal(t, "key", e.Key(testPartition), key)
		want := Stored{Object: e.Object, Base: 10, Ticket: ticket}
		if !e.Shared {
			want.Partition = testPartition
			equal(t, "order", KeyBefore(testPartition, 10) < key && key < KeyBefore(testPartition, 11), true)
		}
		got, ok := ParseKey(key)
		equal(t, key, []any{got, ok}, []any{want, true})
	}
	for _, key := range []string{"", name + ".log", dir + name, dir + "x/" + name + ".log", "shared/a.log",
		"topics/t-3/" + name + ".log", "catalog/7.json.gz"} {
		_, isObject := ParseKey(key)
		_, isEntry := ParseEntryKey(key)
		equal(t, key, isObject || isEntry, false)
	}
	equal(t, "entry key", EntryKey(7), "catalog/00000000000000000007.json.gz")
	sequence, ok := ParseEntryKey(EntryKey(7))
	equal(t, "sequence", ok && sequence == 7, true)
}

func TestGoldenObjects(t *testing.T) {
	data, e := sampleChunk(t).Encode(testPartition, 5)
	equal(t, "chunk", hex.EncodeToString(data), goldenChunk)
	want := Extent{Base: 10, End: 12, Bytes: 69, Dirty: 69, DirtySince: 5, MaxTimestamp: 1000, Uploaded: 5}
	equal(t, "its extent", e, sealed(want, data))
	chunk, err := DecodeChunk(testPartition, e, data)
	must(t, err)
	equal(t, "decoded chunk", chunk, sampleChunk(t))

	data, e = EncodePage(sampleExtents())
	equal(t, "page", unzip(t, data), goldenPage)
	want = Extent{Base: 10, End: 12, Level: 1, Bytes: 3, Dirty: 4, DirtySince: 5, MaxTimestamp: 6, Uploaded: 7}
	equal(t, "its extent", e, sealed(want, data))
	data = zip(t, goldenPage)
	extents, err := DecodePage(sealed(e, data), data)
	must(t, err)
	equal(t, "decoded page", extents, sampleExtents())

	equal(t, "entry", unzip(t, sampleEntry().Encode()), goldenEntry)
	entry, err := DecodeEntry(9, zip(t, goldenEntry))
	must(t, err)
	equal(t, "decoded entry", entry, sampleEntry())
}

func TestChunksAndPagesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var chunks []Chunk
		var extents []Extent
		var shared []byte
		next := rapid.Int64Range(1, 1<<60).Draw(t, "base")
		for range rapid.IntRange(1, 4).Draw(t, "chunks") {
			c := Chunk{Base: next, Batches: []byte{}}
			for range rapid.IntRange(0, 3).Draw(t, "batches") {
				values := rapid.SliceOfN(rapid.SliceOf(rapid.Byte()), 1, 3).Draw(t, "values")
				b := batch(t, next+rapid.Int64Range(0, 2).Draw(t, "gap"), 1000, values...)
				c.Batches, next = append(c.Batches, b...), b.NextOffset()
				if rapid.Bool().Draw(t, "aborted") {
					c.Aborted = append(c.Aborted, format.AbortedTxn{ProducerID: next, LastOffset: next - 1})
				}
			}
			next = max(next, c.Base+1)
			c.End = next
			data, e := c.Encode(testPartition, 5)
			got, err := DecodeChunk(testPartition, e, data)
			must(t, err)
			equal(t, "chunk", got, c)
			e.Object = Ticket{"w", 1}.ChunkName(e.Base, 0)
			chunks, extents, shared = append(chunks, c), append(extents, e), append(shared, data...)
		}
		for _, want := range slices.Backward(chunks) {
			tp, got, size, err := LastChunk(shared)
			must(t, err)
			equal(t, "chunk of a shared object", []any{tp, got}, []any{testPartition, want})
			shared = shared[:len(shared)-size]
		}
		equal(t, "bytes left", len(shared), 0)
		data, e := EncodePage(extents)
		got, err := DecodePage(e, data)
		must(t, err)
		equal(t, "page", got, extents)
	})
}

func TestShortenedExtentHidesLaterBatches(t *testing.T) {
	first := batch(t, 10, 1, nil)
	data, e := Chunk{Base: 10, End: 12, Batches: slices.Concat(first, batch(t, 11, 1, nil))}.Encode(testPartition, 5)
	got, err := DecodeChunk(testPartition, Before([]Extent{e}, 11)[0], data)
	must(t, err)
	equal(t, "chunk", got, Chunk{Base: 10, End: 11, Batches: first})
}

// eachCorruption passes every truncation and every single-bit flip of data.
func eachCorruption(data []byte, try func(bad []byte)) {
	for i := range data {
		try(data[:i])
		for bit := range 8 {
			bad := bytes.Clone(data)
			bad[i] ^= 1 << bit
			try(bad)
		}
	}
}

func TestCorruptObjectsAreRefused(t *testing.T) {
	data, e := sampleChunk(t).Encode(testPartition, 5)
	eachCorruption(data, func(bad []byte) {
		_, err := DecodeChunk(testPartition, e, bad)
		corrupt(t, "chunk", err)
	})
	data, e = EncodePage(sampleExtents())
	eachCorruption(data, func(bad []byte) {
		_, err := DecodePage(e, bad)
		corrupt(t, "page", err)
	})
	// An entry has only gzip's checksum, of the content. A flip that leaves the content intact, as in the header's
	// modification time, is accepted.
	data = sampleEntry().Encode()
	eachCorruption(data, func(bad []byte) {
		if _, err := DecodeEntry(9, bad); err == nil && len(bad) == len(data) {
			equal(t, "accepted entry", unzip(t, bad), goldenEntry)
		} else {
			corrupt(t, "entry", err)
		}
	})
}

func TestMisplacedObjectsAreRefused(t *testing.T) {
	chunk, ofChunk := sampleChunk(t).Encode(testPartition, 5)
	page, ofPage := EncodePage(sampleExtents())
	for _, shift := range [][2]int64{{-1, 0}, {1, 0}, {0, 1}} {
		c, p := ofChunk, ofPage
		c.Base, c.End, p.Base, p.End = c.Base+shift[0], c.End+shift[1], p.Base+shift[0], p.End+shift[1]
		_, err := DecodeChunk(testPartition, c, chunk)
		corrupt(t, "chunk with other offsets", err)
		_, err = DecodePage(p, page)
		corrupt(t, "page with other offsets", err)
	}
	_, err := DecodeChunk(protocol.TopicPartition{Topic: testPartition.Topic}, ofChunk, chunk)
	corrupt(t, "chunk of another partition", err)
	ofPage.Level++
	_, err = DecodePage(ofPage, page)
	corrupt(t, "page of another level", err)
	_, err = DecodeEntry(8, sampleEntry().Encode())
	corrupt(t, "entry of another sequence", err)
}

func TestLaterFormatIsRefused(t *testing.T) {
	later := func(text string) []byte { return zip(t, strings.Replace(text, `"format":1`, `"format":2`, 1)) }
	page := later(goldenPage)
	_, ofPage := DecodePage(sealed(Summarize(sampleExtents()), page), page)
	_, ofEntry := DecodeEntry(9, later(goldenEntry))
	_, ofOtherTypes := DecodeEntry(9, later(`{"heads":7,"format":1}`))
	data, e := sampleChunk(t).Encode(testPartition, 5)
	data[len(data)-1] = 2
	_, ofChunk := DecodeChunk(testPartition, sealed(e, data), data)
	for _, err := range []error{ofPage, ofEntry, ofOtherTypes, ofChunk} {
		// A claim skips corrupt entries, which it must not do to these.
		if err == nil || errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "later release") {
			t.Errorf("got %v", err)
		}
	}
}

func FuzzChunk(f *testing.F) {
	data, _ := sampleChunk(f).Encode(testPartition, 5)
	f.Add(data)
	f.Add(slices.Concat(data, data))
	fuzztest.Run(f, func(t *testing.T, data []byte) {
		tp, c, size, err := LastChunk(data)
		if errors.Is(err, ErrLaterFormat) && data[len(data)-1] > FormatVersion {
			return
		}
		if err != nil {
			corrupt(t, "error", err)
			return
		}
		again, e := c.Encode(tp, 5)
		equal(t, "encoded again", again, data[len(data)-size:])
		_, err = DecodeChunk(tp, e, again)
		must(t, err)
	})
}

// documents allows for gzip's tables, and for its compression ratio of up to 1032.
var documents = fuzztest.Budget{Fixed: 8 << 20, PerByte: 16 << 10}

func FuzzPage(f *testing.F) {
	f.Add([]byte(goldenPage), true)
	f.Add(zip(f, goldenPage), false)
	documents.Run(f, func(t *testing.T, data []byte, compress bool) {
		if compress {
			data = zip(t, string(data))
		}
		if extents, err := DecodePage(sealed(Summarize(sampleExtents()), data), data); err == nil {
			again, e := EncodePage(extents)
			got, err := DecodePage(e, again)
			must(t, err)
			equal(t, "encoded again", got, extents)
		}
	})
}

func FuzzEntry(f *testing.F) {
	w := confirmed(f)
	w.upload(0, 10)
	base := w.catalog
	w.upload(10, 20)
	f.Add([]byte(unzip(f, w.entries[len(w.entries)-1].Encode())), true)
	f.Add(w.next(nil, true).Entry.Encode(), false)
	f.Add([]byte(strings.Replace(goldenEntry, `"sequence":9`, `"sequence":3`, 1)), true)
	documents.Run(f, func(t *testing.T, data []byte, compress bool) {
		if compress {
			data = zip(t, string(data))
		}
		for sequence, before := range map[int64]*Catalog{base.Sequence + 1: base, base.Sequence + 2: nil} {
			e, err := DecodeEntry(sequence, data)
			if err != nil {
				continue
			}
			if c, err := Apply(before, e); err == nil {
				for _, h := range c.Heads() {
					must(t, h.Check())
				}
			}
		}
	})
}
