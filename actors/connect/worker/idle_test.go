package worker

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
)

// expireOnce makes the next transactional write find its ID expired. The result says whether that has happened.
func expireOnce(h *hall) *bool {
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
	return &expired
}

func TestAChangeSucceedsAfterTheLeadersTransactionalIDHasExpired(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		w := h.start()
		defer w.stop(t)
		expired := expireOnce(h)
		create(t, "a", 1, w)
		if _, err := w.Status("a"); err != nil || !*expired {
			t.Errorf("expired: %v; status: %v", *expired, err)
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

func TestAChangeThatWaitsForASlowRebalanceIsRefusedAsAConflict(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		w := h.start()
		defer w.stop(t)
		expireOnce(h)
		h.cluster.ControlKey(int16(kmsg.JoinGroup), func(kmsg.Request) (kmsg.Response, error, bool) {
			h.cluster.DropControl()
			h.cluster.SleepControl(func() { time.Sleep(leaderWait + time.Second) })
			return nil, nil, false
		})
		_, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "steps", "v": "1"}, StateRunning)
		if r, ok := errors.AsType[*Refusal](err); !ok || r.Status != http.StatusConflict {
			t.Fatalf("got %v, want status 409", err)
		}
		create(t, "a", 1, w)
	})
}
