package streams

import (
	"strings"
	"testing"
	"time"
)

func TestRecordsWithoutAKeyComeThroughTheRepartitionOfALeftJoin(t *testing.T) {
	type stream = *Stream[string, string]
	for want, join := range map[string]func(s, other stream) stream{
		"=table-": func(s, other stream) stream { return LeftJoinTable(s, ToTable(other, "rows"), "j", orNobody) },
		"=left-":  func(s, other stream) stream { return LeftJoin(s, other, Within(time.Second), "j", orNobody) },
		"=-outer": func(s, other stream) stream { return OuterJoin(other, s, Within(time.Second), "j", show) },
	} {
		b := NewBuilder("app")
		moved := Process(From(b, lefts), "pass", func(_ *Context, emit func(Record[string, string])) func(Record[string, string]) error {
			return func(r Record[string, string]) error { emit(r); return nil }
		})
		To(join(moved, From(b, rights)), results)
		d := NewDriver(b)
		PipeRecord(d, lefts, Record[string, string]{NoKey: true, Value: strings.Trim(want, "=-")})
		expect(t, texts(d, results), want)
	}
}

func TestNullKeysPassEveryRepartitionTopicBeforeALeftJoin(t *testing.T) {
	b := NewBuilder("app")
	twice := Repartition(Repartition(From(b, lefts), "first"), "second")
	To(LeftJoinTable(twice, TableFrom(b, rights, "rows"), "j", orNobody), results)
	To(Repartition(twice, "no-join-follows"), results)
	d := NewDriver(b)
	PipeRecord(d, lefts, Record[string, string]{NoKey: true, Value: "v"})
	expect(t, texts(d, results), "=v-")
}
