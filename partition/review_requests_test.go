package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/storage"
)

func TestRetiringLogIsListedByNameAlthoughTheMetadataLostIt(t *testing.T) {
	for name, moved := range map[string]bool{"before its move": false, "after its move": true} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t, diskConfig())
			m, _ := s.message(1, producing{})
			s.flushAll(s.turn(m))
			tp := s.actor.handle.Partition
			dir := storage.DirName(tp)
			stored := storage.PartitionMetadata{Topic: tp.Topic, TopicName: "orders"}
			err := storage.WritePartitionMetadata(s.actor.fs, dir, stored)
			if err == nil && moved {
				err = storage.SetAsideLog(storage.Options{FS: s.actor.fs, Dir: dir, Hold: storage.HoldUnassigned})
			}
			if err != nil {
				t.Fatal(err)
			}

			config := &HostConfig{Table: NewTable(), Dirs: []Dir{{Name: "data", FS: s.actor.fs}}}
			h := actortest.New(t, &reviewer{config: config})
			h.Deliver(&SetAsideRequest{
				Head:   protocol.Head{ReplyTo: actors.NewPID("1", "operator")},
				Action: ListSetAside, retiring: []SetAside{{Dir: "data", Partition: tp}},
			})
			h.EndTurn()
			response := actortest.Take[*SetAsideResponse](t, append(h.RunOffload(), h.EndTurn()...))
			if last := response.Copies[len(response.Copies)-1]; last.TopicName != "orders" {
				t.Errorf("listed as %+v", last)
			}
		})
	}
}
