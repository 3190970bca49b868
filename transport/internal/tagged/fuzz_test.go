package tagged

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// reread decodes a value of the field, validates it if it is a query, and checks that it can be sent on.
func (f Field[T]) reread(t *testing.T, b []byte) {
	var tags kmsg.Tags
	tags.Set(uint32(f), b)
	value, err := f.Get(&tags)
	if err != nil || value == nil {
		return
	}
	if query, ok := any(value).(interface{ Check() error }); ok {
		_ = query.Check()
	}
	f.Set(&tags, *value)
	_, err = f.Get(&tags)
	if err != nil {
		t.Errorf("%+v is not read again: %v", *value, err)
	}
}

func FuzzFields(f *testing.F) {
	fields := []func(*testing.T, []byte){
		ActorsRequest.reread, HistoryRequest.reread, OperationsRequest.reread, TieringRequest.reread,
		SetAsideRequest.reread, RestoreRequest.reread, LoadResponse.reread, BackupResponse.reread,
		TablesResponse.reread, ActivityRequest.reread, GroupHistoryRequest.reread, TablesRequest.reread,
		ActivityResponse.reread, ActorsResponse.reread, ConditionsResponse.reread, HistoryResponse.reread,
		GroupHistoryResponse.reread, OperationsResponse.reread, RefusalsResponse.reread, RestoreResponse.reread,
		SetAsideResponse.reread, TieringResponse.reread,
	}
	for i, value := range []any{
		ActorQuery{Limit: 1}, HistoryQuery{Ages: []time.Duration{0, 1}}, OperationsQuery{Names: []string{"a", "b"}},
		TieringQuery{Among: []string{"t"}}, SetAsideQuery{}, struct{}{}, Load{}, BackupResult{},
		TablesResult{Tables: []Table{{}}},
	} {
		seed, err := json.Marshal(value)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(i), seed)
	}
	fuzztest.Run(f, func(t *testing.T, field uint8, b []byte) { fields[int(field)%len(fields)](t, b) })
}

func FuzzRawTags(f *testing.F) {
	f.Add([]byte("\x020123456789abcdef\x02t\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x09\x00"))
	f.Add([]byte("\x00\x05v1.2.3"))
	f.Add([]byte(`[{}]`))
	fuzztest.Run(f, func(t *testing.T, b []byte) {
		var tags kmsg.Tags
		for _, tag := range []uint32{StraysTag, ReleaseTag, IncidentsTag, PinTag} {
			tags.Set(tag, b)
		}
		strays, err := Strays(&kmsg.DescribeLogDirsResponseDir{UnknownTags: tags})
		if err == nil && len(strays)*strayBytesMin > len(b) {
			t.Errorf("%d bytes have %d stray partitions", len(b), len(strays))
		}
		Release(&kmsg.DescribeClusterResponseBroker{UnknownTags: tags})
		_, _ = ToldIncidents(&kmsg.DescribeClusterResponse{UnknownTags: tags})
		PinTagOf(&tags)
	})
}
