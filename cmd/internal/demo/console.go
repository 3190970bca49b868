package demo

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/adminapi"
)

// serveConsole serves on port or, if that is 0, on the default port or any other.
func serveConsole(port uint16, c *cluster, p *probe, app *application) (url string, stop func(), err error) {
	address := ""
	if port != 0 {
		address = fmt.Sprint("127.0.0.1:", port)
	}
	config := adminapi.Config{
		Kafka:    admin.Config{Brokers: c.ports.brokers(), Version: shell.Version},
		Registry: adminapi.Upstream{URL: func() string { return c.live(c.ports.registries()) }},
		Demo:     routes(c, p, app),
	}
	if withConnect {
		config.Connect.URL = c.workerURL
	}
	url, stop, err = server.ServeConsole(address, config)
	if failure, ok := errors.AsType[*problem.Error](err); ok {
		failure.Next = "another --console-port"
	}
	return url, stop, err
}

// routes serves /api/v1/demo. The API server applies its guards first.
func routes(c *cluster, p *probe, app *application) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v1/demo", func(w http.ResponseWriter, _ *http.Request) {
		nodes, kills := c.status()
		c.mu.Lock()
		sourcePID := c.sourcePID
		c.mu.Unlock()
		respond(w, http.StatusOK, object{"nodes": nodes, "kills": kills, "source_pid": sourcePID,
			"downtime_ms": downtime.Milliseconds(), "verifier": p.status(), "application": app.status()})
	})
	mux.Handle("POST /api/v1/demo/nodes/{id}/kill", nodeAction(c.kill))
	mux.Handle("POST /api/v1/demo/nodes/{id}/restart", nodeAction(c.restart))
	mux.HandleFunc("POST /api/v1/demo/application/kill", func(w http.ResponseWriter, r *http.Request) {
		serveAction(w, r, func(dryRun bool) (any, error) {
			err := app.kill(dryRun)
			return app.status(), err
		})
	})
	return mux
}

type nodeAction func(id int32, dryRun bool) (node, error)

func (act nodeAction) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, err := strconv.Atoi(r.PathValue("id"))
	if err != nil || id < 1 || id > nodeCount {
		refuse(w, http.StatusNotFound, problem.Usage("use 1, 2 or 3", "the demo has no node %q", r.PathValue("id")))
		return
	}
	serveAction(w, r, func(dryRun bool) (any, error) { return act(int32(id), dryRun) })
}

func serveAction(w http.ResponseWriter, r *http.Request, act func(dryRun bool) (any, error)) {
	dryRun, valid := map[string]bool{"": false, "dry_run=false": false, "dry_run=true": true}[r.URL.RawQuery]
	if !valid {
		refuse(w, http.StatusBadRequest, problem.Usage("?dry_run=true, or none", "invalid query %q", r.URL.RawQuery))
		return
	}
	result, err := act(dryRun)
	if err != nil {
		refuse(w, http.StatusConflict, err)
		return
	}
	respond(w, http.StatusOK, result)
}

func refuse(w http.ResponseWriter, status int, err error) {
	p := problem.Explain(err)
	respond(w, status, object{"status": status, "what": p.What, "why": p.Why, "next": p.Next})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}
