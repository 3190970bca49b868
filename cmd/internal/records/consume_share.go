package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/batches"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ackWords are the values of --ack.
var ackWords = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}

// strictWait is how long a member that takes a counted number of records waits at a broker that has none. It asks one broker at a time: what the others have waits as long.
const strictWait = 50 * time.Millisecond

// shareOptions are what consumeFlags ask of a member of a share group.
func (f *ConsumeFlags) shareOptions(topics []string) ([]kgo.Opt, error) {
	switch _, ok := ackWords[f.ack]; {
	case !ok:
		return nil, problem.Usage("--ack accept|release|reject", "invalid acknowledgement type %q", f.ack)
	case f.group != "":
		return nil, problem.Usage("use only one of them", "--share and -g exclude each other")
	case f.stopOnLoss:
		return nil, problem.Usage("troupe group alter "+f.share+" --set share.stop.on.data.loss=true",
			"the broker decides whether a share group stops at deleted records")
	case f.grep != "":
		return nil, problem.Usage("consume without --share, which acquires no records", "--grep cannot be used with a share group: skipped records would reach the delivery limit and be dropped")
	case len(f.offsets) > 0 || len(f.partitions) > 0 || f.Committed || f.control:
		return nil, problem.Usage("troupe share offsets "+f.share+" --to WHERE; troupe group alter "+f.share+" --set share.isolation.level=read_committed",
			"a share group member cannot choose offsets, partitions or the isolation level")
	}
	opts, err := f.subscription(topics)
	if err != nil {
		return nil, err
	}
	opts = append(opts, kgo.ShareGroup(f.share))
	most := min(f.num, 500) // none that is not printed is to be taken
	if f.exec != "" {
		most = 1 // none is to wait here for a command while other members are idle
	}
	if most > 0 {
		opts = append(opts, kgo.ShareMaxRecords(int32(most)), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(strictWait))
	}
	return opts, nil
}

// consumeShare reads as a member of a share group until there is enough or ctx ends. What was printed is acknowledged as --ack says, and the rest is
// given back.
func consumeShare(a *shell.App, ctx context.Context, f *ConsumeFlags, topics []string, out *Sink) error {
	opts, err := f.shareOptions(topics)
	if err != nil {
		return err
	}
	plain, err := a.Connect(ctx) // a client with opts joins at once, which sets the group's start offsets
	if err != nil {
		return err
	}
	err = plain.Explain(f.checkQueue(a, ctx, plain, topics))
	plain.Close()
	if err != nil {
		return err
	}
	var refused atomic.Pointer[error] // said by the loop: a command of --exec may be writing to standard error just now
	var taker ShareTaker
	opts = append(opts, kgo.WithHooks(&taker), kgo.ShareAckCallback(func(_ *kgo.Client, all kgo.ShareAckResults) {
		if err := all.Error(); err != nil {
			refused.Store(&err)
		}
	}))
	config := plain.Config()
	config.Options = slices.Concat(config.Options, opts)
	c, err := admin.Connect(ctx, config)
	if err != nil {
		return err
	}
	defer c.Close()
	if f.exec != "" {
		out.Print = &executor{a, ctx, c, f}
	}
	end := shareEnd{app: a, client: c, flags: f, topics: topics, quiet: time.Now()}
	for !out.Full && ctx.Err() == nil {
		if reached, err := end.reached(ctx); reached || err != nil {
			return errors.Join(c.Explain(err), out.Print.End())
		}
		records, err := taker.Next(ctx, c.Client)
		if err != nil && ctx.Err() == nil && !healing(err) {
			return errors.Join(c.Explain(err), out.Print.End())
		}
		var printed []*kgo.Record
		for _, r := range records {
			if out.Full {
				r.Ack(kgo.AckRelease)
				continue
			}
			if err := out.put(r); err != nil {
				return err
			}
			if f.exec == "" { // a command has answered for its own
				printed = append(printed, r)
			}
			end.received()
		}
		if err := out.Print.Flush(); err != nil {
			return err // closing gives them back
		}
		for _, r := range printed {
			r.Ack(ackWords[f.ack])
		}
		if err := clientFlushAcks(c, ctx); err != nil {
			return c.Explain(err)
		}
		if err := refused.Swap(nil); err != nil {
			a.Say("the broker rejected some acknowledgements; those records may be redelivered: %v", *err)
		}
	}
	return errors.Join(out.Print.End(), ctx.Err())
}

// checkQueue finds what the client library would wait for without a word: a broker that has no share groups, a group of another kind, a topic that is not there.
func (f *ConsumeFlags) checkQueue(a *shell.App, ctx context.Context, c *admin.Client, topics []string) error {
	at, err := awaitShareOffsets(a, ctx, c, f.share)
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	for _, p := range at {
		if p.Deleted > 0 && (f.regex || slices.Contains(topics, p.Topic)) {
			gap := batches.Gap{Topic: p.Topic, Partition: p.Partition, From: p.Start, To: p.Start + p.Deleted}
			a.Say("warning: %v", gap)
		}
	}
	if err == nil && len(at) == 0 {
		groups, _ := c.ListGroups(ctx, nil, nil) // a member needs no right to that
		for _, g := range groups {
			if g.Group == f.share && g.Type != "share" {
				return &problem.Error{What: fmt.Sprintf("%q is a %s group, and cannot be a share group too", g.Group, g.Type), Next: "another name for --share"}
			}
		}
	}
	if err == nil && f.atEnd { // else it may yet be made
		_, err = c.SelectTopics(ctx, topics, f.regex)
	}
	if err == nil && !a.Quiet {
		f.hintShareStart(a, ctx, c, topics, at)
	}
	return err
}

// coordinatorWait bounds the wait for a coordinator, whose topic a new Kafka cluster creates on first use.
const coordinatorWait, coordinatorBackoff = time.Minute, 250 * time.Millisecond

// awaitShareOffsets retries while the group has no coordinator.
func awaitShareOffsets(a *shell.App, ctx context.Context, c *admin.Client, group string) (admin.SharePositions, error) {
	for end, first := time.Now().Add(coordinatorWait), true; ; first = false {
		bounded, cancel := c.WithTimeout(ctx)
		at, err := c.ShareOffsets(bounded, group)
		cancel()
		waits := errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress) ||
			errors.Is(err, kerr.NotCoordinator)
		if !waits || time.Now().After(end) {
			return at, err
		}
		if first && !a.Quiet {
			a.Say("waiting for the coordinator of share group %q", group)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(coordinatorBackoff):
		}
	}
}

// clientFlushAcks waits until the broker has heard what was said of records. An interrupt does not stop it: they are out, and would come again.
func clientFlushAcks(c *admin.Client, ctx context.Context) error {
	ctx, cancel := c.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	return c.FlushAcks(ctx)
}
