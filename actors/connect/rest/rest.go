package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/textfile"
)

const (
	// bodyMax bounds a request, in bytes: a configuration must fit into a record.
	bodyMax = 1 << 20
	// answerMax bounds what another worker answers, in bytes.
	answerMax = 64 << 20
	// requestMax bounds the time that a request may take, as in Kafka Connect.
	requestMax = 90 * time.Second
	// hearsayWait is for how long a worker waits to read what the leader has written for it.
	hearsayWait = 5 * time.Second
)

// Options are what the interface shows.
type Options struct {
	Herder worker.Herder
	Levels *Levels
	// Admit says whether who has this address at the other end of a connection is served. nil: everybody is.
	Admit func(local, remote net.Addr) bool
	// Users are those who are served, by HTTP's basic authentication. "": nobody is asked who he is.
	Users Users
	// Failures slows down who guesses their passwords. Users cannot be without it.
	Failures LoginFailures
	// Client asks other workers; nil: http.DefaultClient.
	Client *http.Client
	Log    *slog.Logger
}

type server struct {
	Options
	mux   *http.ServeMux
	began time.Time

	guessed, unreadable seldom // passwords; the file of users
}

// answer is what a request gets. A body of nil is none.
type answer struct {
	status   int
	location string
	body     any
}

// New serves the interface.
func New(o Options) http.Handler {
	s := &server{Options: o, mux: http.NewServeMux(), began: time.Now()}
	s.Client = httpclient.Adopt(s.Client)
	for pattern, do := range s.routes() {
		s.mux.Handle(pattern, s.serve(do))
	}
	s.mux.Handle("GET /metrics", metrics(s.Herder))
	s.mux.HandleFunc("POST /connectors/{name}/verify/{sink}", s.verify)
	s.mux.HandleFunc("POST /connectors/{name}/verify", s.verify)
	sites := http.NewCrossOriginProtection()
	sites.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		write(w, failed(http.StatusForbidden, "Cross-origin requests are not allowed"))
	}))
	return sites.Handler(http.HandlerFunc(s.route))
}

func (s *server) routes() map[string]func(*http.Request) (answer, error) {
	return map[string]func(*http.Request) (answer, error){
		"GET /{$}":    s.root,
		"GET /health": s.health,

		"GET /connectors":                              s.list,
		"POST /connectors":                             s.create,
		"GET /connectors/{name}":                       s.describe,
		"DELETE /connectors/{name}":                    s.delete,
		"GET /connectors/{name}/config":                s.config,
		"PUT /connectors/{name}/config":                s.configure,
		"PATCH /connectors/{name}/config":              s.patch,
		"GET /connectors/{name}/status":                s.status,
		"GET /connectors/{name}/progress":              s.progress,
		"POST /connectors/{name}/restart":              s.restart,
		"PUT /connectors/{name}/pause":                 s.turn(worker.StatePaused, http.StatusAccepted),
		"PUT /connectors/{name}/resume":                s.turn(worker.StateRunning, http.StatusAccepted),
		"PUT /connectors/{name}/stop":                  s.turn(worker.StateStopped, http.StatusNoContent),
		"GET /connectors/{name}/tasks":                 s.tasks,
		"GET /connectors/{name}/tasks/{task}/status":   s.taskStatus,
		"POST /connectors/{name}/tasks/{task}/restart": s.restartTask,
		"GET /connectors/{name}/topics":                s.topics,
		"PUT /connectors/{name}/topics/reset":          s.forgetTopics,
		"GET /connectors/{name}/offsets":               s.offsets,
		"PATCH /connectors/{name}/offsets":             s.alterOffsets,
		"DELETE /connectors/{name}/offsets":            s.resetOffsets,

		"GET /connector-plugins":                         s.plugins,
		"GET /connector-plugins/{class}/config":          s.pluginConfig,
		"PUT /connector-plugins/{class}/config/validate": s.validate,

		"GET /admin/loggers":          s.loggers,
		"GET /admin/loggers/{logger}": s.logger,
		"PUT /admin/loggers/{logger}": s.setLogger,
	}
}

