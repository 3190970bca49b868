package network

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/native"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// clients are all that work with the cluster.
type clients struct {
	done    sync.WaitGroup // that write, or are judged by what they have read so far
	groups  []*members     // that read on until they are dismissed
	dismiss context.CancelFunc
	leaving sync.WaitGroup
	actors  *native.Client
	kcat    bool
}

// clients has them all begin. Those that write stop with ctx.
func (w *world) clients(ctx context.Context) (*clients, error) {
	c := &clients{}
	reading, dismiss := context.WithCancel(w.ctx)
	c.dismiss = dismiss
	for i, opts := range [][]kgo.Opt{{kgo.MaxProduceRequestsInflightPerBroker(1)}, nil} {
		cl, err := w.client(fmt.Sprint("producer ", i+1), opts...)
		if err != nil {
			return c, err
		}
		c.done.Go(func() { defer cl.Close(); w.write(ctx, cl, w.book.next()) })
	}
	c.done.Go(func() { w.transact(ctx) })
	c.done.Go(func() { w.copyAll(ctx) })
	c.done.Go(func() { w.commit(ctx) })
	for range 2 {
		c.done.Go(func() { w.recall(ctx) })
	}
	c.done.Go(func() { w.tail(ctx, false) })
	c.done.Go(func() { w.tail(ctx, true) })
	for name, opts := range map[string][]kgo.Opt{"classic": nil, "KIP-848": {kgo.ServerSideBalancer()}} {
		m := &members{name: name, seen: map[string]int{}}
		c.groups = append(c.groups, m)
		for range 2 {
			c.leaving.Go(func() { w.consume(reading, m, opts...) })
		}
	}
	var err error
	if c.actors, err = w.actorClient(); err != nil {
		return c, err
	}
	c.done.Go(func() { w.actorsWrite(ctx, c.actors) })
	m := &members{name: "actors", seen: map[string]int{}}
	c.groups = append(c.groups, m)
	if _, missing := exec.LookPath("kcat"); missing == nil {
		c.kcat = true
		c.done.Go(func() { w.kcatWrite(ctx) })
	} else {
		w.Progress("NOT CHECKED ON THIS MACHINE: kcat, which is not there")
	}
	if w.Jars == "" {
		w.Progress("NOT CHECKED: Apache Kafka's own clients, whose jars nobody named")
	} else if err := w.startJava(ctx, reading, c); err != nil {
		return c, err
	}
	return c, w.actorsConsume(c.actors, m)
}

// judge reads everything when nothing is broken any more, and has all groups catch up.
func (w *world) judge(c *clients) error {
	if err := w.whole(); err != nil {
		return err
	}
	_, err := w.readAll(false)
	lines, second := w.readAll(true)
	if err = errors.Join(err, second); err != nil {
		w.complain("%v", err)
	}
	if c.kcat && err == nil {
		w.kcatRead(written, lines[written])
		w.kcatRead(copied, lines[copied])
	}
	var values []string
	for _, line := range lines[written] {
		values = append(values, strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3)[2])
	}
	for _, m := range c.groups {
		w.catchUp(m, values)
	}
	c.dismiss()
	c.leaving.Wait()
	if err := c.actors.Close(w.ctx); err != nil {
		w.complain("a native client leaves: %v", err)
	}
	if err := w.noteCopied(); err != nil {
		return err
	}
	for _, a := range w.book.rec.History().Check() {
		w.complain("%v", a)
	}
	return nil
}

// catchUp waits until a group has read all values.
func (w *world) catchUp(m *members, values []string) {
	for began := time.Now(); ; w.rest(100 * time.Millisecond) {
		n, one := m.missing(values)
		if n == 0 {
			return
		}
		if time.Since(began) > time.Minute || w.ctx.Err() != nil {
			w.complain("a minute after everything was healed group %s has not read %d of %d records, %.60q for one", m.name, n, len(values), one)
			return
		}
	}
}

// noteCopied notes how far the group of the copier is.
func (w *world) noteCopied() error {
	at, err := kadm.NewClient(w.admin).FetchOffsets(w.ctx, copier)
	if err = errors.Join(err, at.Error()); err != nil {
		return err
	}
	h := w.book.rec.History()
	h.Copied = map[protocol.TopicPartition]int64{}
	at.Each(func(o kadm.OffsetResponse) {
		h.Copied[protocol.TopicPartition{Topic: w.book.topics[o.Topic], Partition: o.Partition}] = o.At
	})
	return nil
}
