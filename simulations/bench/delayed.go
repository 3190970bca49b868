package main

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// delayedLeadIn lets TCP and the replication window grow before a measurement of throughput.
const delayedLeadIn = 1500 * time.Millisecond

// route is how the brokers of a comparison are reached.
type route struct {
	name      string
	roundTrip time.Duration
	adapt     func(process.Subject) process.Subject // nil: only by loopback
}

// delayedLoad is a workload on a topic of one partition.
type delayedLoad struct {
	name string
	// prepare, unless nil, replaces the creation of an empty topic.
	prepare func(c *contender, admin *client) error
	// measure also returns the rate that ends Kafka's warm-up when it stops rising.
	measure func(leader *process.Broker, topic string, span time.Duration) (_ sample, rate float64, _ error)
}

// betweenBrokers delays replication. Clients stay on loopback, and so does Kafka's metadata quorum.
func betweenBrokers(roundTrip time.Duration) route {
	return route{fmt.Sprint(roundTrip, " between brokers"), roundTrip, func(s process.Subject) process.Subject {
		if s.Name == "kafka" {
			return withDelayedListener(s).With(map[string]string{
				"inter.broker.listener.name": "DELAYED",
				// With its small default buffers, the rows would measure only those.
				"socket.send.buffer.bytes": "-1", "replica.socket.receive.buffer.bytes": "-1",
			})
		}
		return withDelayedPeers(s)
	}}
}

func withDelayedPeers(s process.Subject) process.Subject {
	first := troupePorts
	if netip.MustParseAddrPort(s.Addr).Port() >= baselinePorts {
		first = baselinePorts
	}
	var join []string
	for _, member := range process.Members("", replicas, first) {
		join = append(join, onHost(farHost, offsetPort(member.Addr, 1)))
	}
	own := offsetPort(s.Addr, 1)
	return s.With(map[string]string{
		"peer.listeners": onHost(nearHost, own), "peer.advertised.listeners": onHost(farHost, own),
		"peer.join": strings.Join(join, ","), "peer.secret": "secret-of-the-benchmark",
	})
}

// withDelayedListener adds a Kafka listener that is reached at delayedAddr.
func withDelayedListener(s process.Subject) process.Subject {
	far := delayedAddr(s.Addr)
	settings := map[string]string{
		"listeners":                      "PLAINTEXT://" + s.Addr + ",DELAYED://" + onHost(nearHost, far),
		"advertised.listeners":           "PLAINTEXT://" + s.Addr + ",DELAYED://" + far,
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,DELAYED:PLAINTEXT",
	}
	if s.Name == "kafka" {
		settings["listeners"] += ",CONTROLLER://" + offsetPort(s.Addr, 1)
	} else {
		settings["protected.mode"] = "false"
	}
	return s.With(settings)
}

func delayedAddr(addr string) string { return onHost(farHost, offsetPort(addr, clientPortOffset)) }

func onHost(host, addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(host, port)
}

// compareOver measures the loads that -loads selects on new deployments: TCP and the brokers remember a link's delay.
func (r *run) compareOver(via route, a *arena, subjects []string, loads ...delayedLoad) error {
	link, err := openDelayedLink(via.roundTrip)
	if err != nil {
		return err
	}
	defer link.close()
	a.adapt = via.adapt
	defer a.close()
	for _, load := range loads {
		load.name += ", " + via.name
		if !r.loads.MatchString(load.name) {
			continue
		}
		all, err := r.contenders(a, subjects...)
		if err != nil {
			return err
		}
		if err := r.compareDelayed(all, load); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) compareDelayed(all []*contender, load delayedLoad) error {
	var turns []turn
	for _, c := range all {
		err := c.during(func(admin *client) error { return r.prepareDelayed(c, admin, load) })
		if err != nil {
			return err
		}
		turns = append(turns, c.turn(func(admin *client) (sample, error) {
			s, _, err := load.run(c, admin, r.span)
			return s, err
		}))
	}
	if err := r.interleave(load.name, turns, nil); err != nil {
		return err
	}
	return deleteTopics(all)
}

func (r *run) prepareDelayed(c *contender, admin *client, load delayedLoad) (err error) {
	if load.prepare != nil {
		err = load.prepare(c, admin)
	} else {
		err = c.createTopic(admin, 1, nil)
	}
	if err != nil {
		return fmt.Errorf("%s, %s: %w", load.name, c.label, err)
	}
	return r.warm(load.name, c, warmUpPerNode, func() (float64, error) {
		_, rate, err := load.run(c, admin, warmUpStep)
		return rate, err
	})
}

// run fails if a replica has left the ISR, because the leader would then not have waited for the link.
func (l delayedLoad) run(c *contender, admin *client, span time.Duration) (_ sample, rate float64, _ error) {
	led, err := admin.leaders(c.topic)
	if err != nil {
		return nil, 0, err
	}
	leader := slices.IndexFunc(c.brokers, func(b *process.Broker) bool { return led[b.Addr] != nil })
	if leader < 0 {
		return nil, 0, fmt.Errorf("%s has no leader", c.topic)
	}
	s, rate, err := l.measure(c.brokers[leader], c.topic, span)
	if err != nil {
		return nil, 0, err
	}
	return s, rate, admin.checkUndisturbed(c.topic)
}
