package validate

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

const order = `{"type":"record","name":"shop.Order","fields":[{"name":"item","type":"string"}]}`

// lagging is a store whose snapshot advances only by a sync, to the log as it was when the sync began.
type lagging struct {
	log, snapshot atomic.Value
	syncs         atomic.Int64
	latency       time.Duration
	err           error
}

func newLagging() *lagging {
	l := &lagging{}
	l.log.Store(state.New())
	return l
}

func (l *lagging) Snapshot() store.Machine {
	m, _ := l.snapshot.Load().(store.Machine)
	return m
}

func (l *lagging) SyncAsync(done func(store.Machine, error)) {
	l.syncs.Add(1)
	m := l.log.Load()
	time.Sleep(l.latency)
	if l.err == nil {
		l.snapshot.Store(m)
	}
	done(l.Snapshot(), l.err)
}

// put registers a schema, or hard-deletes it if text is empty.
func (l *lagging) put(subject string, id int, format, text string) {
	r := store.Record{Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, id)}
	if text != "" {
		r.Value = fmt.Appendf(nil, `{"subject":%q,"version":%d,"id":%[2]d,"schemaType":%q,"schema":%q}`,
			subject, id, format, text)
	}
	l.log.Store(l.log.Load().(store.Machine).Apply([]store.Record{r}))
}

func framed(id int32, payload string) []byte { return append(frame.Append(nil, id), payload...) }

// admit admits a batch of a null record and the given one to the topic "t", and returns the outcome as text.
func admit(a *partition.Admission, rules protocol.SchemaValidation, key, value []byte, h ...record.Header) string {
	return admitAfter(nil, a, rules, key, value, h...)
}

// admitAfter is admit with a value in the first record.
func admitAfter(first []byte, a *partition.Admission, rules protocol.SchemaValidation, key, value []byte,
	h ...record.Header,
) string {
	b := record.NewBuilder(record.Options{})
	b.Append(1, nil, first, nil)
	b.Append(1, key, value, h)
	batch, _ := b.Build()
	config := protocol.LogConfig{LogAppendTime: true, CompressionType: "producer", Schemas: rules}
	_, faults, fault := a.Admit("t", &config, batch, time.Now(), record.Unpacking{})
	return fmt.Sprint(fault.Code.Name(), " ", faults, " ", fault.Reason)
}

