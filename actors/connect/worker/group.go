package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/mutation"
)

const (
	// protocolType is that of Kafka Connect, whose workers have protocols with other names: brokers let only one kind into a group.
	protocolType = "connect"
	protocolName = "troupe"
	// rejoinPause is between two attempts to join that failed.
	rejoinPause = 500 * time.Millisecond
)

// assignment is what the leader tells a member.
type assignment struct {
	Leader  string  `json:"leader"` // its id
	Members []peer  `json:"members"`
	Leases  []lease `json:"leases"`
}

// peer is a worker of the group.
type peer struct {
	ID   string `json:"id"`
	URL  string `json:"url"`
	Host string `json:"host"` // the machine
}

// group is the membership of a worker in its group, by the protocol of classic groups. Members join again whenever something has to move, and go on with what they
// do meanwhile.
//
// What a member was given is its own until it says that it has stopped it, or its session ends. So it gives everything up itself (lost) before the brokers could
// have ended its session: when nothing it asked for two thirds of it was answered.
type group struct {
	id                          string
	client                      *kgo.Client
	session, rebalance, between time.Duration
	log                         *slog.Logger

	// self describes the member when it joins. lead has the leader decide; its error, as every other one, has the member join again. Both may take a while.
	self  func() member
	lead  func(ctx context.Context, members []member) (map[string][]lease, error)
	given func(id string, a assignment)
	lost  func(id string, reason error) // may overtake given

	again   chan struct{} // has one while there is a reason to join again
	refused chan error    // has one: why joining failed first
	told    string        // what the log says already
	stay    atomic.Bool   // something still runs, so that the group is not left at the end: it waits for the session

	mu         sync.Mutex
	member     string // guarded by mu, as is all that follows; "": none
	generation int32
	joining    bool
	heard      time.Time // when the last question was asked that the group answered
	abandon    func()    // ends a round
}

// rejoin has the member join again soon, since something has to move.
func (g *group) rejoin() { signal(g.again) }

// run takes part until ctx ends, and then leaves.
func (g *group) run(ctx context.Context) {
	beating, stop := context.WithCancel(ctx)
	var beats sync.WaitGroup
	beats.Go(func() { g.beat(beating) })
	for ctx.Err() == nil {
		if err := g.round(ctx); err != nil && ctx.Err() == nil {
			g.rejoin()
			if !g.overtaken(err) {
				g.failed(err)
				pause(ctx, rejoinPause)
			}
		}
		select {
		case <-g.again:
		case <-ctx.Done():
		}
	}
	stop()
	beats.Wait()
	if id, _ := g.now(); id != "" && !g.stay.Load() {
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), g.between+time.Second)
		defer cancel()
		if err := g.remove(leaving, id); err != nil {
			g.log.Warn("cannot leave the group; the rebalance waits for the session timeout",
				"group", g.id, "error", err)
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func (g *group) now() (member string, generation int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.member, g.generation
}

// overtaken reports whether a round came to nothing because another one has begun, or this worker is another member now.
func (g *group) overtaken(err error) bool {
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedInstanceID) {
		g.lose(err)
		return true
	}
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, context.Canceled)
}

// failed says why this worker cannot join.
func (g *group) failed(err error) {
	if errors.Is(err, kerr.InconsistentGroupProtocol) {
		err = fmt.Errorf("group %s has incompatible members, such as Java Kafka Connect workers: stop them first, and their connectors resume here; or use a different group.id and topics: %w", g.id, err)
	}
	select {
	case g.refused <- err:
	default:
	}
	if g.told != err.Error() {
		g.log.Warn("cannot join the group; retrying", "group", g.id, "error", err)
	}
	g.told = err.Error()
}

// lose gives up everything that the group has given.
func (g *group) lose(reason error) {
	g.mu.Lock()
	member, had := g.member, g.generation >= 0
	g.member, g.generation = "", -1
	if g.abandon != nil {
		g.abandon()
	}
	g.mu.Unlock()
	if had {
		g.lost(member, reason)
	}
	g.rejoin()
}

