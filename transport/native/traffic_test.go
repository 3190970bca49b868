package native_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/internal/activity"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// positions returns what `troupe why` learns of the topic t: the commit under "g", and the fetch position under "".
func (a *application) positions() map[string]int64 {
	find := func(q activity.Query) []activity.Seen {
		req := kmsg.NewPtrDescribeClusterRequest()
		tagged.ActivityRequest.Set(&req.UnknownTags, q)
		resp, err := req.RequestWith(a.ctx, a.kafka)
		if err != nil {
			a.Fatal(err)
		}
		result, _ := tagged.ActivityResponse.Get(&resp.UnknownTags)
		return result.Connections
	}
	q, out := activity.Query{Group: "g", Topics: []string{"t"}}, map[string]int64{}
	for _, c := range find(activity.Query{Name: "applications"}) {
		q.Clients = append(q.Clients, c.Client)
	}
	for _, c := range find(q) {
		for _, p := range c.Positions {
			out[p.Group] = p.Offset
		}
	}
	return out
}

func TestWhyShowsPositionsAndRejectedBatchesOfNativeClients(t *testing.T) {
	t.Parallel()
	a := newApplication(t)
	system, routes := a.client.System(), a.client.Routes()
	producer := spawn(t, system, client.Produce(client.Production{Routes: routes}))
	produce(a.ctx, t, system, producer, 0, 7)
	members := []actors.PID{spawn(t, system, actors.Spec{New: func() actors.Actor { return newReader() }})}
	consumption := client.Consumption{Routes: routes, Group: "g", Topics: []string{"t"}, Members: members}
	spawn(t, system, client.Consume(consumption))
	testkit.Eventually(t, func() error {
		got := a.positions()
		return testkit.Expect(got["g"] == 7 && got[""] == 7, "positions %v", got)
	})
	large := []protocol.Record{{Value: make([]byte, 2<<20)}}
	a.ask(system, producer, &protocol.ProduceRecords{Topic: "t", Records: large})
	if why := a.why(); !strings.Contains(why, "Produce MESSAGE_TOO_LARGE") {
		t.Errorf("why: %s", why)
	}
	_ = a.client.Kill(a.ctx)
	testkit.Until(t, "the end of the connections", func() bool { return len(a.positions()) == 0 })
}
