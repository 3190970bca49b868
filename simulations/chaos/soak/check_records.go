package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/internal/ledger"
)

var ledgerTopics = []string{orders, payments}

type logs = map[ledger.Partition]ledger.Log

// read passes the records and markers of some topics to visit, from their start to their end, and returns the end
// offsets. It fails while a transaction is open.
func (c *cluster) read(level kgo.IsolationLevel, visit func(*kgo.Record), topics ...string,
) (kadm.ListedOffsets, error) {
	ctx, cancel := context.WithTimeout(c.w.ctx, 30*time.Second)
	defer cancel()
	client := c.client("admin", "check", kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	defer client.Close()
	admin := kadm.NewClient(client)
	starts, startsErr := admin.ListStartOffsets(ctx, topics...)
	ends, endsErr := admin.ListEndOffsets(ctx, topics...)
	stable, stableErr := admin.ListCommittedOffsets(ctx, topics...)
	err := errors.Join(startsErr, endsErr, stableErr, starts.Error(), ends.Error(), stable.Error())
	unread := map[ledger.Partition]int64{}
	ends.Each(func(end kadm.ListedOffset) {
		if at := stable[end.Topic][end.Partition].Offset; err == nil && at < end.Offset {
			err = fmt.Errorf("%s-%d has an open transaction at offset %d", end.Topic, end.Partition, at)
		}
		if starts[end.Topic][end.Partition].Offset < end.Offset {
			unread[ledger.Partition{Topic: end.Topic, Index: end.Partition}] = end.Offset
		}
	})
	if err != nil {
		return nil, err
	}
	client.AddConsumeTopics(topics...)
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("%w, before these end offsets: %v", err, unread)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			p := ledger.Partition{Topic: r.Topic, Index: r.Partition}
			if r.Offset < unread[p] {
				visit(r)
			}
			if r.Offset >= unread[p]-1 {
				delete(unread, p)
			}
		})
	}
	return ends, nil
}

// readLogs reads the topics of the ledger with both isolation levels.
func (c *cluster) readLogs() (logs, error) {
	all := logs{}
	note := func(committed bool) func(*kgo.Record) {
		return func(r *kgo.Record) {
			p := ledger.Partition{Topic: r.Topic, Index: r.Partition}
			log, entry := all[p], ledger.Entry{Offset: r.Offset, ID: decode(r.Value)}
			switch {
			case r.Attrs.IsControl() && committed:
				log.Markers = append(log.Markers, r.Offset)
			case r.Attrs.IsControl():
			case committed:
				log.Committed = append(log.Committed, entry)
			default:
				log.All = append(log.All, entry)
			}
			all[p] = log
		}
	}
	first, err := c.read(kgo.ReadUncommitted(), note(false), ledgerTopics...)
	if err != nil {
		return nil, err
	}
	ends, err := c.read(kgo.ReadCommitted(), note(true), ledgerTopics...)
	if err != nil {
		return nil, err
	}
	client := c.client("admin", "check")
	defer client.Close()
	starts, err := kadm.NewClient(client).ListStartOffsets(c.w.ctx, ledgerTopics...)
	err = errors.Join(err, starts.Error())
	ends.Each(func(end kadm.ListedOffset) {
		if first[end.Topic][end.Partition].Offset != end.Offset {
			err = fmt.Errorf("%s-%d is still growing", end.Topic, end.Partition)
		}
		p := ledger.Partition{Topic: end.Topic, Index: end.Partition}
		log := all[p]
		log.End = end.Offset
		// Retention may have overtaken the reader, which then leaves a gap.
		start := starts[end.Topic][end.Partition].Offset
		log.Committed = slices.DeleteFunc(log.Committed, func(e ledger.Entry) bool { return e.Offset < start })
		all[p] = log
	})
	return all, err
}

func (c *cluster) awaitLogs() (all logs) {
	c.w.await(records, "the logs of "+c.name+" cannot be read", func() (err error) {
		all, err = c.readLogs()
		return err
	})
	return all
}

