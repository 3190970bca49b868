package kafka

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

type idleActor struct{}

func (idleActor) Receive(*actors.Context, any) {}

func (w *world) spawnLabeled(l actors.Label) actors.PID {
	pid, err := w.system.Spawn(actors.Spec{Label: &l, New: func() actors.Actor { return idleActor{} }})
	if err != nil {
		w.t.Fatal(err)
	}
	return pid
}

func (w *world) requestActors(q tagged.ActorQuery) *client {
	c, req := w.connect(), kmsg.NewPtrDescribeClusterRequest()
	tagged.LoadRequest.Set(&req.UnknownTags, struct{}{})
	tagged.ActorsRequest.Set(&req.UnknownTags, q)
	c.send(2, req)
	return c
}

func (w *world) awaitActors(c *client) (*tagged.Actors, *tagged.Load, protocol.Code) {
	w.advance(time.Second)
	resp := c.reply().(*kmsg.DescribeClusterResponse)
	list, _ := tagged.ActorsResponse.Get(&resp.UnknownTags)
	load, _ := tagged.LoadResponse.Get(&resp.UnknownTags)
	return list, load, protocol.Code(resp.ErrorCode)
}

func TestActorListingsNeedDescribe(t *testing.T) {
	w, all := newWorld(t), tagged.ActorQuery{Limit: 10}
	w.settings.Rights = &acl.Policy{}
	for _, kind := range actors.Kinds() {
		w.spawnLabeled(actors.Label{Kind: kind, Name: "x"})
	}
	list, load, code := w.awaitActors(w.requestActors(all))
	if list != nil || !load.Denied || code != protocol.ClusterAuthorizationFailed {
		t.Fatalf("without ACLs: %+v, %+v, %v", list, load, code)
	}
	for _, step := range []struct {
		of   protocol.ACLResource
		name string
		want int
	}{
		{protocol.ACLCluster, protocol.ACLClusterName, 1}, {protocol.ACLTopic, "y", 1}, {protocol.ACLTopic, "x", 3},
		{protocol.ACLGroup, "x", 5}, {protocol.ACLTransaction, "x", 6},
	} {
		w.apply(&image.ACLAdded{ACL: protocol.ACL{
			Resource: step.of, Name: step.name, Pattern: protocol.ACLLiteral, Principal: "User:ANONYMOUS", Host: "*",
			Operation: protocol.ACLDescribe, Permission: protocol.ACLAllow,
		}})
		list, load, _ := w.awaitActors(w.requestActors(all))
		if len(list.Rows) != step.want || list.Total != step.want || load.Denied {
			t.Errorf("with DESCRIBE on %s %s: %+v", step.of, step.name, list)
		}
	}
}

func TestActorListingsAreBounded(t *testing.T) {
	t.Parallel()
	w, q := newWorld(t), tagged.ActorQuery{Limit: 1}
	var last actors.PID
	for i := range int32(100_000) {
		last = w.spawnLabeled(actors.Label{Kind: actors.KindPartition, Name: "t", Partition: i})
		w.run()
	}
	first := w.requestActors(q)
	w.system.Send(last, "work")
	w.requestActors(q).session.Close() // frees its slot
	w.requestActors(q)
	w.requestActors(q)
	fourth := w.requestActors(q)
	if _, _, code := w.awaitActors(w.requestActors(q)); code != protocol.ThrottlingQuotaExceeded {
		t.Errorf("a fifth listing: %v", code)
	}
	first.drain() // before more time passes
	if _, _, code := w.awaitActors(fourth); code != protocol.None {
		t.Errorf("the fourth listing: %v", code)
	}
	want := []tagged.Actor{
		{Node: int32(self), Kind: "partition", Name: "t", Partition: 99_999, Role: "offline", Rate: 1},
	}
	if list, _, _ := w.awaitActors(first); list.Total != 100_000 || !slices.Equal(list.Rows, want) {
		t.Errorf("%+v", list)
	}
	for _, bad := range []tagged.ActorQuery{{}, {Limit: tagged.ActorsMax + 1}, {Limit: 1, Kind: "other"}} {
		if _, _, code := w.awaitActors(w.requestActors(bad)); code != protocol.InvalidRequest {
			t.Errorf("%+v: %v", bad, code)
		}
	}
}
