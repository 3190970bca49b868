package ensemble_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// lossy is a broker whose logs can lose their tails, as in a power loss. The next leader epoch continues from there.
type lossy struct {
	*house
	dir   string
	marks map[string][]byte // by segment file: what it is truncated to
}

func newLossy(t *testing.T, topics map[string]int) *lossy {
	t.Parallel()
	dir := t.TempDir()
	return &lossy{newHouse(t, 1, topics, troupetest.Set("log.dirs", dir)), dir, map[string][]byte{}}
}

// mark remembers the present end of a topic's first partition.
func (h *lossy) mark(topic string) {
	known, _ := h.Node(1).Client().Topic(topic)
	segment := filepath.Join(h.dir, protocol.TopicPartition{Topic: known.ID}.String(), "00000000000000000000.log")
	content, err := os.ReadFile(segment)
	must(err)
	h.marks[segment] = content
}

// truncate restarts the broker without what was appended since the marks.
func (h *lossy) truncate() {
	h.Kill(1)
	for segment, content := range h.marks {
		must(os.WriteFile(segment, content, 0o600))
	}
	h.Restart(1)
	var err error // the logs have lost sequence numbers of the old producer
	h.producer, err = h.outside.System().Spawn(client.Produce(client.Production{Routes: h.outside.Routes()}))
	must(err)
}

func reporting() (ensemble.Config, <-chan client.DataLoss) {
	losses := make(chan client.DataLoss, 10)
	return ensemble.Config{OnDataLoss: func(l client.DataLoss) { losses <- l }}, losses
}

func TestTruncatedInputResumesAtTheDivergence(t *testing.T) {
	apps := []string{"running", "restarted"}
	h := newLossy(t, topicsOf(apps...))
	c, losses := reporting()
	outs := map[string]<-chan string{}
	for _, app := range apps {
		h.write(app+"-in", 0, "k", "kept")
		h.mark(app + "-in")
		h.write(app+"-in", 0, "k", "lost")
		h.write(app+"-in", 0, "k", "lost")
		instance, _ := h.perform(0, copier(app), c)
		outs[app] = h.watch(app + "-out")
		h.expect(outs[app], "kept", "lost", "lost")
		if app == "restarted" {
			h.stop(instance)
		}
	}
	h.truncate()
	for _, app := range apps {
		for _, value := range []string{"a", "b", "c"} { // beyond the old position
			h.write(app+"-in", 0, "k", value)
		}
		want := client.DataLoss{Topic: app + "-in", From: 1, To: 3, Truncated: true}
		if app == "restarted" {
			strict, told := h.perform(0, copier(app), ensemble.Config{StopOnDataLoss: true})
			h.fails(told, want.Error())
			h.stop(strict)
			h.perform(0, copier(app), c)
		}
		h.expect(outs[app], "a", "b", "c")
		if len(losses) != 1 || <-losses != want {
			t.Errorf("%+v was not the only loss reported", want)
		}
	}
}

func TestTruncatedChangelogFailsItsTask(t *testing.T) {
	apps := []string{"running", "restarted", "intact"}
	h := newLossy(t, topicsOf(apps...))
	outs, told := map[string]<-chan string{}, map[string]<-chan any{}
	for _, app := range apps {
		instance, owner := h.perform(0, counter(app), ensemble.Config{})
		outs[app], told[app] = h.watch(app+"-out"), owner
		h.write(app+"-in", 0, "k", "")
		h.expect(outs[app], "1")
		if app != "intact" {
			h.mark(app + "-n-changelog")
		}
		h.write(app+"-in", 0, "k", "")
		h.expect(outs[app], "2")
		if app == "restarted" {
			h.stop(instance)
		}
	}
	h.truncate()
	const fix = "stop the application and reset it"
	short, owner := h.perform(0, counter("restarted"), ensemble.Config{})
	h.fails(owner, fix)
	h.stop(short)
	for range 4 { // beyond the old ends
		h.write("restarted-n-changelog", 0, "other", "")
		h.write("running-n-changelog", 0, "other", "")
	}
	_, owner = h.perform(0, counter("restarted"), ensemble.Config{})
	h.fails(owner, fix)
	h.write("running-in", 0, "k", "")
	h.fails(told["running"], fix)
	h.write("intact-in", 0, "k", "")
	h.expect(outs["intact"], "3")
}

func TestTruncatedGlobalTableIsReloaded(t *testing.T) {
	h := newLossy(t, map[string]int{"in": 1, "names": 1, "out": 1})
	b := streams.NewBuilder("app")
	byKey := func(key, _ string) (string, bool) { return key, true }
	streams.To(streams.JoinGlobal(streams.From(b, texts("in")), streams.GlobalTableFrom(b, texts("names")), byKey,
		func(_, name string) string { return name }), texts("out"))
	h.write("names", 0, "k", "kept")
	h.mark("names")
	h.write("names", 0, "k", "lost")
	h.write("in", 0, "k", "")
	c, losses := reporting()
	h.perform(0, b, c)
	out := h.watch("out")
	h.expect(out, "lost")
	h.truncate()
	if loss := next(h.house, losses); loss != (client.DataLoss{Topic: "names", From: 1, To: 2, Truncated: true}) {
		t.Errorf("%+v", loss)
	}
	for name := "lost"; name != "kept"; name = next(h.house, out) {
		h.write("in", 0, "k", "")
	}
}

func TestTruncatedSourceChangelogFailsItsTask(t *testing.T) {
	h := newLossy(t, map[string]int{"in": 1, "names": 1, "out": 1})
	h.write("names", 0, "k", "kept")
	h.mark("names")
	h.write("names", 0, "k", "lost")
	h.write("in", 0, "k", "")
	instance, told := h.perform(0, lookup(true), ensemble.Config{})
	h.expect(h.watch("out"), "lost")
	h.truncate()
	h.fails(told, `has lost committed state of store "names"`)
	h.stop(instance)
	_, told = h.perform(0, lookup(true), ensemble.Config{})
	h.fails(told, `has lost committed state of store "names"`)
}
