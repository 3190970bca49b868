package instance

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Handler serves /topology, as text, with ?format=mermaid as a flowchart or with ?format=svg as a picture, and /metrics for Prometheus.
func (i *Instance) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /topology", func(w http.ResponseWriter, r *http.Request) {
		text, kind := i.Topology.String(), "text/plain; charset=utf-8"
		switch r.FormValue("format") {
		case "mermaid":
			text = i.Topology.Mermaid()
		case "svg":
			text, kind = i.Topology.SVG(), "image/svg+xml"
		}
		w.Header().Set("Content-Type", kind)
		_, _ = w.Write([]byte(text))
	})
	mux.Handle("GET /metrics", promhttp.HandlerFor(i.metrics(), promhttp.HandlerOpts{}))
	return mux
}

func (i *Instance) metrics() *prometheus.Registry {
	all, labels := prometheus.NewRegistry(), prometheus.Labels{"application": i.Topology.Name}
	s := &i.Stats
	gauge := func(name, help string, value func() int64) {
		all.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, func() float64 { return float64(value()) }))
	}
	counter := func(name, help string, value func() int64) {
		all.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels}, func() float64 { return float64(value()) }))
	}
	gauge("streams_tasks", "Tasks of this instance.", s.Tasks.Load)
	gauge("streams_lag_records", "Offsets between what is processed and where the partitions ended when they were read last.", s.Lag.Load)
	counter("streams_tasks_failed_total", "Tasks that ended by an error of the application.", s.Failed.Load)
	counter("streams_records_total", "Records processed, those that were done again included.", s.Records.Load)
	counter("streams_records_written_total", "Records written, those of changelogs excluded.", s.Written.Load)
	counter("streams_records_dropped_total", "Records that had no key where one is needed, or came too late.", s.Dropped.Load)
	counter("streams_records_unread_total", "Records left out since they could not be read.", s.Unread.Load)
	counter("streams_commits_total", "Commits.", s.Commits.Load)
	counter("streams_aborts_total", "Times that what was not committed was done again.", s.Aborts.Load)
	counter("streams_rejoined_total", "Times that the group was joined again after an error.", s.Renewed.Load)
	return all
}
