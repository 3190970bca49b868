package instance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/actors/streams"
)

// Protocol is how the instances of an application are a group.
type Protocol string

const (
	// Streams is KIP-1071: the brokers know the topology, and share the tasks. Kafka has it from 4.2 on.
	Streams Protocol = "streams"
	// Classic is that of all consumers: one of the members shares the tasks.
	Classic Protocol = "classic"
)

// leaveWait bounds the attempt to tell the group that a member goes. Without that it is missed when its session ends.
const leaveWait = 10 * time.Second

// member is a worker in the group. It has a goroutine of its own, so that it is heard while the worker is busy.
type member struct {
	*coordinator
	Config
	seat     *seat
	shelf    *shelf
	topology *streams.Topology
	found    // the topics, when it began
	process  string
	instance *string // nil unless it is static
}

// run is the member until its seat ends, which it does itself if the group gives it up. The protocols are tried in their order.
func (m *member) run(protocols []Protocol) {
	var all error
	for _, p := range protocols {
		be := m.beClassic
		if p == Streams {
			be = m.beThread
		}
		err := be(m.seat.ctx)
		if all = errors.Join(all, err); !errors.Is(err, errRefused) {
			break
		}
	}
	m.seat.end(all)
}

// errRefused says that the group does not take a member by its protocol, or with its topology.
var errRefused = errors.New("this instance waits until the others have stopped")

// leave has the group give the tasks to others; those of a static member wait for it. Nothing may be open, and run has returned.
func (m *member) leave() {
	as := m.seat.stands()
	var req kmsg.Request
	switch {
	case as.id == "" || as.protocol == Classic && as.instance != nil:
		return
	case as.protocol == Classic:
		req = &kmsg.LeaveGroupRequest{Group: m.group, MemberID: as.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: as.id}}}
	default:
		req = farewell(m.group, as)
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveWait)
	defer cancel()
	if _, err := m.insist(ctx, req); err != nil {
		m.Log.Debug("cannot leave the group", "application", m.group, "error", err)
	}
}

// duration is a setting of the client.
func duration(cl *kgo.Client, option any) time.Duration {
	d, _ := cl.OptValue(option).(time.Duration)
	return d
}

// abilities are what brokers and client both can.
type abilities struct {
	streams  bool // KIP-1071
	implicit bool // offsets become part of a transaction without being announced (KIP-890)
}

func abilitiesOf(ctx context.Context, cl *kgo.Client) (abilities, error) {
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, cl)
	if err != nil {
		return abilities{}, fmt.Errorf("checking broker capabilities: %w", err)
	}
	levels, theirs := map[string]int16{}, kversion.FromApiVersionsResponse(resp)
	for _, f := range resp.FinalizedFeatures {
		levels[f.Name] = f.MaxVersionLevel
	}
	ours, _ := cl.OptValue(kgo.MaxVersions).(*kversion.Versions)
	speak := func(key kmsg.Key, version int16) bool {
		for _, side := range []*kversion.Versions{theirs, or(ours, theirs)} {
			if most, ok := side.LookupMaxKeyVersion(int16(key)); !ok || most < version {
				return false
			}
		}
		return true
	}
	return abilities{
		streams:  levels["streams.version"] >= 1 && speak(kmsg.StreamsGroupHeartbeat, 0),
		implicit: levels["transaction.version"] >= 2 && speak(kmsg.TxnOffsetCommit, txnOffsetsImplicit) && speak(kmsg.EndTxn, 5) && speak(kmsg.Produce, 12),
	}, nil
}

// protocolsFor are those that members try, in their order.
func protocolsFor(ctx context.Context, cl *kgo.Client, group string, c Config) ([]Protocol, error) {
	switch c.Protocol {
	case Classic:
		return []Protocol{Classic}, nil
	case Streams, "":
	default:
		return nil, fmt.Errorf("unknown protocol %q: leave Config.Protocol empty, or use instance.Streams or instance.Classic", c.Protocol)
	}
	can, err := abilitiesOf(ctx, cl)
	if err != nil {
		return nil, err
	}
	level := slog.LevelDebug
	if err = errors.New("the brokers do not support streams groups (KIP-1071)"); can.streams {
		level, err = slog.LevelWarn, configure(ctx, cl, group, c)
	}
	switch {
	case err != nil && c.Protocol == Streams:
		return nil, fmt.Errorf("%w: leave Config.Protocol empty to fall back to the classic protocol", err)
	case err != nil:
		c.Log.Log(ctx, level, "using the classic group protocol", "application", group, "why", err)
		return []Protocol{Classic}, nil
	case c.Protocol == Streams:
		return []Protocol{Streams}, nil
	}
	return []Protocol{Streams, Classic}, nil
}

// configure makes what Config says about sharing tasks the settings of a streams group: there the brokers decide.
func configure(ctx context.Context, cl *kgo.Client, group string, c Config) error {
	of := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	set := func(name string, n int64) {
		if n > 0 {
			of.Configs = append(of.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(strconv.FormatInt(n, 10))})
		}
	}
	set("streams.num.standby.replicas", int64(c.Standbys))
	set("streams.acceptable.recovery.lag", c.AcceptableLag)
	if len(of.Configs) == 0 {
		return nil
	}
	resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{of}}).RequestWith(ctx, cl)
	if err == nil && len(resp.Resources) > 0 {
		err = explained(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("applying Config.Standbys and Config.AcceptableLag to group %s: %w", group, err)
	}
	return nil
}
