package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

// run is one invocation: what to measure, against whom, for how long.
type run struct {
	work             string
	troupe           process.Subject
	kafka            *process.Subject  // nil without a peer
	troupes          []process.Subject // three that are a cluster
	kafkas           []process.Subject // likewise; nil without a peer
	jars             string            // of the peer; empty without one
	only             string            // prefix of the subjects' labels to measure; empty means all
	binary, baseline string            // troupe, and an earlier one or none
	overrides        map[string]string // settings of troupe, from -set
	loads            *regexp.Regexp
	rate             int  // records/s of the realistic load
	hold             bool // the realistic load stays at that rate, without a search
	warmUpMax        time.Duration
	rounds           int
	span             time.Duration // of one measurement; the warm-up before it is half of that
	report           *report
	progress         func(format string, args ...any)
}

// rows are the measurements by name, in the order they run.
var rows = []struct {
	name, about string
	measure     func(*run) error
}{
	{"durable", "default durability beside Kafka, -baseline and direct writes, interleaved", (*run).durableRow},
	{"realistic", "three nodes, TLS and SCRAM, 50 producers, three groups", (*run).realisticRow},
	{"sustained", "70 % of the maximum with rolls, retention and a cold reader, 60 x -seconds", (*run).sustainedRow},
	{"produce", "256 KiB batches, 8 partitions: socket→file limit, kafka, troupe os and disk", (*run).produceRow},
	{"small", "16 KiB and 4 KiB batches, 8 partitions", (*run).smallRow},
	{"many", "1,000 partitions written in turn, 16 KiB batches", (*run).manyRow},
	{"fetch", "raw fetch of 256 KiB batches: file→socket limit, kafka, troupe; and from the disk, beside a live tail", (*run).fetchRow},
	{"tls", "256 KiB batches produced and fetched by TLS and in plaintext", (*run).tlsRow},
	{"authorizer", "4 KiB batches with 10,000 ACLs and without an authorizer", (*run).authorizerRow},
	{"connections", "10,000 idle ones, 20,000 above the limit, 1,000 busy ones", (*run).connectionsRow},
	{"replicated", "three brokers, three replicas: 256, 16 and 4 KiB batches", (*run).replicatedRow},
	{"replicated-latency", "the same, end to end: 1 KB records at 5,000, 50,000 and 100,000 a second", (*run).replicatedLatencyRow},
	{"failover", "the same brokers: how long clients wait after kill -9 of one", (*run).failOverRow},
	{"latency", "end to end, 1 KB records at 1,000, 20,000, 50,000 and 100,000 a second, and at parts of Kafka's maximum: the tail", (*run).latencyRow},
	{"client", "producers of franz-go, also against a broker that discards everything, of librdkafka and of Apache Kafka", (*run).clientRow},
	{"native", "actors of another process and franz-go: producing 100 B records, and end to end at 1,000 a second", (*run).nativeRow},
	{"transactions", "transactions of 100 records over 4 partitions; offset commits, 256 in flight", (*run).transactionsRow},
	{"members", "100 members of a group over 300 partitions join, ten leave (classic members heartbeat twice a second)", (*run).membersRow},
	{"coordinators", "10,000 groups and 10,000 transactional ids; 1,000,000 committed offsets after kill -9", (*run).coordinatorsRow},
	{"compaction", "10,000,000 records of 100,000 keys, with the cleaner off and at work", (*run).compactionRow},
	{"console-search", "one record in 10,000,000: the console, and consume piped to grep", (*run).consoleSearchRow},
	{"console-tails", "256 KiB batches with and without ten live tails", (*run).consoleTailsRow},
	{"life", "start, idle, 10,000 partitions, recovery", (*run).lifeRow},
	{"huge", "100,000 partitions: making, idle, recovery", (*run).hugeRow},
}

// rolling keeps the logs of a load small: segments of the sink's size, removed promptly and from the start, so that pages stay warm for everybody.
var rolling = map[string]string{"log.segment.bytes": fmt.Sprint(segmentBytes), "log.retention.bytes": fmt.Sprint(keepSegments * segmentBytes),
	"log.retention.check.interval.ms": "500", "log.segment.delete.delay.ms": "0", "log.initial.task.delay.ms": "500"}

