package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	realisticLoad    = "realistic load"
	realisticP99Max  = 100 // ms
	realisticWarmMax = 3 * time.Minute
	realisticRate    = 2000 // records/s
	realisticEvents  = 8192
	scramUser        = "bench"
	scramPassword    = "bench-password"
	// Distances from a node's plaintext port, which only serves the set-up.
	clientPortOffset      = 1000
	interBrokerPortOffset = 2000
)

// realisticRow measures three nodes with TLS and SCRAM under many small producers and three consumer groups.
func (r *run) realisticRow() error {
	keystore, trust, err := r.certify()
	if err != nil {
		return err
	}
	a := newArena(replicas, merged(atOnce, map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.location": keystore, "sasl.enabled.mechanisms": "SCRAM-SHA-256",
		"ssl.truststore.type": "PEM", "ssl.truststore.location": filepath.Join(r.work, truststoreFile),
	}))
	a.adapt = secured
	defer a.close()
	all, err := r.contenders(a, troupeDisk, troupeOS, baselineDisk, defaultKafka)
	if err != nil {
		return err
	}
	r.report.Notes[realisticLoad] = fmt.Sprintf("Three nodes, RF 3, TLS and SCRAM for clients, TLS between nodes, "+
		"%d partitions, %d idempotent producers\nwith lz4 or zstd, 1 KB JSON records and %d consumer groups. "+
		"CPU and latency are at %d records/s. The highest rate\nkeeps p99 under %d ms, in steps of 19 %%. "+
		"CPU per record excludes Kafka's JIT compiler threads.",
		trafficPartitions, trafficProducers, trafficGroups, r.rate, realisticP99Max)
	events := newEvents(realisticEvents)
	var turns []turn
	for _, c := range all {
		t := &traffic{contender: c, access: secureAccess(c, trust), events: events, rng: rand.New(rand.NewPCG(7, 8))}
		if err := c.during(func(admin *client) error { return r.prepareRealistic(t, admin) }); err != nil {
			return err
		}
		highest := 0
		turns = append(turns, c.turn(func(admin *client) (s sample, err error) {
			err = t.connected(admin, func() error {
				if s, err = r.atFixedRate(t); err == nil && !r.hold {
					highest, err = r.searchHighest(t, highest, s)
				}
				return err
			})
			return s, err
		}))
	}
	return r.interleave(realisticLoad, turns, nil)
}

// secured adds a SASL_SSL listener for clients to a node, and encrypts replication and metadata traffic.
func secured(s process.Subject) process.Subject {
	listeners := "PLAINTEXT://" + s.Addr + ",SASL_SSL://" + offsetPort(s.Addr, clientPortOffset)
	if s.Name != "kafka" {
		return s.With(map[string]string{
			"listeners": listeners, "advertised.listeners": listeners, "peer.security.protocol": "SSL",
		})
	}
	listeners += ",SSL://" + offsetPort(s.Addr, interBrokerPortOffset)
	return s.With(map[string]string{
		"listeners":                      listeners + ",CONTROLLER://" + offsetPort(s.Addr, 1),
		"advertised.listeners":           listeners,
		"inter.broker.listener.name":     "SSL",
		"listener.security.protocol.map": "CONTROLLER:SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
		"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": "org.apache.kafka.common.security.scram." +
			"ScramLoginModule required;",
	})
}

func offsetPort(addr string, by int) string {
	return loopback(int(netip.MustParseAddrPort(addr).Port()) + by)
}

func secureAccess(c *contender, trust *tls.Config) []kgo.Opt {
	var seeds []string
	for _, b := range c.brokers {
		seeds = append(seeds, offsetPort(b.Addr, clientPortOffset))
	}
	return []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.DialTLSConfig(trust), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.SASL(scram.Auth{User: scramUser, Pass: scramPassword}.AsSha256Mechanism()),
	}
}

// prepareRealistic creates the user before the topic: a broker that knows the topic then also knows the user.
func (r *run) prepareRealistic(t *traffic, admin *client) error {
	if t.topics == 0 {
		if err := createUser(t.brokers[0].Addr); err != nil {
			return fmt.Errorf("creating the SCRAM user of %s: %w", t.label, err)
		}
	}
	if err := t.createTopic(admin, trafficPartitions, nil); err != nil {
		return err
	}
	return t.connected(admin, func() error {
		return r.warm(realisticLoad, t.contender, realisticWarmMax, func() (float64, error) {
			got, err := t.offer(trial{rate: r.rate, span: 2 * warmUpStep, mayGiveUp: true})
			return float64(got.records) / got.brokers.Seconds(), err
		})
	})
}

func createUser(addr string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	altered, err := kadm.NewClient(cl).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: scramUser, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: scramPassword},
	})
	if err != nil {
		return err
	}
	return altered.Error()
}

func (r *run) atFixedRate(t *traffic) (sample, error) {
	if r.hold {
		var pids []int
		for _, b := range t.brokers {
			pids = append(pids, b.PID())
		}
		r.progress("holding %s at %d records/s for %v; pids %v", t.label, r.rate, r.span, pids)
	}
	compiled := compilerCPUOf(t.brokers)
	counted := callsOf(t.brokers)
	began := time.Now()
	got, err := t.offer(trial{rate: r.rate, leadIn: leadIn, span: r.span})
	if err != nil {
		return nil, err
	}
	compiling := (compilerCPUOf(t.brokers) - compiled).Seconds() / time.Since(began).Seconds() // cores
	perRecord := func(cpu time.Duration) float64 {
		return 1e6 * (cpu.Seconds() - compiling*got.elapsed.Seconds()) / float64(got.records)
	}
	s := sample{
		"broker cores": got.cores(got.brokers), "client cores": got.cores(got.clients),
		"CPU us/record": perRecord(got.brokers), "machine CPU us/record": perRecord(got.machine()),
		"p50 ms": got.P50, "p99 ms": got.P99,
	}
	if r.hold {
		offered := float64(r.rate) * (leadIn + r.span).Seconds()
		maps.Copy(s, callsOf(t.brokers).perRecord(counted, offered))
	}
	if t.jvm {
		s["JIT cores"] = compiling
	}
	return s, nil
}

// searchHighest adds the highest rate to s. It starts from the previous round's result, if there is one.
func (r *run) searchHighest(t *traffic, previous int, s sample) (int, error) {
	guess, stride := previous, 1
	if previous == 0 {
		guess, stride = 4*r.rate, rungsPerDoubling
	}
	highest, err := highestRate(guess, stride, func(rate int) (bool, error) {
		got, err := t.offer(trial{rate: rate, leadIn: leadIn, span: r.span, mayGiveUp: true})
		if err != nil {
			return false, err
		}
		r.progress("  %s at %d records/s: p99 %.1f ms, gave up %t, brokers %.2f and clients %.2f cores",
			t.label, rate, got.P99, got.gaveUp, got.cores(got.brokers), got.cores(got.clients))
		passed := !got.gaveUp && got.P99 < realisticP99Max
		if passed { // each rate that passes is higher than those that passed before it
			s["clients' CPU share at highest"] = got.clients.Seconds() / (got.clients + got.brokers).Seconds()
		}
		return passed, nil
	})
	s["highest records/s"] = float64(highest)
	return highest, err
}
