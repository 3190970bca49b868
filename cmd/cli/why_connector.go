package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/worker"
)

const (
	// connectorLate is from when on a task that is behind is worth a look, in seconds.
	connectorLate = 30.0
	// tasksShown bounds the tasks of which one reason tells.
	tasksShown = 5
)

// connectorFacts are what a worker tells of a connector.
type connectorFacts struct {
	rest.Status      // with one task alone if that was asked for
	ofTask      bool // it was
	config      connect.Config
	progress    rest.Progress // nil: the worker does not tell, as those of Kafka Connect
	unwell      error         // why the worker that was asked has no part in its group
}

// learnConnector asks for the connector of a name, or for the task NAME-N. It is nil if there is neither, or no worker where nobody has said that there is one.
func (a *app) learnConnector(ctx context.Context, at *workerClient, name string) (*connectorFacts, error) {
	w := &workerClient{app: &app{terminal: a.terminal, timeout: a.timeout, tls: a.tls}, url: at.url, besideBrokers: true} // --user is somebody to the brokers, and his password nothing to a worker
	f := &connectorFacts{}
	err := w.connector(ctx, http.MethodGet, name, "status", nil, &f.Status)
	if dash := strings.LastIndexByte(name, '-'); missingConnector(err) && dash > 0 {
		err = w.connector(ctx, http.MethodGet, name[:dash], "status", nil, &f.Status)
		f.Tasks, f.ofTask = slices.DeleteFunc(f.Tasks, func(t rest.TaskStatus) bool { return strconv.Itoa(t.ID) != name[dash+1:] }), true
	}
	switch {
	case missingConnector(err), err != nil && !w.named():
		return nil, nil
	case err != nil, f.ofTask && len(f.Tasks) == 0:
		return nil, err
	}
	_ = w.connector(ctx, http.MethodGet, f.Name, "config", nil, &f.config) // what is not told is not said
	_ = w.connector(ctx, http.MethodGet, f.Name, "progress", nil, &f.progress)
	if err := w.ask(ctx, http.MethodGet, []string{"health"}, "", nil, nil); !missingConnector(err) { // Kafka Connect before 3.9 has none
		f.unwell = err
	}
	return f, nil
}

func missingConnector(err error) bool {
	var p *problem
	return errors.As(err, &p) && p.kind == kindNotFound
}

// reasons is why a connector and its tasks are as they are.
func (c *connectorFacts) reasons(now time.Time) (out reasons) {
	if c.unwell != nil {
		out.note(statusFail, "the worker that was asked is not well, and what it knows may be old", "look at its log, or ask another one with --worker", c.unwell.Error())
	}
	c.failures(&out)
	c.troubles(&out, now)
	c.rests(&out)
	c.pace(&out, now)
	if len(out) > 0 {
		return out
	}
	seen := c.each(func(_ rest.TaskStatus, p rest.TaskProgress) string {
		return fmt.Sprintf("%s moved, %s behind", count(int(p.Records), "record"), showAge(&p.LagSeconds))
	})
	if c.progress == nil {
		seen = []string{"its worker does not say how far it is"}
	}
	out.note(statusOK, "nothing is wrong: "+count(len(c.Tasks), "task")+", running", "", seen...)
	return out
}

// each has a line for each task of which there is something to say.
func (c *connectorFacts) each(say func(rest.TaskStatus, rest.TaskProgress) string) (out []string) {
	for _, t := range c.Tasks {
		if line := say(t, c.progress[t.ID]); line != "" {
			out = append(out, fmt.Sprintf("task %d on %s: %s", t.ID, cmp.Or(t.WorkerID, "no worker"), line))
		}
	}
	if len(out) > tasksShown {
		out = append(out[:tasksShown], fmt.Sprintf("and %d more", len(out)-tasksShown))
	}
	return out
}

// some notes a reason if there is something to say of any task. It is nil otherwise.
func (c *connectorFacts) some(out *reasons, status, says, next string, say func(rest.TaskStatus, rest.TaskProgress) string) *reason {
	if lines := c.each(say); len(lines) > 0 {
		return out.note(status, says, next, lines...)
	}
	return nil
}

// failures are what has ended.
func (c *connectorFacts) failures(out *reasons) {
	again := "mend that; 'troupe connect restart " + typed(c.Name, "NAME") + " --failed' then starts it at once"
	if c.Connector.State == worker.StateFailed {
		out.note(statusFail, "the connector has failed, and its tasks stay as they were", again, traceLines(c.Connector.Trace)...)
	}
	r := c.some(out, statusFail, "what a failed task has to move waits", again, func(t rest.TaskStatus, _ rest.TaskProgress) string {
		if t.State != worker.StateFailed {
			return ""
		}
		return "FAILED: " + strings.Join(traceLines(t.Trace), " / ")
	})
	if r != nil && slices.ContainsFunc(r.Evidence, func(line string) bool {
		return strings.Contains(line, "_CONVERTER") || strings.Contains(line, "TRANSFORMATION")
	}) {
		r.Says = "a task has failed at a record that it cannot convert or transform, and will at each start"
		r.Next = "mend its converter or transform; or leave such records out: troupe connect config " + typed(c.Name, "NAME") + " --set errors.tolerance=all"
	}
}