// route turns away who may not be here, and what has no path, in the form of all errors.
func (s *server) route(w http.ResponseWriter, r *http.Request) {
	if why := s.stranger(r); why != "" {
		write(w, failed(http.StatusForbidden, why))
		return
	}
	switch s.login(r) {
	case http.StatusOK:
	case http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "10")
		write(w, failed(http.StatusTooManyRequests, "Too many failed authentication attempts from this address: try again in a few seconds"))
		return
	default:
		w.Header().Set("WWW-Authenticate", `Basic realm="KafkaConnect", charset="UTF-8"`)
		write(w, failed(http.StatusUnauthorized, "User cannot access the resource."))
		return
	}
	if len(r.URL.Path) > 1 && strings.HasSuffix(r.URL.EscapedPath(), "/") { // %2F belongs to a name
		r.URL.Path, r.URL.RawPath = strings.TrimSuffix(r.URL.Path, "/"), strings.TrimSuffix(r.URL.RawPath, "/")
	}
	h, pattern := s.mux.Handler(r)
	if pattern != "" {
		s.mux.ServeHTTP(w, r)
		return
	}
	turned := refusal{header: w.Header(), status: http.StatusNotFound}
	h.ServeHTTP(&turned, r)
	write(w, failed(turned.status, fmt.Sprintf("HTTP %d %s", turned.status, http.StatusText(turned.status))))
}

// refusal is how a ServeMux turns a request away, without its text.
type refusal struct {
	header http.Header
	status int
}

func (r *refusal) Header() http.Header         { return r.header }
func (r *refusal) Write(b []byte) (int, error) { return len(b), nil }
func (r *refusal) WriteHeader(status int)      { r.status = status }

// stranger says why who asks is not served. A name that is neither this machine's nor an address may be that of a page in a browser here, which resolves to
// this machine.
func (s *server) stranger(r *http.Request) string {
	if s.Admit == nil {
		return ""
	}
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	remote, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !s.Admit(local, net.TCPAddrFromAddrPort(remote)) {
		return "This worker accepts only local requests because authentication is off: configure users (rest.basic.auth.file), or start it with --open to allow anyone who can reach its port"
	}
	host := r.Host
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err != nil && !strings.EqualFold(host, "localhost") {
		return "This worker accepts only local requests addressed to localhost or an IP address: configure users (rest.basic.auth.file), or start it with --open to allow anyone who can reach its port"
	}
	return ""
}

// serve answers one kind of request.
func (s *server) serve(do func(*http.Request) (answer, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), requestMax)
		defer cancel()
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
		if err != nil {
			err = &worker.Refusal{Status: http.StatusRequestEntityTooLarge, Message: fmt.Sprintf("The request is unreadable or exceeds %d bytes: %v", bodyMax, err)}
			s.refuse(w, r, err)
			return
		}
		r = r.WithContext(ctx)
		r.Body = io.NopCloser(bytes.NewReader(body))
		a, err := do(r)
		var refused *worker.Refusal
		if errors.As(err, &refused) && refused.Leader != "" {
			a, err = s.forward(r, refused.Leader, body)
		}
		if err != nil {
			s.refuse(w, r, err)
			return
		}
		write(w, a)
	}
}

func (s *server) refuse(w http.ResponseWriter, r *http.Request, err error) {
	e := Error{http.StatusInternalServerError, err.Error()}
	var refused *worker.Refusal
	if errors.As(err, &refused) {
		e.Code = refused.Status
	} else if errors.Is(err, context.DeadlineExceeded) {
		e.Message = fmt.Sprintf("Request timed out after %v: %v", requestMax, err)
	}
	if e.Code == http.StatusInternalServerError {
		s.Log.Warn("a request failed", "method", r.Method, "path", r.URL.Path, "error", secret.Masked(err.Error()))
	}
	write(w, failed(e.Code, secret.Masked(e.Message)))
}

