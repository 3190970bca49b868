package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// Promotion says what PromoteTopics promotes, and gives it access to the mirror's worker.
type Promotion struct {
	// Topics are names and regular expressions; nil means all topics of the mirror.
	Topics []string
	// Wait is how long to wait for records in flight.
	Wait time.Duration
	// Force promotes although something is missing, or the source refuses the client or is another cluster.
	Force bool
	// Stopped says that the connectors are stopped already.
	Stopped bool
	// Offsets returns the current offsets of the source connector.
	Offsets func(context.Context) ([]connect.SourceOffset, error)
	// Stop returns when the mirror's tasks have stopped. It is not always called. The caller restarts them.
	Stop func(context.Context) error
}

// ErrSourceUp means that the source responds, but cannot be compared with the target.
var ErrSourceUp = errors.New("nothing was promoted, because the source is up but cannot be checked")

// PromoteTopics ends the copying of topics, and returns what the target lacks. If the source is up and something is
// missing, it promotes nothing. If the source is down, it promotes the copies as they are. It can be repeated.
func (l Login) PromoteTopics(ctx context.Context, config connect.Config, p Promotion,
) (_ *Progress, promoted bool, _ error) {
	s, err := l.session(ctx, config)
	if err != nil {
		return nil, false, plainly(err)
	}
	defer s.close()
	s.probe(ctx)
	if s.sourceAway != nil && !p.Force && !unreachable(s.sourceAway) {
		return nil, false, fmt.Errorf("%w: %w", ErrSourceUp, s.sourceAway)
	}
	run := &promotion{session: s, Promotion: p, deadline: time.Now().Add(p.Wait)}
	run.unrecorded = p.Stopped && !s.keeps() && !s.translated.HasClaims()
	if err = run.await(ctx); err != nil {
		return nil, false, plainly(err)
	}
	switch {
	case run.refuses() || run.repeated() && !s.keeps():
	case s.keeps():
		promoted, err = run.cutOver(ctx)
	default:
		promoted, err = run.stopCopying(ctx)
	}
	if err != nil {
		return nil, false, plainly(err)
	}
	run.now.Items = s.reported(run.now.Items, run.found)
	return run.now, promoted || run.repeated(), nil
}

// unreachable reports whether no broker accepts a connection or responds in time.
func unreachable(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial" || errors.Is(err, context.DeadlineExceeded)
}

// promotion is one call of PromoteTopics.
type promotion struct {
	*session
	Promotion
	deadline time.Time
	now      *Progress
	found    link.Items // beyond those of now
	// unrecorded means that an earlier release, or a mirror without state, has promoted all topics.
	unrecorded bool
}

func (p *promotion) look(ctx context.Context) error {
	offsets, err := p.Offsets(ctx)
	if err == nil {
		p.now, err = p.progress(ctx, offsets, p.Topics)
	}
	return err
}

// await waits for the records in flight.
func (p *promotion) await(ctx context.Context) error {
	for ; ; pause(ctx, shortest) {
		if err := p.look(ctx); err != nil || p.sourceAway != nil || time.Now().After(p.deadline) {
			return err
		}
		if !slices.ContainsFunc(p.now.Partitions, func(part PartitionProgress) bool {
			return part.Missing != 0 && !part.Promoted
		}) {
			return nil
		}
	}
}

// repeated reports whether all selected topics are promoted already.
func (p *promotion) repeated() bool {
	if p.unrecorded {
		return true
	}
	for _, state := range p.now.topics {
		if !state.Promoted {
			return false
		}
	}
	return len(p.now.topics) > 0
}

// refuses reports whether something is missing that a last synchronization would not copy.
func (p *promotion) refuses() bool {
	if p.Force || p.sourceAway != nil {
		return false
	}
	return p.now.GroupAway != nil || len(p.now.Items.In(link.Failed))+len(p.reported(p.found).Differences()) > 0 ||
		slices.ContainsFunc(p.now.Partitions, PartitionProgress.Incomplete)
}

