package group_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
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

// retentionWorld has an offset of topic t in group g. It is retained for 10 minutes, and checked every minute.
func retentionWorld(t *testing.T, settings ...protocol.ConfigEntry) *world {
	settings = append(settings,
		set("offsets.retention.minutes", "10"), set("offsets.retention.check.interval.ms", "60000"))
	w := newWorld(t, settings...)
	w.topic("t", 1)
	w.topic("u", 1)
	w.commit("g", at("t", 0, 7))
	return w
}

// subscriber is the only member of group g. subscribe replaces its subscription, and heartbeat keeps it alive.
type subscriber struct {
	subscribe func(topic string)
	heartbeat func()
}

var subscribers = map[string]func(w *world) subscriber{"classic": classicSubscriber, "consumer": consumerSubscriber}

func classicSubscriber(w *world) subscriber {
	member := &joiner{w: w, group: "g"}
	subscribe := func(topic string) {
		join := w.joining("g", member.id)
		metadata := join.Protocols[0].Metadata
		join.Protocols[0].Metadata = bytes.Replace(metadata, []byte("t"), []byte(topic), 1)
		member.joined = ask[*protocol.GroupJoined](w, w.coordinator("g"), join)
		member.id = member.joined.MemberID
		synced := ask[*protocol.GroupSynced](w, w.coordinator("g"), &protocol.SyncGroup{
			Member: protocol.Member{GroupID: "g", MemberID: member.id}, Generation: member.joined.Generation,
		})
		if synced.Failed() {
			w.t.Fatalf("subscribing to %s: %+v", topic, synced)
		}
	}
	return subscriber{subscribe, func() {
		if code := member.heartbeat(); code != protocol.None {
			w.t.Fatalf("a heartbeat: %s", code.Name())
		}
	}}
}

func consumerSubscriber(w *world) subscriber {
	var epoch int32
	heartbeat := func(topics ...string) {
		response := ask[*protocol.ConsumerHeartbeat](w, w.coordinator("g"), &protocol.HeartbeatConsumer{
			Member: protocol.Member{GroupID: "g", MemberID: "m"}, MemberEpoch: epoch, RebalanceTimeout: time.Minute,
			Topics: topics, TopicsSet: len(topics) > 0, OwnedSet: true,
		})
		if response.Code != protocol.None {
			w.t.Fatalf("a heartbeat in epoch %d: %s", epoch, response.Code.Name())
		}
		epoch = response.MemberEpoch
	}
	return subscriber{func(topic string) { heartbeat(topic) }, func() { heartbeat() }}
}

func (s subscriber) stay(w *world, span time.Duration) {
	const interval = 5 * time.Second
	for range span / interval {
		w.sim.RunFor(interval)
		s.heartbeat()
	}
}

func TestOffsetsAreRetainedFromWhenTheSubscriptionEnded(t *testing.T) {
	// Each history lasts five minutes, from the end of the last subscription to t.
	histories := map[string]func(w *world, s subscriber){
		"a stable group": func(w *world, s subscriber) { s.stay(w, 5*time.Minute) },
		"a restart": func(w *world, s subscriber) {
			s.stay(w, 5*time.Minute)
			w.kill()
		},
		"later rebalances": func(w *world, s subscriber) {
			s.stay(w, 5*time.Minute)
			s.subscribe("v")
			s.subscribe("u")
		},
		"a subscription between two checks": func(w *world, s subscriber) {
			s.stay(w, 8*time.Minute+20*time.Second)
			s.subscribe("t")
			s.subscribe("u")
			s.stay(w, 5*time.Minute)
		},
	}
	for name, newSubscriber := range subscribers {
		for history, run := range histories {
			t.Run(name+" with "+history, func(t *testing.T) {
				w := retentionWorld(t)
				s := newSubscriber(w)
				s.subscribe("t")
				s.stay(w, 12*time.Minute)
				s.subscribe("u")
				run(w, s)
				s.stay(w, 4*time.Minute)
				w.expect("g", "t", 0, 7)
				s.stay(w, 3*time.Minute)
				w.expect("g", "t", 0, -1)
			})
		}
	}
}

// An operator resets the offsets of a group that has been empty for almost the retention.
func TestACommitToAnEmptyGroupIsRetainedInFull(t *testing.T) {
	for name, newSubscriber := range subscribers {
		t.Run(name, func(t *testing.T) {
			w := retentionWorld(t)
			newSubscriber(w).subscribe("t") // its session then expires
			w.sim.RunFor(9 * time.Minute)
			w.commit("g", at("t", 0, 3))
			w.sim.RunFor(9 * time.Minute)
			w.expect("g", "t", 0, 3)
			w.sim.RunFor(3 * time.Minute)
			w.expect("g", "t", 0, -1)
		})
	}
}

// A classic consumer starts to join an empty consumer group, which then has no protocol, and never completes the join.
func TestOffsetsAreRetainedWhileAGroupChangesItsProtocol(t *testing.T) {
	w := retentionWorld(t)
	s := consumerSubscriber(w)
	s.subscribe("t")
	s.stay(w, 12*time.Minute)
	w.beat("g", "m", -1)
	join := w.joining("g", "")
	join.RequireKnownMember = true
	if joined := ask[*protocol.GroupJoined](w, w.coordinator("g"), join); joined.Code != protocol.MemberIDRequired {
		t.Fatalf("joining: %+v", joined)
	}
	w.sim.RunFor(9 * time.Minute)
	w.expect("g", "t", 0, 7)
	w.sim.RunFor(3 * time.Minute)
	w.expect("g", "t", 0, -1)
}

// Compaction removes the records of the last member, so the time at which it left must be in one that stays.
func TestOffsetsAreRetainedAfterCompactionAndARestart(t *testing.T) {
	w := retentionWorld(t, set("offsets.topic.num.partitions", "1"), set("log.roll.ms", "10000"),
		set("log.cleaner.backoff.ms", "1000"), set("log.cleaner.delete.retention.ms", "1000"),
		set("log.cleaner.min.cleanable.ratio", "0.01"))
	s := consumerSubscriber(w)
	s.subscribe("t")
	s.stay(w, 12*time.Minute)
	w.beat("g", "m", -1)
	if w.tombstones("g") == 0 {
		t.Fatal("the member has left no tombstones")
	}
	for offset := range int64(15) { // another group's commits roll the segments
		w.sim.RunFor(20 * time.Second)
		w.commit("other", at("t", 0, offset))
	}
	if left := w.tombstones("g"); left > 0 {
		t.Fatalf("compaction has left %d tombstones", left)
	}
	w.kill()
	w.sim.RunFor(4 * time.Minute)
	w.expect("g", "t", 0, 7)
	w.sim.RunFor(3 * time.Minute)
	w.expect("g", "t", 0, -1)
}

// tombstones counts those in the partition of the offsets topic that has a group.
func (w *world) tombstones(id string) (count int) {
	w.t.Helper()
	view := w.log(protocol.OffsetsTopic, id).View()
	err := view.Log.EachBatch(view.LogStartOffset, view.LogEndOffset, make([]byte, 1<<16), func(b record.Batch) error {
		return b.Each(nil, func(r record.Record) error {
			if r.Value == nil {
				count++
			}
			return nil
		})
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return count
}
