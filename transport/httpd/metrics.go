package httpd

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/capacity"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// Sources are what metrics are read from, at the moment of a scrape.
type Sources struct {
	Version string
	NodeID  protocol.NodeID
	Actors  func() actors.Stats
	Table   *partition.Table
	Kafka   *api.Metrics
	// ClusterID is the ID of the node's cluster.
	ClusterID string
	// Remote is nil without an object store.
	Remote *partition.RemoteStorage
	// Backups is backup.Operations.BackupStatus; nil shows nothing.
	Backups func() (backup.Status, []backup.Progress)
	// Tables returns the Iceberg tables of the topics whose partition 0 the node leads; nil shows nothing.
	Tables func() []protocol.TableStatus
	// Disks are the log directories, by path.
	Disks []Disk
	// Certificates are those of the listeners that speak TLS; nil shows nothing.
	Certificates func() []Certificate
	// SigningKeys are those of the listeners that accept OAuth tokens; nil shows nothing.
	SigningKeys func() []SigningKeys
	// Clients tells what clients measure; nil shows nothing.
	Clients func() []kafka.ClientMetric
	// Groups and Lags tell of groups and transactions; nil shows nothing.
	Groups *group.Metrics
	Lags   func(ctx context.Context, limit int) (rows []group.Lag, leftOut int)
	// Limits returns the usage of the limits that clients share; nil shows nothing.
	Limits func() []capacity.Usage
	// Cluster tells of the other nodes; the zero value shows nothing.
	Cluster Cluster
	// Conditions returns the conditions that hold on the node, within a second or two; nil shows nothing.
	Conditions func() []condition.Found
	// LoadReports returns the load of the brokers; nil shows nothing.
	LoadReports func() map[protocol.NodeID]placement.Report
	// Monitor knows the progress of disks and links; nil shows nothing. It needs Cluster.Image.
	Monitor *cluster.Images
}

// Certificate is what a listener shows its clients.
type Certificate struct {
	Listener string
	Expires  time.Time
	Stale    bool // there is a newer one that cannot be used
}

// SigningKeys is the state of a listener's JSON Web Key Set.
type SigningKeys struct {
	Listener string
	Usable   int
	Stale    bool // the last fetch failed
}

// Metrics is a registry of its own: nothing else of the process can add to it. What it shows is listed in docs/metrics.md.
type Metrics struct {
	registry *prometheus.Registry
	single   *prometheus.Registry // of single partitions
	fsync    *prometheus.HistogramVec
	failed   *prometheus.CounterVec
	cleaned  *prometheus.CounterVec
	rounds   *prometheus.CounterVec
	dirty    prometheus.Gauge
	damaged  prometheus.Counter
	repaired prometheus.Counter
	shrinks  prometheus.Counter
	expands  prometheus.Counter
	services serviceMetrics
	tails    tailMetrics
	events   *events
}

// NewMetrics registers everything; nothing is computed before a scrape.
func NewMetrics(s Sources) *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(), single: prometheus.NewRegistry(), events: &events{},
		fsync: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "troupe_fsync_duration_seconds", Help: "Duration of a log directory flush: an fdatasync of one log, or one syncfs for many.",
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}, []string{"dir", "how"}),
		failed: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_fsync_failures_total", Help: "Flushes that failed and took logs offline."}, []string{"dir"}),
	}
	m.cleaned = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_compaction_bytes_total", Help: "Bytes that compaction read, wrote and removed."}, []string{"what"})
	m.rounds = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "troupe_compaction_rounds_total", Help: "Log compaction runs, by outcome."}, []string{"end"})
	m.dirty = prometheus.NewGauge(prometheus.GaugeOpts{Name: "troupe_compaction_last_dirty_ratio", Help: "Dirty ratio of the most recently compacted log."})
	m.damaged = prometheus.NewCounter(prometheus.CounterOpts{Name: "troupe_logs_damaged_total", Help: "Logs in which a corrupt batch was found."})
	m.repaired = prometheus.NewCounter(prometheus.CounterOpts{Name: "troupe_logs_repaired_total", Help: "Corrupt logs repaired from other replicas."})
	m.shrinks = prometheus.NewCounter(prometheus.CounterOpts{Name: "troupe_isr_shrinks_total", Help: "ISR shrinks of partitions led by this broker."})
	m.expands = prometheus.NewCounter(prometheus.CounterOpts{Name: "troupe_isr_expands_total", Help: "ISR expansions of partitions led by this broker."})
	s.Disks = slices.Clone(s.Disks)
	for i, d := range s.Disks {
		s.Disks[i] = d.Timely()
	}
	m.registry.MustRegister(m.fsync, m.failed, m.cleaned, m.rounds, m.dirty, m.damaged, m.repaired, m.shrinks, m.expands, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collector{s, &activeTopics{}})
	m.tails = newTailMetrics(m.registry, s.Disks)
	m.services = newServiceMetrics(m.registry)
	m.registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "troupe_acks_one_offsets_lost_total",
		Help: "Offsets that this broker truncated after a failover, up to its last acks=1 response.",
	}, func() float64 { return float64(m.events.acknowledgedLost.Load()) }))
	m.registry.MustRegister(conditions{s.Conditions})
	m.single.MustRegister(single{s})
	for _, d := range s.Disks {
		m.failed.WithLabelValues(d.Dir) // a row that begins with the first failure shows no increase, and there may be no second one
	}
	return m
}

