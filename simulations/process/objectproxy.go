package process

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

// ObjectRequest is a kind of S3 request.
type ObjectRequest string

// The kinds of requests. ObjectDelete includes multi-object deletes; ObjectOther is HEAD, bucket location and the
// POSTs of multipart uploads.
const (
	ObjectPut    ObjectRequest = "PUT"
	ObjectGet    ObjectRequest = "GET"
	ObjectList   ObjectRequest = "LIST"
	ObjectDelete ObjectRequest = "DELETE"
	ObjectOther  ObjectRequest = "OTHER"
	// ObjectTableCommit is a PUT of an Iceberg table's metadata file. It is an ObjectPut too.
	ObjectTableCommit ObjectRequest = "COMMIT"
	// ObjectAny stands for all kinds in Count and Fail.
	ObjectAny ObjectRequest = ""
)

// Statuses for Fail that close the connection without a response.
const (
	ObjectDropped    = -1 // the request is not forwarded
	ObjectUnanswered = -2 // the request takes effect
)

// ObjectProxy is a reverse proxy for an S3 server that counts, delays and fails requests. It is safe for concurrent
// use.
type ObjectProxy struct {
	Endpoint string // http://127.0.0.1:PORT

	server    *http.Server
	transport *http.Transport

	mu      sync.Mutex
	latency time.Duration
	counts  map[ObjectRequest]int
	faults  map[ObjectRequest]objectFault
}

type objectFault struct{ status, times int }

// StartObjectProxy starts a proxy on a free port for a loopback endpoint.
func StartObjectProxy(endpoint string) (*ObjectProxy, error) {
	return startObjectProxy(endpoint, ListenLoopback)
}

// StartObjectProxyOn is StartObjectProxy with a fixed port.
func StartObjectProxyOn(endpoint string, port int) (*ObjectProxy, error) {
	return startObjectProxy(endpoint, func() (net.Listener, error) { return net.Listen("tcp", loopback(port)) })
}

func startObjectProxy(endpoint string, listen func() (net.Listener, error)) (*ObjectProxy, error) {
	target, err := url.Parse(endpoint)
	if err != nil || !net.ParseIP(target.Hostname()).IsLoopback() {
		return nil, fmt.Errorf("%q is not a loopback endpoint", endpoint)
	}
	listener, err := listen()
	if err != nil {
		return nil, err
	}
	p := &ObjectProxy{
		Endpoint:  "http://" + listener.Addr().String(),
		transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true},
		counts:    map[ObjectRequest]int{}, faults: map[ObjectRequest]objectFault{},
	}
	forward := &httputil.ReverseProxy{
		Transport: p.transport, BufferPool: &proxyBuffers{},
		Rewrite: func(r *httputil.ProxyRequest) { // keeps the Host header, which is signed
			r.Out.URL.Scheme, r.Out.URL.Host = target.Scheme, target.Host
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, _ error) { failObjectRequest(w, r, 502) },
	}
	p.server = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		latency, status := p.admit(r)
		select {
		case <-r.Context().Done():
			return
		case <-time.After(latency):
		}
		switch status {
		case 0:
			forward.ServeHTTP(w, r)
		case ObjectUnanswered:
			forward.ServeHTTP(httptest.NewRecorder(), r)
			fallthrough
		case ObjectDropped:
			panic(http.ErrAbortHandler)
		default:
			failObjectRequest(w, r, status)
		}
	})}
	go func() { _ = p.server.Serve(listener) }() // until Close
	return p, nil
}

// Close stops the proxy and closes its connections.
func (p *ObjectProxy) Close() {
	_ = p.server.Close()
	p.transport.CloseIdleConnections()
}

// SetLatency delays each later request.
func (p *ObjectProxy) SetLatency(latency time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latency = latency
}

// Fail responds to the next requests of a kind with status, without forwarding them. A negative times means all of
// them, and 0 ends the failures of that kind.
func (p *ObjectProxy) Fail(kind ObjectRequest, status, times int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults[kind] = objectFault{status, times}
}

// Count returns the number of requests of a kind so far, including failed ones.
func (p *ObjectProxy) Count(kind ObjectRequest) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[kind]
}

// admit counts a request and returns its delay and its injected status, or 0.
func (p *ObjectProxy) admit(r *http.Request) (latency time.Duration, status int) {
	kinds := []ObjectRequest{objectRequestKind(r), ObjectAny}
	if kinds[0] == ObjectPut && strings.HasSuffix(r.URL.Path, ".metadata.json") {
		kinds = slices.Insert(kinds, 0, ObjectTableCommit)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range kinds {
		p.counts[k]++
		if fault := p.faults[k]; fault.times != 0 && status == 0 {
			status, p.faults[k] = fault.status, objectFault{fault.status, max(fault.times-1, -1)}
		}
	}
	return p.latency, status
}

func objectRequestKind(r *http.Request) ObjectRequest {
	switch query := r.URL.Query(); {
	case r.Method == http.MethodPut:
		return ObjectPut
	case r.Method == http.MethodDelete || query.Has("delete"):
		return ObjectDelete
	case query.Has("list-type") || query.Has("prefix"):
		return ObjectList
	case r.Method == http.MethodGet && !query.Has("location"):
		return ObjectGet
	}
	return ObjectOther
}

// failObjectRequest responds with the S3 error that is typical of status.
func failObjectRequest(w http.ResponseWriter, r *http.Request, status int) {
	code := map[int]string{
		403: "AccessDenied", 404: "NoSuchKey", 409: "ConditionalRequestConflict", 412: "PreconditionFailed",
		500: "InternalError", 501: "NotImplemented", 502: "BadGateway", 503: "SlowDown",
	}[status]
	if r.Body != nil { // a forwarded request may have none
		_, _ = io.Copy(io.Discard, r.Body)
	}
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>from the test proxy</Message></Error>", code)
}

// proxyBuffers are large, so that the proxy needs few system calls and little of the CPU that it shares.
type proxyBuffers struct{ pool sync.Pool }

func (p *proxyBuffers) Get() []byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, 256<<10)
}

func (p *proxyBuffers) Put(b []byte) { p.pool.Put(&b) }
