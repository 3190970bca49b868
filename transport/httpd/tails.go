package httpd

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/partition"
)

// tailMetrics describe the write path of each log directory.
type tailMetrics struct {
	unwritten, limit, direct *prometheus.GaugeVec
	waits                    *prometheus.CounterVec
}

func newTailMetrics(registry *prometheus.Registry, disks []Disk) tailMetrics {
	labels := []string{"dir"}
	gauge := func(name, help string) *prometheus.GaugeVec {
		return prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	}
	m := tailMetrics{
		unwritten: gauge("troupe_log_tail_unwritten_bytes", "Memory of records that their segments do not have yet."),
		limit:     gauge("troupe_log_tail_limit_bytes", "The log directory's share of log.tail.memory.bytes."),
		direct:    gauge("troupe_log_direct_io", "1 if large writes to segments bypass the page cache."),
		waits: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "troupe_log_tail_waits_total", Help: "Times that a replica waited for memory before an append.",
		}, labels),
	}
	registry.MustRegister(m.unwritten, m.limit, m.direct, m.waits)
	for _, d := range disks {
		m.set(partition.TailReport{Dir: d.Dir})
	}
	return m
}

// Tails takes a report on a log directory; it is the partition package's hook.
func (m *Metrics) Tails(r partition.TailReport) { m.tails.set(r) }

func (m tailMetrics) set(r partition.TailReport) {
	direct := 0.0
	if r.Direct {
		direct = 1
	}
	m.direct.WithLabelValues(r.Dir).Set(direct)
	m.unwritten.WithLabelValues(r.Dir).Set(float64(r.UnwrittenBytes))
	m.limit.WithLabelValues(r.Dir).Set(float64(r.LimitBytes))
	m.waits.WithLabelValues(r.Dir).Add(float64(r.Waits))
}
