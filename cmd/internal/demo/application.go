package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/cmd/internal/demo/verifier"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const applicationDowntime = 3 * time.Second

// application supervises the process of the truck actors, and verifies their output.
type application struct {
	mu       sync.Mutex
	current  applicationStatus
	counters verifier.Counters
	sigkill  func()
}

type applicationStatus struct {
	PID      int    `json:"pid"`
	State    string `json:"state"`             // starting until this process has committed an update
	Failure  string `json:"failure,omitempty"` // of an earlier process, until one is running
	Restarts int    `json:"restarts"`
	Sent     int    `json:"sent"`
	Counted  int    `json:"counted"`
	Complete int    `json:"complete"` // so many of the first trips have all had their update
	Lost     int    `json:"lost"`
	Repeated int    `json:"repeated"`
}

func (a *application) status() applicationStatus {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.current
	s.State = cmp.Or(s.State, starting)
	s.Counted, s.Lost, s.Repeated = a.counters.Sum, a.counters.Lost, a.counters.Repeated
	s.Complete = trucks * a.counters.Rounds(trucks)
	return s
}

// supervise restarts the process until ctx ends, even after a failure, which the user may have caused.
func (a *application) supervise(ctx context.Context, c *cluster) (err error) {
	err = retryStep(ctx, func() error { return shortenSession(ctx, c.client) })
	for restarts := 0; ctx.Err() == nil && err == nil; restarts++ {
		err = a.runOnce(ctx, c, restarts)
	}
	if err != nil {
		return fmt.Errorf("starting the actor application: %w", err)
	}
	return nil
}

// shortenSession has the group replace a killed member after 6 s instead of 45 s.
func shortenSession(ctx context.Context, client *kgo.Client) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: trucksGroup,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "streams.session.timeout.ms", Value: new("6000")},
			{Name: "streams.heartbeat.interval.ms", Value: new("1000")},
		},
	}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

func (a *application) runOnce(ctx context.Context, c *cluster, restarts int) error {
	alive, kill := context.WithCancel(ctx)
	defer kill()
	path := filepath.Join(c.dir, trucksGroup)
	cmd, err := startChild(alive, path, "--actors", strings.Join(c.ports.brokers(), ","))
	if err != nil {
		return err
	}
	a.mu.Lock()
	a.current.PID, a.current.State, a.current.Restarts = cmd.Process.Pid, starting, restarts
	a.sigkill = kill
	a.mu.Unlock()
	err = cmd.Wait()
	a.mu.Lock()
	a.current.State, a.sigkill = down, nil
	if cmd.ProcessState.ExitCode() > 0 {
		a.current.Failure = nodeFailure("the actor application", path, err).Error()
	}
	a.mu.Unlock()
	sleep.For(ctx, applicationDowntime)
	return nil
}

// kill sends SIGKILL to the process.
func (a *application) kill(dryRun bool) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.sigkill == nil {
		return &problem.Error{What: "the actor application is down", Next: "wait until it has restarted"}
	}
	if !dryRun {
		a.sigkill()
		a.current.State, a.sigkill = down, nil
	}
	return nil
}

// nextTrip is the event of the feed that the actors consume.
func (a *application) nextTrip(n int, _ time.Time) (string, object) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current.Sent++
	return fmt.Sprintf("truck-%02d", n%trucks+1), object{"number": n/trucks + 1}
}

func (a *application) verify(ctx context.Context, at ports) error {
	client, err := newClient(ctx, at, "trip-verifier",
		kgo.ConsumeTopics(totalsTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(a.observe)
	}
	return nil
}

func (a *application) observe(r *kgo.Record) {
	var t trip
	if json.Unmarshal(r.Value, &t) != nil || t.PID == 0 {
		return // not from an actor
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.counters.Read(string(r.Key), verifier.Update{Number: t.Number, Total: t.Total})
	if t.PID == a.current.PID && a.current.State == starting {
		a.current.State, a.current.Failure = running, ""
	}
}
