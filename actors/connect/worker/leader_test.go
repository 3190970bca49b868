package worker

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestAConnectorWhoseTasksAreTooLargeFails(t *testing.T) {
	h := open(t)
	w := h.start(restartLimit, "0")
	defer w.stop(t)
	large := h.plugin()
	large.Class, large.Tasks = "large", func(context.Context, connect.Config, int) ([]connect.Config, error) {
		return []connect.Config{{"tables": strings.Repeat("x", 2<<20)}}, nil
	}
	w.learn(large)
	if _, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "large"}, StateRunning); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "it says why it has failed", func() bool {
		e, _ := w.known("a")
		return e.status.State == StateFailed && strings.Contains(e.status.Trace, kerr.MessageTooLarge.Message)
	})
}

// TestTheTasksThatBeginAreCountedForTheNextFencing, also by a unit that would have made others, and whose configuration is not the connector's any more.
func TestTheTasksThatBeginAreCountedForTheNextFencing(t *testing.T) {
	h := open(t)
	w := h.start("exactly.once.source.support", "enabled")
	defer w.stop(t)
	create(t, "a", 1, w)
	testkit.Until(t, "one runs", func() bool {
		e, _ := w.known("a")
		return h.count(all) == 1 && e.status.State == StateRunning
	})
	three := slices.Repeat([]connect.Config{{"v": "1"}}, 3)
	if err := w.decide(t.Context(), func(*ledger) ([]record, error) { return taskRecords("a", three), nil }); err != nil {
		t.Fatal(err)
	}
	former := connect.Config{"connector.class": "steps", "v": "0"}
	s, _, err := w.spec("a", former)
	if err == nil {
		err = w.retask(t.Context(), s, former, three[:2])
	}
	if e, _ := w.known("a"); err != nil || e.unfenced() || e.count != 3 {
		t.Errorf("3 tasks may run, and %d could be shut out next time (%v, %v)", e.count, e.unfenced(), err)
	}
}

// TestWhoHasNotCaughtUpTakesNoOffice: the write that ended the last one may be in the topic all the same.
func TestWhoHasNotCaughtUpTakesNoOffice(t *testing.T) {
	h := open(t)
	w := h.start()
	defer w.stop(t)
	h.cluster.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		h.cluster.KeepControl()
		resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: w.notes.configs, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.UnknownServerError.Code}}}}
		return resp, nil, true
	})
	w.office.over.Store(true)
	_, err := w.lead(t.Context(), []member{w.self()})
	w.Worker.mu.Lock()
	defer w.Worker.mu.Unlock()
	if err == nil || w.leads() {
		t.Errorf("it leads: %v; %v", w.leads(), err)
	}
}

func TestAChangeTimesOutWhileTheConfigTopicAcknowledgesNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, h *hall) {
		w := h.start()
		defer w.stop(t)
		var recovered atomic.Bool
		time.AfterFunc(2*officeTimeout, func() { recovered.Store(true) })
		h.cluster.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			if recovered.Load() {
				return nil, nil, false
			}
			h.cluster.KeepControl()
			return nil, io.EOF, true // closes the connection, so the records may have been written
		})
		_, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "steps"}, StateRunning)
		if err == nil || recovered.Load() {
			t.Errorf("the request waited until the topic had recovered: %v", err)
		}
		recovered.Store(true)
	})
}