// round joins, decides as the leader or waits for who is, and takes what comes of it.
func (g *group) round(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g.in(true, cancel)
	defer g.in(false, nil)
	joined, err := g.join(ctx)
	g.in(false, cancel)
	if err != nil {
		return err
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.MemberID, sync.Generation = g.id, joined.MemberID, joined.Generation
	sync.ProtocolType, sync.Protocol = kmsg.StringPtr(protocolType), kmsg.StringPtr(protocolName)
	if joined.LeaderID == joined.MemberID {
		if sync.GroupAssignment, err = g.decide(ctx, joined); err != nil {
			return err
		}
	}
	asked := time.Now()
	answer, err := sync.RequestWith(ctx, g.client)
	if err == nil {
		err = kerr.ErrorForCode(answer.ErrorCode)
	}
	if err != nil {
		return err
	}
	var a assignment
	if err := json.Unmarshal(answer.MemberAssignment, &a); err != nil {
		return fmt.Errorf("invalid assignment from the leader of group %s: %w", g.id, err)
	}
	g.told = ""
	g.hear(ctx, joined.MemberID, joined.Generation, asked)
	g.given(joined.MemberID, a)
	return nil
}

// in says how far a round is: whether it waits for the others to join, and how it is given up.
func (g *group) in(joining bool, abandon func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.joining, g.abandon = joining, abandon
}

func (g *group) join(ctx context.Context) (*kmsg.JoinGroupResponse, error) {
	self, err := json.Marshal(g.self())
	if err != nil {
		return nil, err
	}
	r := kmsg.NewPtrJoinGroupRequest()
	r.Group, r.ProtocolType = g.id, protocolType
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = int32(g.session.Milliseconds()), int32(g.rebalance.Milliseconds())
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = protocolName, self
	r.Protocols = append(r.Protocols, protocol)
	for {
		r.MemberID, _ = g.now()
		joined, err := r.RequestWith(ctx, g.client)
		if err != nil {
			return nil, err
		}
		switch err := kerr.ErrorForCode(joined.ErrorCode); {
		case errors.Is(err, kerr.MemberIDRequired):
			g.hear(ctx, joined.MemberID, -1, time.Now())
		case err != nil:
			return nil, err
		default:
			g.hear(ctx, joined.MemberID, joined.Generation, time.Now()) // it was asked long ago maybe, and the session begins with the answer
			return joined, nil
		}
	}
}

// hear takes what the group says this worker is. It was a member at that time. What comes in a round that was given up does not count: lose may have been first, and
// the worker would stay for ever the member for which it takes nothing.
func (g *group) hear(round context.Context, member string, generation int32, at time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if round.Err() != nil {
		return
	}
	g.member, g.generation = member, generation
	if at.After(g.heard) {
		g.heard = at
	}
}

func (g *group) decide(ctx context.Context, joined *kmsg.JoinGroupResponse) (out []kmsg.SyncGroupRequestGroupAssignment, err error) {
	var members []member
	peers := []peer{}
	for _, j := range joined.Members {
		m := member{}
		if err := json.Unmarshal(j.ProtocolMetadata, &m); err != nil {
			return nil, fmt.Errorf("invalid metadata from member %s of group %s: %w", j.MemberID, g.id, err)
		}
		m.ID = j.MemberID
		members, peers = append(members, m), append(peers, peer{m.ID, m.URL, m.Host})
	}
	leases, err := g.lead(ctx, members)
	if err != nil {
		return nil, fmt.Errorf("computing the assignment: %w", err)
	}
	for _, m := range members {
		a := kmsg.NewSyncGroupRequestGroupAssignment()
		a.MemberID = m.ID
		if a.MemberAssignment, err = json.Marshal(assignment{joined.MemberID, peers, leases[m.ID]}); err != nil {
			return nil, err
		}
		out = append(out, a)
	}
	return out, nil
}

// beat keeps the session, also while the member joins, and finds out when it has ended or somebody else has joined.
func (g *group) beat(ctx context.Context) {
	tick := time.NewTicker(g.between)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		g.mu.Lock()
		silent := g.generation >= 0 && time.Since(g.heard) > g.session*2/3
		if mutation.Is(mutation.GiveUpLate) {
			silent = silent && time.Since(g.heard) > g.session*3/2
		}
		g.mu.Unlock()
		if silent && !mutation.Is(mutation.DeafGoesOn) {
			g.lose(fmt.Errorf("the brokers have not responded for %v; other workers may soon take over", g.session*2/3))
		} else {
			_ = g.confirm(ctx) // what it means is done
		}
	}
}