// atOnce lets a group form without waiting for more members.
var atOnce = map[string]string{"group.initial.rebalance.delay.ms": "0"}

// variant is a subject under one setting.
type variant struct {
	label string
	process.Subject
	settings map[string]string
}

// variants are the brokers that every produce row compares.
func (r *run) variants(flushing bool) []variant {
	out := []variant{
		{"troupe os", r.troupe, map[string]string{"log.durability": "os"}},
		{"troupe disk", r.troupe, map[string]string{"log.durability": "disk"}},
	}
	if r.kafka != nil {
		out = append(out, variant{"kafka", *r.kafka, nil})
		if flushing {
			out = append(out, variant{flushingKafka, *r.kafka, map[string]string{"log.flush.interval.messages": "1"}})
		}
	}
	return r.wanted(out)
}

// plain are the brokers with their defaults.
func (r *run) plain() []variant {
	out := []variant{{"troupe", r.troupe, nil}}
	if r.kafka != nil {
		out = append(out, variant{"kafka", *r.kafka, nil})
	}
	return r.wanted(out)
}

func (r *run) wanted(all []variant) (out []variant) {
	for _, v := range all {
		if r.wants(v.label) {
			out = append(out, v)
		}
	}
	return out
}

// fresh is a data directory that is not there yet.
func (r *run) fresh() string {
	os.RemoveAll(r.data())
	return r.data()
}

func (r *run) data() string { return filepath.Join(r.work, "data") }

