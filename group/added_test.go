package group_test

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func (w *world) grow(topic string, count int32) {
	w.t.Helper()
	topics := []protocol.GrowTopic{{Name: topic, Count: count}}
	request := &protocol.CreatePartitions{Topics: topics, Timeout: time.Minute}
	if row := ask[*protocol.PartitionsCreated](w, w.controller(), request).Topics[0]; row.Failed() {
		w.t.Fatal(row.Fault)
	}
}

func TestAGroupReadsAddedPartitionsFromTheirStart(t *testing.T) {
	for name, after := range map[string]func(*world){
		"at once": func(*world) {}, "kill": (*world).kill, "power loss": (*world).powerLoss,
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.topic("orders", 2)
			w.commit("reader", at("orders", 0, 5))
			w.commit("other", at("t", 0, 5))
			w.grow("orders", 4)
			after(w)
			w.expect("reader", "orders", 2, 0)
			w.expect("reader", "orders", 3, 0)
			w.expect("reader", "orders", 1, -1) // it was there before, so auto.offset.reset decides
			w.expect("other", "orders", 2, -1)

			w.sim.RunFor(time.Second)
			w.commit("reader", at("orders", 2, 7))
			w.commit("later", at("orders", 0, 1))
			w.kill()
			w.expect("reader", "orders", 2, 7)
			w.expect("reader", "orders", 3, 0)
			w.expect("later", "orders", 3, -1)
		})
	}
}