// Handler serves the registry; with ?partitions=true also what is told of single partitions.
func (m *Metrics) Handler() http.Handler {
	options := promhttp.HandlerOpts{MaxRequestsInFlight: 4}
	brief, long := promhttp.HandlerFor(m.registry, options), promhttp.HandlerFor(prometheus.Gatherers{m.registry, m.single}, options)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("partitions") == "true" {
			long.ServeHTTP(w, r)
			return
		}
		brief.ServeHTTP(w, r)
	})
}

// Flushed counts a flush; it is the partition package's hook.
func (m *Metrics) Flushed(f partition.Flush) {
	how := "fdatasync"
	switch {
	case f.All:
		how = "syncfs"
	case f.Journal:
		how = "journal"
	}
	m.fsync.WithLabelValues(f.Dir, how).Observe(f.Took.Seconds())
	m.events.flushed(f)
	if f.Lost {
		m.failed.WithLabelValues(f.Dir).Inc()
	}
}

// Damage counts damaged batches and repairs; it is the partition package's hook.
func (m *Metrics) Damage(repaired bool) {
	if repaired {
		m.repaired.Inc()
	} else {
		m.damaged.Inc()
		m.events.corrupt.Add(1)
	}
}

// InSync counts changes of in-sync sets; it is the partition package's hook.
func (m *Metrics) InSync(more bool) {
	if more {
		m.expands.Inc()
	} else {
		m.shrinks.Inc()
	}
}

// Cleaned counts a round of compaction; it is the partition package's hook.
func (m *Metrics) Cleaned(c partition.Cleaned) {
	if c.Err != nil {
		m.rounds.WithLabelValues("failed").Inc()
		m.events.compactionsFailed.Add(1)
		return
	}
	m.rounds.WithLabelValues("done").Inc()
	m.dirty.Set(c.Ratio)
	m.cleaned.WithLabelValues("read").Add(float64(c.Stats.Read))
	m.cleaned.WithLabelValues("written").Add(float64(c.Stats.Written))
	m.cleaned.WithLabelValues("removed").Add(float64(max(c.Stats.Removed, 0)))
}

// collector reads the sources during a scrape. It describes nothing in advance ("unchecked"): which APIs and errors have rows depends
// on which were used.
type collector struct {
	Sources
	active *activeTopics
}

func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(out chan<- prometheus.Metric) {
	row{"troupe_build_info", "Always 1; the label holds the running version.", []string{"version"}}.gauge(out, 1, c.Version)
	row{"troupe_cluster_info", "Always 1; the label holds the ID of the broker's cluster.", []string{"cluster_id"}}.
		gauge(out, 1, c.ClusterID)
	c.partitions(out)
	c.topics(out)
	c.actors(out)
	c.disks(out)
	c.connections(out)
	c.certificates(out)
	c.signingKeys(out)
	c.requests(out)
	c.clients(out)
	c.groups(out)
	c.limits(out)
	c.cluster(out)
	c.links(out)
	c.load(out)
	c.progress(out)
	remoteMetrics(out, c.Remote.Status(c.Table))
	c.backups(out)
	c.tables(out)
}

// row names a metric and its labels.
type row struct {
	name, help string
	labels     []string
}

func (r row) desc() *prometheus.Desc { return prometheus.NewDesc(r.name, r.help, r.labels, nil) }

func (r row) gauge(out chan<- prometheus.Metric, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(r.desc(), prometheus.GaugeValue, v, labels...)
}

func (r row) counter(out chan<- prometheus.Metric, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(r.desc(), prometheus.CounterValue, v, labels...)
}

