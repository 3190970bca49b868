package worker

import (
	"testing"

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
