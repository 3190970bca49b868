package admin

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin/recordjson"
)

func TestExportedRecordsHaveTheFormOfConsume(t *testing.T) {
	t.Parallel()
	for _, b := range [][]byte{nil, {}, []byte("text"), {0xff}} {
		got, errGot := json.Marshal(SetAsideCopy{Topic: "t"}.asJSON(record.Record{
			Timestamp: 7, Key: b, Value: b, Headers: []record.Header{{Key: string(b), Value: b}},
		}))
		want, errWant := json.Marshal(recordjson.Of(&kgo.Record{
			Topic: "t", Timestamp: time.UnixMilli(7), Key: b, Value: b,
			Headers: []kgo.RecordHeader{{Key: string(b), Value: b}},
		}))
		if err := errors.Join(errGot, errWant); err != nil || string(got) != string(want) {
			t.Errorf("got %s, want %s, error %v", got, want, err)
		}
	}
}
