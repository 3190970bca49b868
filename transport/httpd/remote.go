package httpd

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/partition"
)

// remoteMetrics reports tiered storage. A broker without a store has only troupe_remote_problems, while it has one.
func remoteMetrics(out chan<- prometheus.Metric, s partition.RemoteStatus) {
	if !s.Configured && len(s.Problems) == 0 {
		return
	}
	open := map[partition.RemoteProblemKind]float64{}
	for _, p := range s.Problems {
		open[p.Kind]++
	}
	problems := row{"troupe_remote_problems", "Open problems of tiered storage on this broker.", []string{"kind"}}
	for _, kind := range partition.RemoteProblemKinds() {
		problems.gauge(out, open[kind], string(kind))
	}
	if !s.Configured {
		return
	}
	requests := row{"troupe_remote_requests_total", "Requests to the object store.", []string{"operation"}}
	failed := row{"troupe_remote_errors_total", "Failed requests to the object store.", []string{"operation"}}
	for op, n := range s.Requests {
		requests.counter(out, float64(n), op)
		failed.counter(out, float64(s.Errors[op]), op)
	}
	counter := func(name, help string, v int64) { row{name: name, help: help}.counter(out, float64(v)) }
	gauge := func(name, help string, v float64) { row{name: name, help: help}.gauge(out, v) }
	counter("troupe_remote_uploaded_bytes_total", "Bytes uploaded to the object store.", s.Uploaded)
	counter("troupe_remote_downloaded_bytes_total", "Bytes downloaded from the object store.", s.Downloaded)
	counter("troupe_remote_repaired_bytes_total", "Bytes of lost records taken from the backup.", s.Repaired)
	counter("troupe_remote_cache_hits_total", "Remote chunks that were read ahead of their reader.", s.CacheHits)
	counter("troupe_remote_cache_misses_total", "Remote chunks that a reader had to wait for.", s.CacheMisses)
	gauge("troupe_remote_cache_bytes", "Size of the download cache, in bytes.", float64(s.CacheBytes))
	gauge("troupe_remote_size_bytes", "Bytes of all logs in the object store; the same on all brokers.",
		float64(s.Bytes))
	gauge("troupe_remote_pending_bytes", "Bytes that wait for upload from this broker.", float64(s.PendingBytes))
	gauge("troupe_remote_upload_lag_seconds", "Time since this broker's uploads had last caught up.",
		s.UploadLag.Seconds())
}