func failed(status int, message string) answer {
	return answer{status: status, body: Error{status, message}}
}

func write(w http.ResponseWriter, a answer) {
	if a.location != "" {
		w.Header().Set("Location", a.location)
	}
	if a.body == nil {
		w.Header().Del("Content-Type")
		w.WriteHeader(a.status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(a.body) // who asked is gone
}

// read takes the body of a request. What it does not know is a mistake.
func read(r *http.Request, what string, into any) error {
	body, _ := io.ReadAll(r.Body) // serve has buffered it
	text, err := textfile.Decode("", body)
	if err == nil {
		_, err = textfile.CheckEscapes([]byte(text))
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	decoder.UseNumber()
	if err == nil {
		err = decoder.Decode(into)
	}
	if err == nil && decoder.More() {
		err = errors.New("unexpected trailing data")
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("the body is empty")
	}
	if err != nil {
		return refuse(http.StatusBadRequest, "The body of the request must be %s in JSON: %v", what, err)
	}
	return nil
}

func refuse(status int, format string, args ...any) error {
	return &worker.Refusal{Status: status, Message: fmt.Sprintf(format, args...)}
}

// forward asks the worker that can decide, unless this request was passed on already: then two take each other for that worker.
func (s *server) forward(r *http.Request, leader string, body []byte) (answer, error) {
	query := r.URL.Query()
	if query.Get("forward") == "false" {
		return answer{}, refuse(http.StatusConflict, "The workers do not agree yet on which of them handles this request; try again in a moment. If this persists, the leader's advertised address is wrong: "+
			"workers on several machines need --open or authentication, and possibly rest.advertised.host.name")
	}
	query.Set("forward", "false")
	a, err := s.ask(r, r.Method, strings.TrimSuffix(leader, "/")+r.URL.EscapedPath()+"?"+query.Encode(), body)
	var made Info
	if raw, _ := a.body.(json.RawMessage); a.status == http.StatusCreated && json.Unmarshal(raw, &made) == nil {
		s.await(r.Context(), made.Name)
	}
	return a, err
}

// await returns when this worker has read of a connector that another has made: who made it asks for it here next. It may have been deleted by then.
func (s *server) await(ctx context.Context, name string) {
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < hearsayWait; time.Sleep(hearsayWait / 1000) {
		if _, err := s.Herder.Info(name); err == nil {
			return
		}
	}
}

// ask has the answer of another worker, to whoever sent r: workers have no login of their own. Source: RestClient.addHeadersToRequest.
func (s *server) ask(r *http.Request, method, url string, body []byte) (answer, error) {
	request, err := http.NewRequestWithContext(r.Context(), method, url, bytes.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	if r.TLS != nil && request.URL.Scheme != "https" && r.Header.Get("Authorization") != "" {
		return answer{}, refuse(http.StatusForbidden, "The worker at %s does not use TLS: credentials are not forwarded to it", request.URL.Host)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header["Authorization"] = r.Header["Authorization"]
	response, err := s.Client.Do(request)
	if err != nil {
		return answer{}, fmt.Errorf("cannot forward the request to the responsible worker: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusUnauthorized {
		return answer{}, refuse(http.StatusForbidden, "The worker at %s rejected this user: all workers of a group need the same users", request.URL.Host)
	}
	a := answer{status: response.StatusCode, location: response.Header.Get("Location")}
	var raw json.RawMessage
	if err := json.NewDecoder(bounded.Body(response.Body, answerMax)).Decode(&raw); err == nil {
		a.body = raw
	} else if !errors.Is(err, io.EOF) {
		return answer{}, fmt.Errorf("invalid response to the request forwarded to the worker at %s: %w", url, err)
	}
	return a, nil
}
