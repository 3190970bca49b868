package tables

import (
	"bytes"
	"cmp"
	"io"
	"log/slog"
	"net/http"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/schemaregistry"
)

// registry passes requests to the node's schema registry without a listener. They may read every subject.
type registry struct{ handler http.Handler }

func newRegistry(n *node.Node, log *slog.Logger) registry {
	return registry{schemaregistry.NewHandler(schemaregistry.Config{Store: n.Schemas(), Guard: reader{}, Logger: log})}
}

func (r registry) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.Body = cmp.Or[io.ReadCloser](request.Body, http.NoBody)
	w := &response{header: http.Header{}}
	r.handler.ServeHTTP(w, request)
	return &http.Response{StatusCode: cmp.Or(w.status, http.StatusOK), Header: w.header, Body: io.NopCloser(w)}, nil
}

type response struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *response) Header() http.Header    { return w.header }
func (w *response) WriteHeader(status int) { w.status = status }

type reader struct{}

func (r reader) Authenticate(*http.Request) (schemaregistry.Caller, error) { return r, nil }
func (reader) Audit(string, protocol.ACLOperation, string, int)            {}

func (reader) Allowed(op protocol.ACLOperation, _ string) bool {
	return op == protocol.ACLRead || op == protocol.ACLDescribe
}
