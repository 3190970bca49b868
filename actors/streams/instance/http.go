package instance

import (
	"encoding/json"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Handler serves /topology, as text, with ?format=mermaid as a flowchart or with ?format=svg as a picture; /state, which is State as JSON; and /metrics for
// Prometheus. With Config.Endpoint it gives other instances the rows that Get needs there, at /rows: it asks nobody who he is, so whoever reaches it can read the stores.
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
	mux.HandleFunc("GET /state", func(w http.ResponseWriter, _ *http.Request) { serveJSON(w, i.State()) })
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(collector{i})
	mux.Handle("GET /metrics", promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}))
	if i.endpoint != "" {
		mux.HandleFunc("POST /rows", i.serveRows)
	}
	return mux
}

func serveJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v)
}