// compareLogs requires the committed records of the ledger, except for those that retention may have removed.
func (w *world) compareLogs(all logs) (err error) {
	for _, topic := range ledgerTopics {
		entries := map[int32][]ledger.Entry{}
		for p, log := range all {
			if p.Topic == topic {
				entries[p.Index] = log.Committed
			}
		}
		err = errors.Join(err, w.ledger.Compare(topic, entries, time.Now().Add(-retention)))
	}
	return err
}

// settle pauses the writers, and judges the logs of the cluster to which they have written.
func (w *world) settle(c *cluster) {
	w.apps.pause()
	all := c.awaitLogs()
	w.settled = time.Now()
	committed, err := w.ledger.Settle(all)
	for _, id := range committed[orders] {
		w.apps.totals[accountOf(id)] = w.apps.totals[accountOf(id)].add(id)
	}
	w.apps.due = append(w.apps.due, committed[orders]...)
	w.apps.committed += len(committed[orders]) + len(committed[payments])
	if err = errors.Join(err, w.compareLogs(all)); err != nil {
		w.fail(records, "the logs of %s differ from what was acknowledged:\n%v", c.name, err)
	}
}

// settleIfDue judges production's logs within a long step, before retention deletes records that no check has seen.
// The rest of the retention time is enough for one more wait of patience.
func (w *world) settleIfDue() {
	if w.apps.running == nil || time.Since(w.settled) < retention/3 {
		return
	}
	w.script.line("# the producers pause for a check of the logs")
	defer w.apps.resume()
	w.settle(w.prod)
}

// checkCopy waits until another cluster has the settled records.
func (w *world) checkCopy(c *cluster) {
	w.await(records, "the logs of "+c.name+" differ from production's", func() error {
		all, err := c.readLogs()
		if err != nil {
			return err
		}
		return w.compareLogs(all)
	})
}

// checkApplications waits until each application has processed the settled orders.
func (w *world) checkApplications() {
	g := w.apps.running
	checks := []func(){func() { g.checkTotals(totals) }}
	if g.actors {
		checks = append(checks, func() { g.checkTotals(balances) })
	}
	for group := range g.received {
		checks = append(checks, func() { g.checkGroup(group) })
	}
	defer func() { w.apps.due = nil }()
	together(checks...)
}

// checkGroup requires every committed order at least once, and no aborted one.
func (g *generation) checkGroup(group string) {
	r := g.received[group]
	g.w.await(records, "the group "+group+" does not receive the orders", func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		missing := slices.DeleteFunc(slices.Clone(g.due), func(id int64) bool { return r.ids[id] })
		if len(missing) > 0 {
			return fmt.Errorf("it lacks %d of %d, such as %s", len(missing), len(g.due),
				g.w.ledger.Describe(missing[0]))
		}
		defer clear(r.ids)
		for id := range r.ids {
			if !g.w.ledger.Existed(id) {
				g.w.fail(records, "the group %s has received record %d, which was not committed", group, id)
			}
		}
		return nil
	})
}

// checkTotals requires that each order has counted exactly once.
func (g *generation) checkTotals(topic string) {
	g.w.await(records, "the topic "+topic+" does not add up the orders", func() error {
		got := map[string]total{}
		var corrupt error
		_, err := g.cluster.read(kgo.ReadCommitted(), func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				var t total
				corrupt = errors.Join(corrupt, json.Unmarshal(r.Value, &t))
				got[string(r.Key)] = t
			}
		}, topic)
		if err = errors.Join(err, corrupt); err != nil {
			return err
		}
		for _, account := range slices.Sorted(maps.Keys(g.totals)) {
			if got[account] != g.totals[account] {
				return fmt.Errorf("%s has %+v instead of %+v", account, got[account], g.totals[account])
			}
		}
		return nil
	})
}