func request(v *validator) *partition.Admission {
	return &partition.Admission{Validator: v, MayBlock: true}
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

const accepted, retry = "NONE []", "NOT_ENOUGH_REPLICAS []"

var strict = protocol.SchemaValidation{Value: protocol.SchemaRule{ID: true, Payload: true}}

func TestAliasHasTheSchemasOfItsTarget(t *testing.T) {
	l := newLagging()
	l.put("t-value", 1, "AVRO", order)
	l.put("shared", 2, "AVRO", order)
	l.put("other", 3, "AVRO", order)
	l.put(":.c:shared", 1, "AVRO", `"null"`)
	v := newValidator(l)
	for _, c := range []struct {
		alias string
		value []byte
		want  string
	}{
		{"shared", framed(2, "\x00"), accepted}, {"shared", framed(1, "\x00"), accepted},
		{"shared", framed(3, "\x00"), "not registered"}, {"shared", framed(2, ""), "does not conform"},
		{":.c:shared", framed(1, ""), accepted}, {":.c:shared", framed(1, "\x00"), "does not conform"},
		{"", framed(2, "\x00"), "not registered"},
	} {
		next := l.log.Load().(store.Machine).Apply([]store.Record{{
			Key: []byte(`{"keytype":"CONFIG","subject":"t-value"}`), Value: fmt.Appendf(nil, `{"alias":%q}`, c.alias),
		}})
		l.log.Store(next)
		l.snapshot.Store(next)
		expect(t, admit(request(v), strict, nil, c.value), c.want)
	}
}

func TestRules(t *testing.T) {
	l := newLagging()
	l.put("t-value", 1, "AVRO", order)
	l.put("shop.Order", 1, "AVRO", order)
	l.put("t-key", 2, "AVRO", `"long"`)
	l.put("t-B", 3, "PROTOBUF", `syntax = "proto3"; message A {} message B { string note = 1; }`)
	l.put("t-value", 4, "JSON", `{"properties":{"age":{"type":"integer"}}}`)
	l.put("t-value", 5, "AVRO", `{`)
	v, id, payload := newValidator(l), protocol.SchemaRule{ID: true}, strict.Value
	byRecord := protocol.SchemaRule{ID: true, Strategy: protocol.RecordNameStrategy}
	byBoth := protocol.SchemaRule{ID: true, Payload: true, Strategy: protocol.TopicRecordNameStrategy}
	for _, c := range []struct {
		rule  protocol.SchemaRule
		value []byte
		want  string
	}{
		{id, framed(1, "anything"), accepted},
		{id, []byte{}, "INVALID_RECORD [{1 value: no schema id"},
		{id, []byte("plain"), "index 1 of the batch is invalid: value: no schema id"},
		{id, framed(2, ""), `{1 value: schema 2 is not registered under subject "t-value"`},
		{id, framed(5, ""), accepted},
		{payload, framed(5, ""), "cannot parse schema 5"},
		{payload, framed(1, "\x06tea"), accepted},
		{payload, framed(1, "\x06t"), "item"},
		{payload, framed(4, `{"age":1}`), accepted},
		{payload, framed(4, `{"age":"x"}`), "age"},
		{byRecord, framed(1, ""), accepted},
		{byRecord, framed(9, ""), "{1 value: schema 9 is not registered"},
		{byBoth, framed(1, "\x06tea"), `subject "t-shop.Order"`},
		{byBoth, framed(3, "\x02\x02\x0a\x01x"), accepted},
		{byBoth, framed(3, "\x02\x02\x0a\x01\xff"), "note"},
		{byBoth, framed(3, "\x00"), `subject "t-A"`},
	} {
		expect(t, admit(request(v), protocol.SchemaValidation{Value: c.rule}, []byte("any"), c.value), c.want)
	}
	keys := protocol.SchemaValidation{Key: payload}
	expect(t, admit(request(v), keys, framed(2, "\x02"), []byte("any")), accepted)
	expect(t, admit(request(v), keys, framed(1, ""), nil), `{1 key: schema 1 is not registered under subject "t-key"`)

	entry, _ := l.Snapshot().(*state.State).Lookup("t-value", frame.ID{Number: 1})
	header := record.Header{Key: frame.ValueHeader, Value: append([]byte{1}, entry.GUID[:]...)}
	expect(t, admit(request(v), strict, nil, []byte("\x06tea"), header), accepted)
	expect(t, admit(request(v), strict, nil, []byte("\x06t"), header), "item")

	ids, good := protocol.SchemaValidation{Value: id}, framed(1, "\x06tea")
	header.Value = framed(9, "")
	expect(t, admitAfter(good, request(v), ids, nil, good), accepted)
	expect(t, admitAfter(good, request(v), ids, nil, framed(9, "")), "[{1 value: schema 9")
	expect(t, admitAfter(good, request(v), ids, nil, good, header), "[{1 value: schema 9")
	expect(t, admitAfter(good, request(v), strict, nil, good[:7]), "[{1 value: does not conform")

	expect(t, admit(&partition.Admission{}, strict, nil, framed(1, "\x06tea")), "INVALID_RECORD [] the topic requires")
}

func TestDeletedSchemaIsNotServedFromTheCache(t *testing.T) {
	l := newLagging()
	v := newValidator(l)
	for _, step := range [][2]string{{order, accepted}, {"", "not registered"}, {`"double"`, "does not conform"}} {
		l.put("t-value", 1, "AVRO", step[0])
		l.snapshot.Store(l.log.Load())
		expect(t, admit(request(v), strict, nil, framed(1, "\x06tea")), step[1])
	}
}

func TestFloodSharesSyncsButNeverAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLagging()
		l.latency = time.Millisecond
		v := newValidator(l)
		var flood sync.WaitGroup
		for id := range int32(100) {
			flood.Go(func() { expect(t, admit(request(v), strict, nil, framed(2+id, "")), "INVALID_RECORD") })
		}
		synctest.Wait()
		l.put("t-value", 1, "AVRO", order) // the running sync lacks it
		expect(t, admit(request(v), strict, nil, framed(1, "\x06tea")), accepted)
		flood.Wait()
		if l.syncs.Load() != 2 {
			t.Errorf("%d syncs, want 2", l.syncs.Load())
		}
	})
}

func TestUnavailableRegistryIsRetriableAndStallsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLagging()
		l.latency, l.err = time.Minute, store.ErrNoLeader
		v, began := newValidator(l), time.Now()
		for range 10 {
			expect(t, admit(request(v), strict, nil, framed(1, "")), retry)
		}
		if waited := time.Since(began); waited != syncWait {
			t.Errorf("waited %v", waited)
		}
		time.Sleep(2 * l.latency)
	})
}

func TestActorsGetTheirVerdictOnARetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLagging()
		v := newValidator(l)
		attempt := func(want string) {
			t.Helper()
			expect(t, admit(&partition.Admission{Validator: v}, strict, nil, framed(1, "\x06tea")), want)
			synctest.Wait()
		}
		attempt(retry)
		attempt("INVALID_RECORD")
		l.put("t-value", 1, "AVRO", order)
		l.err = store.ErrNoLeader
		attempt(retry)
		attempt(retry)
		l.err = nil
		attempt(retry)
		attempt(accepted)
	})
}

func TestCacheIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: cacheSchemasMax, 1 << 20: cacheBytesMax >> 20} {
		c, text := &newValidator(nil).cache, strings.Repeat(" ", size)
		for i := range 2 * want {
			if e := (state.Entry{GUID: [16]byte{byte(i), byte(i >> 8)}, Text: text}); c.get(e) != c.schemas[e.GUID] {
				t.Fatal("the newest schema was evicted")
			}
		}
		if len(c.schemas) != want || c.bytes != want*size {
			t.Errorf("%d schemas with %d bytes, want %d", len(c.schemas), c.bytes, want)
		}
	}
}
