package group_test

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// A group on a quiet topic commits nothing for longer than the retention, and is then empty during a deployment.
func TestOffsetsAreRetainedFromWhenTheLastMemberLeft(t *testing.T) {
	heartbeats := map[string]func(w *world, epoch int32) (int32, protocol.Code){
		"consumer": func(w *world, epoch int32) (int32, protocol.Code) {
			response := w.beat("g", "m", epoch)
			return response.MemberEpoch, response.Code
		},
		"streams": func(w *world, epoch int32) (int32, protocol.Code) {
			m := &protocol.HeartbeatStreams{
				Member: protocol.Member{GroupID: "g", MemberID: "m"}, MemberEpoch: epoch, RebalanceTimeout: time.Minute,
			}
			if epoch == 0 {
				reading := protocol.Subtopology{ID: "0", Sources: []string{"t"}}
				m.Topology = &protocol.Topology{Subtopologies: []protocol.Subtopology{reading}}
			}
			response := ask[*protocol.StreamsHeartbeat](w, w.coordinator("g"), m)
			return response.MemberEpoch, response.Code
		},
	}
	for name, heartbeat := range heartbeats {
		for _, ending := range []string{"leaves", "times out", "leaves and the broker restarts"} {
			t.Run(name+" "+ending, func(t *testing.T) {
				w := newWorld(t,
					set("offsets.retention.minutes", "10"), set("offsets.retention.check.interval.ms", "10000"))
				w.topic("t", 1)
				w.commit("g", at("t", 0, 7))
				beat := func(epoch int32) int32 {
					next, code := heartbeat(w, epoch)
					if code != protocol.None {
						t.Fatalf("a heartbeat in epoch %d: %s", epoch, code.Name())
					}
					return next
				}
				epoch := beat(0)
				for range 24 {
					w.sim.RunFor(30 * time.Second)
					epoch = beat(epoch)
				}
				if ending != "times out" {
					beat(-1)
				}

				w.sim.RunFor(5 * time.Minute)
				if ending == "leaves and the broker restarts" {
					w.kill()
				}
				w.sim.RunFor(4 * time.Minute)
				w.expect("g", "t", 0, 7)
				w.sim.RunFor(3 * time.Minute)
				w.expect("g", "t", 0, -1)
			})
		}
	}
}
