package worker

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// hideTopic has the broker deny for a while that a topic exists, counted from the request that it first denies. It
// answers so many requests truthfully before, as if from another broker.
func (h *hall) hideTopic(topic string, truthful int, lag time.Duration) (denied *int) {
	denied = new(0)
	var until time.Time
	h.cluster.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		h.cluster.KeepControl()
		request := r.(*kmsg.MetadataRequest)
		if !slices.ContainsFunc(request.Topics, func(t kmsg.MetadataRequestTopic) bool {
			return t.Topic != nil && *t.Topic == topic
		}) {
			return nil, nil, false
		}
		if truthful > 0 {
			truthful--
			return nil, nil, false
		}
		if *denied == 0 {
			until = time.Now().Add(lag)
		}
		if time.Now().After(until) {
			return nil, nil, false
		}
		*denied++
		response := request.ResponseKind().(*kmsg.MetadataResponse)
		response.Brokers = []kmsg.MetadataResponseBroker{h.broker()}
		for _, t := range request.Topics {
			response.Topics = append(response.Topics,
				kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code})
		}
		return response, nil, true
	})
	return denied
}

func (h *hall) broker() kmsg.MetadataResponseBroker {
	host, portText, _ := net.SplitHostPort(h.brokers[0])
	port, err := strconv.ParseInt(portText, 10, 32)
	if err != nil {
		h.t.Error(err)
	}
	return kmsg.MetadataResponseBroker{Host: host, Port: int32(port)}
}

func TestAWorkerStartsBeforeBrokersKnowItsNewTopics(t *testing.T) {
	for _, kind := range []string{"config", "offset", "status"} {
		for _, creator := range []string{"itself", "another"} {
			for truthful := range 2 {
				if kind == "offset" && truthful > 0 {
					continue // no second request for it precedes the first source task
				}
				t.Run(fmt.Sprint(kind, "/", creator, "/", truthful), func(t *testing.T) {
					inVirtualTime(t, func(t *testing.T, h *hall) {
						settings := []string{kind + ".storage.topic", "new"}
						if creator == "another" {
							h.start(settings...).stop(t)
						}
						denied := h.hideTopic("new", truthful, 10*time.Second)
						h.start(settings...).stop(t)
						if *denied == 0 {
							t.Error("the worker did not look the topic up")
						}
					})
				})
			}
		}
	}
}
