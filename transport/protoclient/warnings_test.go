package protoclient

import (
	"testing"
	"time"
)

func TestASubscriptionWarnsOfWhatItWouldSilentlyMiss(t *testing.T) {
	subscribe := func(f *fixture, config Subscription) { shapes["per key"](f, onBatch(ack), config) }
	for warning, cause := range map[string]func(*fixture){
		"waits for a topic that does not exist": func(f *fixture) { subscribe(f, consuming("missing")) },
		"no topic matches the Pattern":          func(f *fixture) { subscribe(f, Subscription{Pattern: "missing.*"}) },
		"set share.key.order.enable":            func(f *fixture) { subscribe(f, f.queue()) },
		"the dead-letter topic does not exist": func(f *fixture) {
			subscribe(f, Subscription{Topics: []string{"in"}, Retry: Retry{DeadLetterTopic: "missing"}})
		},
		"beyond the end of the partition": func(f *fixture) {
			subscribe(f, Subscription{Topics: []string{"in"}, Start: Position{Offset: 100}})
		},
		"skips the first records of a new topic": func(f *fixture) {
			subscribe(f, Subscription{Topics: []string{"new"}, Group: "q", Queue: true})
			settle()
			f.cluster.CreateTopic("new", 1)
		},
		"closing before all handlers are done": func(f *fixture) {
			f.subscribe(consuming("in"), hold)
			settle()
			f.reconnect()
		},
	} {
		simulate(t, func(f *fixture) {
			f.put("in", 0, "a")
			cause(f)
			time.Sleep(time.Minute)
			if f.logged(warning) == 0 {
				f.Errorf("the log does not say %q: %s", warning, &f.log)
			}
		})
	}
}
