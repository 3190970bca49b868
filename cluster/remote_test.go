package cluster

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// tieredStage is a single node with the tiered topic "t".
func tieredStage(t *testing.T, dir string) *stage {
	s := onStage(t, dir, func(c *Config) {
		c.Static = []protocol.ConfigEntry{
			{Key: config.RemoteNewTopics, Value: "true"}, {Key: config.RemoteURL, Value: "file:///store"},
		}
	}).started()
	s.tell(create("t"))
	s.work()
	s.hosted()
	return s
}

func TestPartitionsLearnTheirRemoteConfig(t *testing.T) {
	s := tieredStage(t, t.TempDir())
	expect := func(want protocol.RemoteConfig, commands ...actors.Command) {
		t.Helper()
		for _, m := range commands {
			s.tell(m)
		}
		s.work()
		if got := s.hosted().Host[0].Config.Remote; got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	topic := func(key, value string) actors.Command { return set(protocol.ResourceTopic, "t", key, value) }
	on, off := topic(config.RemoteEnable, "true"), func() actors.Command { return topic(config.RemoteEnable, "false") }
	want := protocol.RemoteConfig{Enabled: true, LocalTime: time.Second, LocalBytes: 9}
	expect(want, topic("local.retention.ms", "1000"), topic("local.retention.bytes", "9"),
		topic("remote.log.delete.on.disable", "true"))
	want.Generation = 1
	expect(want, off(), on) // in one entry, so that only the generation changes
	want.LocalTime, want.LocalBytes = -1, -1
	expect(want, set(protocol.ResourceBroker, "", config.RollbackDetected, "by a test"))
	expect(protocol.RemoteConfig{Generation: 2}, off())
}

func TestNotedStoreIsInForceWithoutTheHost(t *testing.T) {
	s := tieredStage(t, t.TempDir())
	store := protocol.RemoteStore{ID: "a", Sequence: 1}
	for range 2 {
		before := s.cfg.Images.Load().Term().Changes
		id := s.tell(&protocol.NoteRemoteStore{Store: store})
		s.work()
		img, f := s.cfg.Images.Load(), answerOf[*protocol.RemoteStoreNoted](s, id).Fault
		if f.Failed() || img.RemoteStore() != store || img.Term().Changes != before+1 || len(s.asked) > 0 {
			t.Errorf("%+v: %+v, %+v, %d requests to the host", f, img.RemoteStore(), img.Term(), len(s.asked))
		}
	}
}

func TestSingleNodeSkipsTieredEpochsAfterACleanShutdown(t *testing.T) {
	dir := t.TempDir()
	first := tieredStage(t, dir)
	first.Deliver(actors.Stopping{})
	s := onStage(t, dir, func(c *Config) {
		c.Incarnation, c.Clean, c.ShutDownBy = [16]byte{9, 9}, true, first.cfg.Incarnation
	})
	s.c.ctx.Rand() // the harness would otherwise repeat the ID of the first term
	topic, _ := s.started().cfg.Images.Load().Topic("t")
	if p, _ := topic.Partition(0); p.RestartEpoch() == 0 || p.LeaderEpoch < 2 || p.LeaderEpoch > 1025 {
		t.Errorf("leader epoch %d, skipped to %d", p.LeaderEpoch, p.RestartEpoch())
	}
}

func TestCourierForwardsNoteRemoteStore(t *testing.T) {
	images := NewImages()
	images.store(image.Empty().WithController(1), images.Broker(), image.Delta{})
	h := actortest.New(t, NewCourier(1, images, alone{}, func() actors.PID { return hostPID }).New())
	h.Start()
	note := &protocol.NoteRemoteStore{}
	note.SetHead(askerPID, 77)
	h.Deliver(note)
	_, response := note.FailedWith(protocol.Fault{})
	effects := h.Deliver(response)
	if len(effects) != 1 {
		t.Fatalf("effects: %v", effects)
	}
	if sent := effects[0].(actortest.Sent); sent.Msg.(*protocol.RemoteStoreNoted).ID != 77 {
		t.Errorf("%+v", sent)
	}
}