func (c collector) partitions(out chan<- prometheus.Metric) {
	led, offline, bytes := 0, 0, int64(0)
	c.Table.Each(func(h *partition.Handle) bool {
		v := h.View()
		switch {
		case v.Err != protocol.None:
			offline++
		case v.Leader:
			led++
		}
		if v.Log != nil {
			bytes += v.Log.Size()
		}
		return true
	})
	row{name: "troupe_partitions", help: "Partition replicas on this broker."}.gauge(out, float64(c.Table.Len()))
	row{name: "troupe_partitions_led", help: "Partitions this node leads."}.gauge(out, float64(led))
	row{name: "troupe_partitions_offline", help: "Offline replicas on this broker: neither readable nor writable."}.gauge(out, float64(offline))
	row{name: "troupe_log_size_bytes", help: "Total size of the logs on this broker, in bytes."}.gauge(out, float64(bytes))
}

func (c collector) actors(out chan<- prometheus.Metric) {
	s := c.Actors()
	row{name: "troupe_actors", help: "Actors alive."}.gauge(out, float64(s.Actors))
	row{name: "troupe_actor_messages_processed_total", help: "Messages handled by actors."}.counter(out, float64(s.Processed))
	row{name: "troupe_actor_dead_letters_total", help: "Actor messages dropped without notifying the sender."}.counter(out, float64(s.DeadLetters))
	row{name: "troupe_actor_refusals_total", help: "Requests rejected by the actor runtime because the mailbox was full or the actor had stopped."}.counter(out, float64(s.Refusals))
	row{name: "troupe_actor_late_replies_total", help: "Responses that arrived after their request had timed out."}.counter(out, float64(s.LateReplies))
	row{name: "troupe_actor_failures_total", help: "Panics; each is a bug."}.counter(out, float64(s.Failures))
}

func (c collector) disks(out chan<- prometheus.Metric) {
	for _, d := range c.Disks {
		free, total, err := d.Space()
		if err != nil {
			continue // the directory is gone, and its partitions say so; or it does not answer
		}
		row{"troupe_disk_free_bytes", "Bytes available to the broker on the file system of a log directory.", []string{"dir"}}.gauge(out, float64(free), d.Dir)
		row{"troupe_disk_total_bytes", "Size of the file system of a log directory, in bytes.", []string{"dir"}}.gauge(out, float64(total), d.Dir)
	}
}

func (c collector) certificates(out chan<- prometheus.Metric) {
	if c.Certificates == nil {
		return
	}
	expires := row{"troupe_certificate_expiry_timestamp_seconds", "When the certificate of a listener expires, in Unix time.", []string{"listener"}}
	stale := row{"troupe_certificate_stale", "1 if a listener's changed certificate files cannot be loaded; it still serves the previous certificate.", []string{"listener"}}
	for _, one := range c.Certificates() {
		expires.gauge(out, float64(one.Expires.Unix()), one.Listener)
		value := 0.0
		if one.Stale {
			value = 1
		}
		stale.gauge(out, value, one.Listener)
	}
}

func (c collector) signingKeys(out chan<- prometheus.Metric) {
	if c.SigningKeys == nil {
		return
	}
	usable := row{"troupe_oauth_signing_keys",
		"Usable keys in the JWKS of a listener; with 0 it refuses every token.", []string{"listener"}}
	stale := row{"troupe_oauth_signing_keys_stale",
		"1 if the last fetch of a listener's JWKS failed.", []string{"listener"}}
	for _, one := range c.SigningKeys() {
		usable.gauge(out, float64(one.Usable), one.Listener)
		value := 0.0
		if one.Stale {
			value = 1
		}
		stale.gauge(out, value, one.Listener)
	}
}

