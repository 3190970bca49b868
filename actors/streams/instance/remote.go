package instance

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

const (
	// excerptMost bounds what one instance asks of another, in bytes.
	excerptMost = 1 << 20
	// answerMost bounds the values that it is given, in bytes. In JSON, with what was asked, they take less than twice that.
	answerMost = 32 << 20
	// excerptRounds bounds how often: the key of a row may be made of another row.
	excerptRounds = 8
)

// excerpt is some rows of the stores of a task, all of one commit. It is what instances ask each other for: a table is a typed function of stores, which
// the one who asks has, too. That function is given the excerpt as its state.Backend, and what it misses there is asked for, with all that it found.
type excerpt struct {
	Topology string // protocolName
	Task     taskID
	Latest   map[string]int64                 // by store
	Rows     map[string]map[string]*state.Row // by store and key, in hexadecimal; nil: there is none, or it is asked for
	missed   bool
}

// Open implements state.Backend.
func (e *excerpt) Open(s state.Spec) (state.Base, int64, error) {
	latest, ok := e.Latest[s.Name]
	if !ok {
		latest, e.missed = state.None, true
	}
	if e.Rows[s.Name] == nil {
		e.Rows[s.Name] = map[string]*state.Row{}
	}
	return excerpted{e, s.Name}, latest, nil
}

// Offset implements state.Backend.
func (e *excerpt) Offset(string) (int64, bool) { return 0, false }

// Apply implements state.Backend.
func (e *excerpt) Apply([]state.Committed) error { return errors.ErrUnsupported }

// Close implements state.Backend.
func (e *excerpt) Close() error { return nil }

// excerpted is the state.Base of one store.
type excerpted struct {
	*excerpt
	store string
}

// Get implements state.Base.
func (e excerpted) Get(key []byte) (state.Row, bool) {
	row, asked := e.Rows[e.store][hex.EncodeToString(key)]
	if !asked {
		e.Rows[e.store][hex.EncodeToString(key)], e.missed = nil, true
	}
	return *or(row, &state.Row{}), row != nil
}

// Scan implements state.Base. No table is looked into that way.
func (e excerpted) Scan(_, _ []byte, _ func([]byte, state.Row) bool) bool {
	panic("the stores of another instance cannot be scanned")
}

// fill puts into an excerpt what a task has committed.
func (e *excerpt) fill(t *work) (err error) {
	defer rescue(&err)
	e.Latest = map[string]int64{}
	size := 0
	for _, spec := range t.part.Stores {
		var base state.Base
		if base, e.Latest[spec.Name], err = t.backend.Open(spec); err != nil {
			return err
		}
		for text := range e.Rows[spec.Name] {
			key, err := hex.DecodeString(text)
			if err != nil {
				return err
			}
			e.Rows[spec.Name][text] = nil
			if row, ok := base.Get(key); ok {
				if size += len(row.Value); size > answerMost {
					return fmt.Errorf("the rows have more than %d bytes", answerMost)
				}
				e.Rows[spec.Name][text] = &state.Row{Value: bytes.Clone(row.Value), Timestamp: row.Timestamp}
			}
		}
	}
	return nil
}

// owner returns the endpoint of the other instance that has a task, or "" if none is known.
func (i *Instance) owner(id taskID) (endpoint string) {
	for _, d := range i.doors {
		if s := d.seat.Load(); s != nil && s.ctx.Err() == nil {
			endpoint = or(endpoint, s.endpoint(id))
		}
	}
	if endpoint == i.endpoint {
		return ""
	}
	return endpoint
}

// lookElsewhere calls look with the stores of a task that another instance has.
func (i *Instance) lookElsewhere(ctx context.Context, id taskID, look func(state.Backend) error) error {
	endpoint := i.owner(id)
	if endpoint == "" {
		return ErrElsewhere
	}
	e := &excerpt{Topology: protocolName(i.Topology), Task: id, Rows: map[string]map[string]*state.Row{}}
	for range excerptRounds {
		e.missed = false
		if err := look(e); !e.missed {
			return err
		}
		if err := i.fetch(ctx, endpoint, e); err != nil {
			return fmt.Errorf("querying %s, the expected owner of task %s: %w: %w", endpoint, id, err, ErrElsewhere)
		}
	}
	return fmt.Errorf("querying %s: the lookup needs different rows on each attempt: %w", endpoint, ErrElsewhere)
}

func (i *Instance) fetch(ctx context.Context, endpoint string, e *excerpt) error {
	for _, rows := range e.Rows { // the answer has them again, and they may be more than excerptMost
		for key := range rows {
			rows[key] = nil
		}
	}
	err := i.post(ctx, endpoint, "/rows", e, e)
	if err == nil && e.Rows == nil {
		err = errors.New("the response has no rows")
	}
	return err
}

// post sends a request to another instance.
func (i *Instance) post(ctx context.Context, endpoint, path string, request, response any) error {
	body, _ := json.Marshal(request) // of strings, bytes and numbers
	// The endpoint is what another member has said: it chooses a host and no more, also not by a redirect.
	to := url.URL{Scheme: "http", Host: endpoint, Path: path}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := httpclient.New(httpclient.Options{Transport: i.transport, ResponseMax: 2 * answerMost}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(resp.Body, 256))
		return fmt.Errorf("%s: %s", resp.Status, strings.TrimSpace(string(why)))
	}
	return json.NewDecoder(resp.Body).Decode(response)
}

// serveRows answers another instance. It asks no third one.
func (i *Instance) serveRows(w http.ResponseWriter, r *http.Request) {
	e := &excerpt{}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, excerptMost)).Decode(e); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	err := errors.New("this instance runs a different topology")
	if e.Topology == protocolName(i.Topology) {
		err = i.ask(r.Context(), e.Task, e.fill)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
		return
	}
	serveJSON(w, e)
}
