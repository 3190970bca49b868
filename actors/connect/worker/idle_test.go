package worker

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAChangeSucceedsAfterTheLeadersTransactionalIDHasExpired(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		w := h.start()
		defer w.stop(t)
		expired := false
		h.cluster.ControlKey(int16(kmsg.Produce), func(request kmsg.Request) (kmsg.Response, error, bool) {
			produce := request.(*kmsg.ProduceRequest)
			if produce.TransactionID == nil {
				return nil, nil, false
			}
			expired = true
			response := produce.ResponseKind().(*kmsg.ProduceResponse)
			response.Topics = []kmsg.ProduceResponseTopic{{
				Topic: produce.Topics[0].Topic, TopicID: produce.Topics[0].TopicID,
				Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.InvalidProducerIDMapping.Code}},
			}}
			return response, nil, true
		})
		create(t, "a", 1, w)
		if _, err := w.Status("a"); err != nil || !expired {
			t.Errorf("expired: %v; status: %v", expired, err)
		}
	})
}

func TestACompactedEndOfTheConfigTopicDelaysNoRebalance(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		w := h.start()
		defer w.stop(t)
		h.cluster.ControlKey(int16(kmsg.ListOffsets), func(request kmsg.Request) (kmsg.Response, error, bool) {
			h.cluster.KeepControl()
			list := request.(*kmsg.ListOffsetsRequest)
			if list.Topics[0].Topic != w.notes.configs || list.Topics[0].Partitions[0].Timestamp != -1 {
				return nil, nil, false
			}
			response := list.ResponseKind().(*kmsg.ListOffsetsResponse)
			response.Topics = []kmsg.ListOffsetsResponseTopic{{
				Topic: w.notes.configs, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 5}},
			}}
			return response, nil, true
		})
		began := time.Now()
		for range 10 {
			if err := w.notes.catchUp(t.Context(), w.notes.configs); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took >= quiet {
			t.Errorf("ten reads to the end took %v", took)
		}
	})
}