func (c collector) connections(out chan<- prometheus.Metric) {
	k := c.Kafka
	row{name: "troupe_connections", help: "Kafka connections open."}.gauge(out, float64(k.Connections.Load()))
	row{name: "troupe_connections_accepted_total", help: "Kafka connections accepted."}.counter(out, float64(k.ConnectionsAccepted.Load()))
	ended := row{"troupe_connections_ended_total", "Kafka connections closed, by reason.", []string{"reason"}}
	var broken int64
	k.EachEnd(func(e api.End, n int64) {
		ended.counter(out, float64(n), e.String())
		if e != api.EndedByClient && e != api.EndedIdle && e != api.EndedStopping && e != api.EndedRefused {
			broken += n
		}
	})
	row{name: "troupe_connections_refused_total", help: "Kafka connections refused by a connection limit."}.
		counter(out, float64(k.Ends(api.EndedRefused)))
	row{name: "troupe_connections_broken_total", help: "Kafka connections that the broker closed after an error."}.
		counter(out, float64(broken))
	row{name: "troupe_authentications_total", help: "Successful SASL authentications."}.counter(out, float64(k.Authentications.Load()))
	row{name: "troupe_authentications_failed_total", help: "Failed SASL authentications."}.counter(out, float64(k.AuthenticationsFailed.Load()))
	row{name: "troupe_authorizations_denied_total", help: "Client operations denied by the authorizer."}.counter(out, float64(k.Denied.Load()))
	waited := row{"troupe_quota_wait_seconds_total", "Time that clients were throttled, by quota.", []string{"quota"}}
	waits := row{"troupe_quota_waits_total", "Requests and connections throttled, by quota.", []string{"quota"}}
	for key := range protocol.QuotaKeys {
		times, total := k.Throttled(key)
		waited.counter(out, total.Seconds(), key.String())
		waits.counter(out, float64(times), key.String())
	}
	row{name: "troupe_connection_panics_total", help: "Connections closed by a panic; each is a bug."}.counter(out, float64(k.Panics.Load()))
	bytes := row{"troupe_kafka_bytes_total", "Bytes on Kafka connections.", []string{"dir"}}
	bytes.counter(out, float64(k.BytesIn.Load()), "in")
	bytes.counter(out, float64(k.BytesOut.Load()), "out")
	row{name: "troupe_kafka_sendfile_bytes_total", help: "Bytes sent on Kafka connections with zero-copy transfer."}.counter(out, float64(k.BytesSent.Load()))
	row{name: "troupe_produced_records_total", help: "Records accepted on client connections."}.counter(out, float64(k.ProducedRecords.Load()))
	row{name: "troupe_produced_batches_total", help: "Record batches accepted on client connections."}.counter(out, float64(k.ProducedBatches.Load()))
	row{name: "troupe_produced_bytes_total", help: "Bytes of record batches accepted on client connections."}.counter(out, float64(k.ProducedBytes.Load()))
	row{name: "troupe_fetched_bytes_total", help: "Bytes of record batches sent to consumers on client connections."}.counter(out, float64(k.FetchedBytes.Load()))
	row{name: "troupe_unpacking_wait_seconds_total", help: "Time that clients were throttled because of the decompressed size of their batches."}.counter(out, time.Duration(k.UnpackingWaited.Load()).Seconds())
	row{name: "troupe_schema_rejected_batches_total", help: "Record batches rejected by schema validation."}.
		counter(out, float64(k.SchemaRejections.Load()))
	row{name: "troupe_fetches_parked", help: "Fetches waiting for records."}.gauge(out, float64(k.FetchesParked.Load()))
	row{name: "troupe_fetch_sessions", help: "Incremental fetch sessions open."}.gauge(out, float64(k.FetchSessions.Load()))
}

// The buckets of request durations that are shown: 2^i microseconds for i in [bucketFirst, bucketLast], 64 microseconds to 33 seconds.
const (
	bucketFirst = 6
	bucketLast  = 25
)

func (c collector) requests(out chan<- prometheus.Metric) {
	duration := row{"troupe_kafka_request_duration_seconds", "Time from the last byte of a request to its response.", []string{"api"}}.desc()
	requests := row{"troupe_kafka_requests_total", "Requests completed.", []string{"api"}}
	for key := range int16(kmsg.MaxKey + 1) {
		s := c.Kafka.Request(key)
		if s.Count == 0 {
			continue
		}
		name := kmsg.NameForKey(key)
		requests.counter(out, float64(s.Count), name)
		out <- prometheus.MustNewConstHistogram(duration, uint64(s.Count), s.Total.Seconds(), cumulative(s.Latency[:]), name)
	}
	errors := row{"troupe_kafka_errors_total", "Error codes returned, one for each failed part of a request.", []string{"api", "error"}}
	c.Kafka.EachError(func(key, code int16, times int64) {
		errors.counter(out, float64(times), kmsg.NameForKey(key), protocol.Code(code).Name())
	})
}

// clients shows what clients told of themselves.
func (c collector) clients(out chan<- prometheus.Metric) {
	if c.Clients == nil {
		return
	}
	r := row{"troupe_client_metric", "Latest value of a metric pushed by a client, by the client's metric name.", []string{"client_id", "instance_id", "metric"}}
	for _, m := range c.Clients() {
		r.gauge(out, m.Value, m.Client, m.Instance, m.Name)
	}
}

// cumulative turns counts by powers of two of a microsecond into Prometheus' buckets.
func cumulative(counts []int64) map[float64]uint64 {
	out := make(map[float64]uint64, bucketLast-bucketFirst+1)
	var sum uint64
	for i, n := range counts {
		sum += uint64(n)
		if i >= bucketFirst && i <= bucketLast {
			out[(time.Microsecond << i).Seconds()] = sum
		}
	}
	return out
}