// cutOver promotes copies that keep offsets.
func (p *promotion) cutOver(ctx context.Context) (bool, error) {
	const still = 500 * time.Millisecond
	move := link.Move{
		Topics: p.now.scope, Wait: time.Until(p.deadline), Still: still, Accept: p.tolerates, NoCopy: true,
	}
	step := p.link.Cutover
	if p.sourceAway != nil {
		step = p.link.Failover
		if err := p.Stop(ctx); err != nil { // the mirror may hold the lease while it waits for the source
			return false, err
		}
	}
	out, err := step(ctx, move)
	if p.sourceAway != nil && err == nil {
		err = p.link.CheckMarks(ctx)
	} else if p.Force && err == nil && !out.Moved {
		p.found, move.Accept = out.Items.Differences(), func(link.Item) bool { return true }
		out, err = step(ctx, move)
	}
	if err != nil {
		return false, err
	}
	for _, i := range out.Items {
		if i.Kind != link.KindACL || !p.tolerates(i) { // look lists that one
			p.found = append(p.found, i)
		}
	}
	return out.Moved, p.look(ctx)
}

// stopCopying promotes copies of the default mode.
func (p *promotion) stopCopying(ctx context.Context) (_ bool, err error) {
	if err = p.link.Store().Volatile(); err != nil && p.Topics != nil {
		return false, fmt.Errorf("cannot promote single topics: %w", err)
	}
	complete := !slices.ContainsFunc(p.now.Partitions, func(part PartitionProgress) bool { return part.Missing != 0 })
	if p.sourceAway == nil && complete && p.faithful() {
		p.found, err = p.translated.MissedTombstones(ctx, p.now.scope)
		if err != nil || p.refuses() {
			return false, err
		}
	}
	if err = p.Stop(ctx); err == nil && p.sourceAway == nil {
		err = p.syncOnceMore(ctx)
	}
	if err == nil {
		err = p.look(ctx)
	}
	if err != nil {
		return false, err
	}
	p.found = append(p.found, p.now.Items...)
	if p.refuses() {
		return false, nil
	}
	var copies []string
	for name, state := range p.now.topics {
		if state.Follows || state.CopyID != "" {
			copies = append(copies, name)
		}
	}
	items, err := p.translated.Promote(ctx, copies)
	p.found = append(p.found, items...)
	return err == nil, err
}

func (p *promotion) syncOnceMore(ctx context.Context) error {
	p.translated.Precise = p.faithful()
	synced, err := p.sync(ctx, link.Scope{Parts: reportedParts, Topics: p.now.scope})
	p.translated.Precise = false
	if err != nil {
		return err
	}
	open, err := p.translated.OpenTransactions(ctx, p.now.scope)
	p.found = slices.Concat(p.found, synced.In(link.Failed), open)
	return err
}

// Promote opens all copies that keep offsets to producers, as they are, and aborts the source's open transactions in
// them. It checks nothing: see PromoteTopics. After a failure it can be called again.
func (l Login) Promote(ctx context.Context, config connect.Config) error {
	if !config.Bool(keepOffsets) {
		return nil
	}
	s, err := l.session(ctx, config)
	if err != nil {
		return err
	}
	defer s.close()
	if _, err = s.link.Failover(ctx, link.Move{}); err != nil {
		return err
	}
	return s.link.CheckMarks(ctx)
}

// ErrGroupAway marks an error of Carry that is only about groups whose offsets the source does not report.
var ErrGroupAway = errors.New("not all group offsets were migrated")

// Carry synchronizes the groups that are not in use on the target, as MirrorCheckpointConnector does periodically.
func (l Login) Carry(ctx context.Context, config connect.Config) error {
	s, err := l.session(ctx, config)
	if err != nil {
		return err
	}
	defer s.close()
	items, err := s.sync(ctx, link.Scope{Parts: link.Groups})
	if err != nil {
		return err
	}
	_, fetched, away := s.readersAndOffsets(ctx, s.clusters.source)
	for _, i := range items.In(link.Failed) {
		if fetched[i.Name].Err == nil {
			err = errors.Join(err, errors.New(i.String()))
		}
	}
	maps.DeleteFunc(fetched, func(_ string, r kadm.FetchOffsetsResponse) bool {
		return errors.Is(r.Err, kerr.GroupAuthorizationFailed)
	})
	if away = cmp.Or(away, s.groupAway(fetched)); err != nil || away == nil {
		return errors.Join(err, away)
	}
	return fmt.Errorf("%w: %w", ErrGroupAway, away)
}