// troubles are those of tasks that are said to run.
func (c *connectorFacts) troubles(out *reasons, now time.Time) {
	c.some(out, statusFail, "its system does not work, and it tries again and again", "mend that; it goes on by itself", func(t rest.TaskStatus, p rest.TaskProgress) string {
		if p.Retrying == nil || t.State != worker.StateRunning {
			return ""
		}
		seconds := now.Sub(p.Retrying.At).Seconds()
		return fmt.Sprintf("for %s: %s", showAge(&seconds), p.Retrying.What)
	})
	c.some(out, statusWarn, "a worker does not confirm what was last heard of a task", "if it is gone the task moves when its session ends (session.timeout.ms); if not, look at rest.advertised.host.name",
		func(_ rest.TaskStatus, p rest.TaskProgress) string { return p.Unknown })
}

// rests are the reasons for which nothing runs although nothing has failed.
func (c *connectorFacts) rests(out *reasons) {
	const moving = "that takes seconds after a worker has come or gone; if it stays so, the log of the worker that leads says why"
	switch resume := "troupe connect resume " + typed(c.Name, "NAME"); c.Connector.State {
	case worker.StatePaused:
		out.note(statusWarn, "somebody has paused it: its tasks keep their places and move nothing", resume, c.each(func(t rest.TaskStatus, _ rest.TaskProgress) string { return string(t.State) })...)
		return
	case worker.StateStopped:
		out.note(statusWarn, "somebody has stopped it: it has no tasks, and its offsets can be changed", resume)
		return
	case worker.StateUnassigned, worker.StateRestarting:
		out.note(statusWarn, "no worker runs the connector at the moment", moving, fmt.Sprintf("it is %s, last on %s", c.Connector.State, cmp.Or(c.Connector.WorkerID, "no worker")))
	case worker.StateRunning:
		if len(c.Tasks) == 0 {
			out.note(statusWarn, "it runs and has no tasks: it has found nothing to move", "see whether its settings select anything: troupe connect config "+typed(c.Name, "NAME"))
		}
	}
	c.some(out, statusWarn, "a task runs nowhere: it waits for a worker, or until the one that had it has stopped it, or it is still starting", moving, func(t rest.TaskStatus, _ rest.TaskProgress) string {
		if t.State != worker.StateUnassigned && t.State != worker.StateRestarting {
			return ""
		}
		return string(t.State)
	})
}

// pace is what tasks leave out, and how far they are.
func (c *connectorFacts) pace(out *reasons, now time.Time) {
	says, next := "it leaves records out (errors.tolerance=all), and keeps them nowhere", "errors.log.enable=true and errors.log.include.messages=true say which; a sink keeps them with errors.deadletterqueue.topic.name"
	if queue := c.config["errors.deadletterqueue.topic.name"]; queue != "" && c.Type == "sink" {
		says, next = "it leaves records out (errors.tolerance=all), and writes them to topic "+queue, "troupe consume "+typed(queue, "TOPIC")
	}
	c.some(out, statusWarn, says, next, func(_ rest.TaskStatus, p rest.TaskProgress) string {
		if p.LastSkipped == nil {
			return ""
		}
		age := now.Sub(p.LastSkipped.At).Seconds()
		return fmt.Sprintf("%s left out beside %d moved; the last %s: %s", count(int(p.Skipped), "record"), p.Records, ago(&age), p.LastSkipped.What)
	})
	next = "it reads or writes more slowly than its system changes, or catches up: ask again to see which"
	if c.Type == "sink" {
		next = "troupe why " + typed(cmp.Or(c.config["consumer.override.group.id"], "connect-"+c.Name), "GROUP") + " says whether it catches up; tasks.max may be as high as there are partitions"
	}
	c.some(out, statusWarn, "it is behind", next, func(_ rest.TaskStatus, p rest.TaskProgress) string {
		if p.LagSeconds < connectorLate || p.Snapshot != nil {
			return ""
		}
		line := "records are " + showAge(&p.LagSeconds) + " old when it gets to them"
		if p.LagRecords > 0 {
			line += fmt.Sprintf(", and %d wait", p.LagRecords)
		}
		return line
	})
	c.some(out, statusOK, "it takes a snapshot of what was there before", "", func(_ rest.TaskStatus, p rest.TaskProgress) string {
		if p.Snapshot == nil {
			return ""
		}
		line := count(p.Snapshot.TablesLeft, "table") + " to go"
		if p.Snapshot.Rows > 0 {
			line += fmt.Sprintf(", %d rows read", p.Snapshot.Rows)
		}
		if p.Snapshot.RowsExpected > 0 {
			line += fmt.Sprintf(" of about %d", p.Snapshot.RowsExpected)
		}
		return line
	})
}