// confirm asks whether this worker is a member, which nil says. If it is none any more, everything it had is lost when this returns; another error leaves it open.
func (g *group) confirm(ctx context.Context) error {
	r := kmsg.NewPtrHeartbeatRequest()
	r.Group = g.id
	if r.MemberID, r.Generation = g.now(); r.Generation < 0 {
		return errNoMember
	}
	ctx, cancel := context.WithTimeout(ctx, max(g.between, g.session/6))
	defer cancel()
	asked := time.Now()
	answer, err := r.RequestWith(ctx, g.client)
	if err == nil {
		err = kerr.ErrorForCode(answer.ErrorCode)
	}
	kept := err == nil || errors.Is(err, kerr.RebalanceInProgress) // a heartbeat of another generation keeps no session
	yes := kept || errors.Is(err, kerr.IllegalGeneration)
	g.mu.Lock()
	same, overtaken, abandon := g.member == r.MemberID, g.joining || g.generation != r.Generation, g.abandon
	if same && kept && asked.After(g.heard) {
		g.heard = asked
	}
	g.mu.Unlock()
	switch {
	case !same:
		return errNoMember // meanwhile
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.FencedInstanceID), errors.Is(err, kerr.IllegalGeneration) && !overtaken:
		g.lose(err)
		return err
	case errors.Is(err, kerr.RebalanceInProgress) && !overtaken:
		if g.rejoin(); abandon != nil {
			abandon() // it waits for a leader who is gone
		}
	}
	if yes {
		return nil
	}
	return err
}

var errNoMember = errors.New("this worker is not a member of its group")

// succeed takes the former self of this worker out of the group, which was killed: on the same machine nobody else can have had its address. While a group meets brokers tell nothing of its
// members but their client ids.
func (g *group) succeed(ctx context.Context, self member) error {
	if self.URL == "" || self.Host == "" {
		return nil
	}
	r := kmsg.NewPtrDescribeGroupsRequest()
	r.Groups = []string{g.id}
	answer, err := r.RequestWith(ctx, g.client)
	if err != nil || len(answer.Groups) == 0 {
		return err
	}
	for _, m := range answer.Groups[0].Members {
		var was member
		if m.ClientID == self.clientID() || json.Unmarshal(m.ProtocolMetadata, &was) == nil && (was.URL == self.URL || mutation.Is(mutation.SucceedAnybody)) && was.Host == self.Host {
			err = errors.Join(err, g.remove(ctx, m.MemberID))
		}
	}
	return err
}

// remove takes a member out of the group: this worker, or one that is gone.
func (g *group) remove(ctx context.Context, member string) error {
	r := kmsg.NewPtrLeaveGroupRequest()
	r.Group, r.MemberID = g.id, member
	leaving := kmsg.NewLeaveGroupRequestMember()
	leaving.MemberID = member
	r.Members = append(r.Members, leaving)
	answer, err := r.RequestWith(ctx, g.client)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(answer.ErrorCode)
	if err == nil && len(answer.Members) > 0 {
		err = kerr.ErrorForCode(answer.Members[0].ErrorCode)
	}
	if errors.Is(err, kerr.UnknownMemberID) {
		return nil
	}
	return err
}
