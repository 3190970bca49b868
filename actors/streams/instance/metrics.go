package instance

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/streams/sticky"
)

// collector is the metrics of an instance.
type collector struct{ *Instance }

// Describe implements prometheus.Collector. It says nothing, since tasks come and go.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	all, s := meter{to, prometheus.Labels{"application": c.Topology.Name}}, &c.Stats
	all.gauge("streams_tasks", "Active tasks of this instance.", float64(s.Tasks.Load()))
	all.gauge("streams_lag_records", "Offsets between what is processed and where the partitions ended when they were read last.", float64(s.Lag.Load()))
	all.counter("streams_tasks_failed_total", "Tasks that ended by an error of the application.", s.Failed.Load())
	all.counter("streams_records_total", "Records processed, those that were done again included.", s.Records.Load())
	all.counter("streams_records_written_total", "Records written, those of changelogs excluded.", s.Written.Load())
	all.counter("streams_records_dropped_total", "Records that had no key where one is needed, or came too late.", s.Dropped.Load())
	all.counter("streams_records_unread_total", "Records left out since they could not be read.", s.Unread.Load())
	all.counter("streams_records_restored_total", "Records read from changelogs, by tasks and by copies.", s.Restored.Load())
	all.counter("streams_commits_total", "Commits.", s.Commits.Load())
	all.counter("streams_aborts_total", "Times that what was not committed was done again.", s.Aborts.Load())
	all.counter("streams_rejoined_total", "Times that the group was joined again after an error.", s.Renewed.Load())
	all.summary("streams_commit_seconds", "How long commits took, from writing the changelogs to the stores.", s.Commits.Load(), time.Duration(s.Committing.Load()).Seconds())
	seen := map[[2]string]bool{} // workers speak at different times: a task on its way from one to another may be with both
	for _, w := range c.State().Workers {
		for _, t := range w.Tasks {
			if key := [2]string{t.Task, t.Role}; !seen[key] {
				seen[key] = true
				meter{to, prometheus.Labels{"application": c.Topology.Name, "task": t.Task, "role": t.Role}}.task(t)
			}
		}
	}
}

// meter gives metrics that have the same labels.
type meter struct {
	to     chan<- prometheus.Metric
	labels prometheus.Labels
}

func (m meter) task(t TaskState) {
	if t.Changelogs != sticky.Unknown {
		m.gauge("streams_task_restore_records", "Offsets of changelogs that the stores of a task are behind.", float64(t.Changelogs-t.Restored))
	}
	m.gauge("streams_task_store_rows", "Rows in the stores of a task, if they are in memory.", float64(t.Rows))
	m.gauge("streams_task_store_bytes", "Size of the stores of a task, if they are on disk.", float64(t.Bytes))
	if t.Role != sticky.Active.String() {
		return
	}
	m.gauge("streams_task_lag_records", "Offsets that a task has not processed yet, as far as is known.", float64(t.Lag))
	m.gauge("streams_task_lag_seconds", "How old the record is that a task has come to; 0 if it has nothing to do.", t.LagSeconds)
	m.summary("streams_task_process_seconds", "How long a task took for its records since it began here.", t.Records, t.BusySeconds)
}

func (m meter) gauge(name, help string, value float64) {
	m.to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, m.labels), prometheus.GaugeValue, value)
}

func (m meter) counter(name, help string, value int64) {
	m.to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, m.labels), prometheus.CounterValue, float64(value))
}

func (m meter) summary(name, help string, count int64, seconds float64) {
	m.to <- prometheus.MustNewConstSummary(prometheus.NewDesc(name, help, nil, m.labels), uint64(count), seconds, nil)
}