// with starts the variant on a fresh directory for as long as measure takes. One broker at a time: two would share the cores.
func (r *run) with(v variant, settings map[string]string, measure func(b *process.Broker, c *client) error) error {
	all := maps.Clone(v.settings)
	if all == nil {
		all = map[string]string{}
	}
	maps.Copy(all, settings)
	dir := r.fresh()
	defer os.RemoveAll(dir)
	b, err := process.Start(v.Subject, dir, all)
	if err != nil {
		return err
	}
	defer b.Stop()
	c, err := dial(b.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	return measure(b, c)
}

// each is with for one variant after the other.
func (r *run) each(variants []variant, settings map[string]string, measure func(v variant, b *process.Broker, c *client) error) error {
	for _, v := range variants {
		if err := r.with(v, settings, func(b *process.Broker, c *client) error { return measure(v, b, c) }); err != nil {
			return err
		}
	}
	return nil
}

// produceVariants runs the load against every variant. The limit, if wanted, is taken anew beside every measurement.
func (r *run) produceVariants(row string, load produceLoad, limit string) error {
	return r.each(r.variants(true), rolling, func(v variant, b *process.Broker, c *client) error {
		return r.produceRounds(row, v.label, c, load, limit, b)
	})
}

func (r *run) produceRounds(row, label string, c *client, load produceLoad, limit string, brokers ...*process.Broker) error {
	if err := c.ready(load.Topic, load.Partitions); err != nil {
		return err
	}
	var err error
	if load.Led, err = c.ledBy(load.Topic, brokers); err != nil {
		return err
	}
	warm := load
	warm.Warm, warm.For = r.warmUp(label), time.Second
	if _, err := warm.run(brokers...); err != nil {
		return err
	}
	for round := range r.rounds {
		var top throughput
		var err error
		if limit != "" {
			if top, err = limitProduce(limit, r.work, load.Conns, r.span/4, r.span/2); err != nil {
				return err
			}
			r.report.add(row, "limit", top.sample())
		}
		if limit == "sink" {
			disk, err := limitDisk(r.work, int(load.Partitions), r.span/2)
			if err != nil {
				return err
			}
			r.report.add(row, "limit of the disk", sample{"MB/s": disk})
		}
		load.Warm, load.For = r.span/2, r.span
		got, err := load.run(brokers...)
		if err != nil {
			return err
		}
		s := sample{"MB/s": got.MBps, "M records/s": got.RecordsPS / 1e6, "CPU s/GB": got.CPUPerGB, "p50 ms": got.P50, "p99 ms": got.P99,
			"p999 ms": got.P999, "RSS MB": float64(got.RSSBytes) / 1e6}
		if limit != "" {
			s["of limit"] = got.MBps / top.MBps
		}
		r.report.add(row, label, s)
		r.progress("%s %s round %d/%d: %.0f MB/s, %.2f M records/s, %.2f CPU s/GB, p50 %.2f p99 %.2f ms, limit %.0f MB/s", row, label, round+1, r.rounds,
			got.MBps, got.RecordsPS/1e6, got.CPUPerGB, got.P50, got.P99, top.MBps)
	}
	return nil
}

// warmUp is how long a subject runs before its first measurement: a JVM needs a minute to reach its speed.
func (r *run) warmUp(label string) time.Duration {
	if label[0] == 'k' {
		return max(12*r.span, 20*time.Second)
	}
	return r.span
}

func (r *run) produceRow() error {
	return r.produceVariants("produce 256 KiB", produceLoad{Topic: "load", Partitions: 8, BatchBytes: 256 << 10, Conns: 2, Depth: 8}, "sink")
}

func (r *run) smallRow() error {
	for _, kib := range []int{16, 4} {
		load := produceLoad{Topic: "load", Partitions: 8, BatchBytes: kib << 10, Conns: 2, Depth: 64}
		if err := r.produceVariants(fmt.Sprintf("produce %d KiB", kib), load, ""); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) manyRow() error {
	return r.produceVariants("1,000 partitions 16 KiB", produceLoad{Topic: "load", Partitions: manyFiles, BatchBytes: manyBatch, Conns: 2, Depth: 64}, "many-sink")
}

func (r *run) fetchRow() error {
	settings := map[string]string{"fetch.max.bytes": fmt.Sprint(64 << 20)}
	return r.each(r.variants(false), settings, func(v variant, b *process.Broker, c *client) error {
		load, err := store(c, "stored")
		if err == nil {
			err = r.fetchRounds(v.label, b, load)
		}
		if err != nil {
			return err
		}
		return r.catchUpRounds(v.label, b, c, load)
	})
}

func (r *run) fetchRounds(label string, b *process.Broker, load fetchLoad) error {
	warm := load
	warm.Warm, warm.For = r.warmUp(label)/2, time.Second
	if _, err := warm.run(b); err != nil {
		return err
	}
	for round := range r.rounds {
		top, err := limitFetch(r.work, nil, load.Conns, r.span/4, r.span/2)
		if err != nil {
			return err
		}
		load.Warm, load.For = r.span/2, r.span
		got, err := load.run(b)
		if err != nil {
			return err
		}
		r.report.add("fetch 256 KiB", "limit", top.sample())
		shown := got.sample()
		shown["of limit"] = got.MBps / top.MBps
		r.report.add("fetch 256 KiB", label, shown)
		r.progress("fetch %s round %d/%d: %.0f MB/s of %.0f, %.2f CPU s/GB", label, round+1, r.rounds, got.MBps, top.MBps, got.CPUPerGB)
	}
	return nil
}

// store fills a topic with a GiB of whole batches, and returns the load that reads them.
func store(c *client, topic string) (fetchLoad, error) {
	batch, records := encodeBatch(256 << 10)
	load := fetchLoad{Topic: topic, Partitions: 8, PartitionBatch: 512, MaxBytes: 8 << 20, Conns: 2, BatchBytes: len(batch), BatchRecords: records}
	return load, fill(c, load, batch)
}

func fill(c *client, load fetchLoad, batch []byte) error {
	if err := c.ready(load.Topic, load.Partitions); err != nil {
		return err
	}
	for p := range load.Partitions {
		frame := produceFrame(load.Topic, p, batch)
		for range load.PartitionBatch {
			c.conn.SetDeadline(time.Now().Add(time.Minute))
			if _, err := c.conn.Write(frame); err != nil {
				return err
			}
			body, err := readFrame(c.r, nil)
			if err != nil {
				return err
			}
			if code := produceError(body, len(load.Topic)); code != 0 {
				return fmt.Errorf("storing: error code %d", code)
			}
		}
	}
	return nil
}

// pace is a rate of records a second, under the name of its row.
type pace struct {
	row  string
	rate int
}

func paces(row string, rates ...int) (out []pace) {
	for _, rate := range rates {
		out = append(out, pace{fmt.Sprintf("%s %d/s", row, rate), rate})
	}
	return out
}

// latencyRow begins with Apache Kafka, whose maximum says how fast the last three are.
func (r *run) latencyRow() error {
	all, variants := paces("end to end", 1_000, 20_000, 50_000, 100_000), r.variants(false)
	slices.Reverse(variants)
	return r.each(variants, nil, func(v variant, b *process.Broker, c *client) error {
		if err := r.warmEndToEnd(v.label, c, b); err != nil {
			return err
		}
		if v.Name == "kafka" {
			most, err := saturate(b, "latency", r.warmUp(v.label)/4, r.span)
			if err != nil {
				return err
			}
			for _, percent := range []int{25, 50, 75} {
				all = append(all, pace{fmt.Sprintf("end to end at %d %% of Kafka's maximum", percent), most * percent / 100})
			}
			r.report.Notes[all[len(all)-1].row] = fmt.Sprintf("the maximum is %d records/s,\n"+
				"measured with 1 KB records, one producer and one consumer.", most)
		}
		return r.endToEndRounds(v.label, all, b)
	})
}

func (r *run) warmEndToEnd(label string, c *client, b *process.Broker) error {
	if err := c.ready("latency", 8); err != nil {
		return err
	}
	_, err := endToEnd(b, "latency", 20_000, r.warmUp(label), time.Second)
	return err
}

func (r *run) endToEndRounds(label string, all []pace, brokers ...*process.Broker) error {
	for round := range r.rounds {
		for _, p := range all {
			before := readTicks()
			got, err := endToEnd(brokers[0], "latency", p.rate, r.span/2, r.span)
			if err != nil {
				return err
			}
			rss := float64(rssOf(brokers)) / 1e6
			r.report.add(p.row, label, sample{"p50 ms": got.P50, "p99 ms": got.P99, "p999 ms": got.P999, "RSS MB": rss, "stolen %": readTicks().stolenSince(before)})
			r.progress("%s %s round %d/%d: p50 %.2f p99 %.2f p99.9 %.2f ms, RSS %.0f MB", p.row, label, round+1, r.rounds, got.P50, got.P99, got.P999, rss)
		}
	}
	return nil
}

func (r *run) clientRow() error {
	discard, err := startHelper("discard", filepath.Join(r.work, "discard"))
	if err != nil {
		return err
	}
	defer discard.Kill()
	return r.each(r.variants(false), rolling, func(v variant, b *process.Broker, c *client) error { return r.clientRounds(v.label, b, discard, c) })
}

func (r *run) clientRounds(label string, b, discard *process.Broker, c *client) error {
	if err := c.ready("client", 8); err != nil {
		return err
	}
	if _, err := clientProduce(b, "client", r.warmUp(label)); err != nil {
		return err
	}
	for round := range r.rounds {
		top, err := clientProduce(discard, "client", r.span)
		if err != nil {
			return err
		}
		got, err := clientProduce(b, "client", r.span)
		if err != nil {
			return err
		}
		r.report.add("franz-go producer", "discard", sample{"MB/s": top.PerSecond * valueBytes / 1e6})
		r.report.add("franz-go producer", label, sample{"MB/s": got.PerSecond * valueBytes / 1e6, "of limit": got.PerSecond / top.PerSecond})
		r.progress("franz-go %s round %d/%d: %.2f M records/s of %.2f", label, round+1, r.rounds, got.PerSecond/1e6, top.PerSecond/1e6)
	}
	return r.librariesRounds(label, b, "client")
}
