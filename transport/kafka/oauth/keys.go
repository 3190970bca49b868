package oauth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/textfile"
)

const (
	// keysMax bounds what an address answers with, in bytes, and fetchTimeout how long it may take.
	keysMax      = 1 << 20
	fetchTimeout = 10 * time.Second
	// retryMin is the least time between two fetches because of keys that nobody knows.
	retryMin = 2 * time.Second
	// awaitMax bounds how long a token with an unknown key waits for a fetch. It exceeds retryMin, so that tokens of
	// retired keys cannot lock out those of a new one.
	awaitMax = 5 * time.Second
	// fileInterval is how often a file is read for the log and the status. Each authentication reads it too.
	fileInterval = 5 * time.Second
)

// Source says where keys come from: a JSON Web Key Set (RFC 7517) of whoever signs tokens.
type Source struct {
	URL               string        // file://, https:// or http://
	Refresh           time.Duration // sasl.oauthbearer.jwks.endpoint.refresh.ms
	Backoff, MaxPause time.Duration // after a failure: sasl.oauthbearer.jwks.endpoint.retry.backoff.ms and .max.ms
	Logger            *slog.Logger
	Transport         http.RoundTripper // nil: http.DefaultTransport
}

// Keys are the newest that were fetched. Safe on any goroutine.
type Keys struct {
	source   Source
	client   *http.Client
	address  *url.URL
	fetching sync.Mutex             // held during a fetch
	current  atomic.Pointer[keySet] // nil: there are no keys
	loaded   atomic.Bool            // there has been a usable key
	failure  atomic.Pointer[error]  // of the last fetch
	missing  chan struct{}          // a token named a key that is not there
	stop     context.CancelFunc
	ended    chan struct{}
	next     atomic.Pointer[pendingFetch]
}

// pendingFetch is a fetch that has not started. The channels close when the one before it ends, and when it ends.
type pendingFetch struct{ previous, done chan struct{} }

// OpenKeys fetches keys, and keeps them new until Close. Those of a file must be there; an address that does not answer is asked again and again, and until
// then nobody gets in.
func OpenKeys(s Source) (*Keys, error) {
	address, err := url.Parse(s.URL)
	if err != nil {
		return nil, errors.Unwrap(err) // without the URL, which may hold a password
	}
	if address.Scheme == "file" {
		s.Refresh = min(s.Refresh, fileInterval)
	}
	ctx, stop := context.WithCancel(context.Background())
	k := &Keys{source: s, address: address, missing: make(chan struct{}, 1), stop: stop, ended: make(chan struct{})}
	k.client = httpclient.New(httpclient.Options{Transport: s.Transport, Timeout: fetchTimeout})
	err = k.fetch(ctx)
	first := &pendingFetch{make(chan struct{}), make(chan struct{})}
	close(first.previous)
	k.next.Store(first)
	if err != nil && k.inFile() {
		stop()
		return nil, err
	}
	go k.run(ctx, err)
	return k, nil
}

func (k *Keys) inFile() bool { return k.address != nil && k.address.Scheme == "file" }

// shownURL is the URL without the parts that may be secret.
func (k *Keys) shownURL() string {
	return (&url.URL{Scheme: k.address.Scheme, Host: k.address.Host, Path: k.address.Path}).String()
}

// Status is the state of a key source.
type Status struct {
	URL    string // without user and query
	Usable int    // keys that verify tokens now
	Loaded bool   // there has been a usable key since OpenKeys
	Err    error  // why the last fetch failed, or nil
}

// Status does not block.
func (k *Keys) Status() Status {
	s := Status{URL: k.shownURL(), Err: *k.failure.Load()}
	s.Loaded = s.Err == nil || k.loaded.Load()
	if set := k.current.Load(); set != nil {
		s.Usable = set.usable
	}
	return s
}

// Close ends the fetching.
func (k *Keys) Close() {
	k.stop()
	<-k.ended
}

// run fetches when it is time, sooner after err.
func (k *Keys) run(ctx context.Context, err error) {
	defer close(k.ended)
	pause := k.source.Backoff
	var demanded time.Time // when an unknown key last caused a fetch
	for {
		wait := k.source.Refresh
		if err != nil {
			k.source.Logger.Error("cannot fetch the token signing keys (JWKS)", slog.String("url", k.shownURL()),
				slog.Any("error", err), slog.Duration("again", pause))
			wait, pause = pause, min(2*pause, k.source.MaxPause)
		} else {
			pause = k.source.Backoff
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		case <-k.missing:
			select {
			case <-ctx.Done():
				return
			case <-time.After(min(retryMin, k.source.Refresh) - time.Since(demanded)):
			}
			demanded = time.Now()
		}
		select {
		case <-k.missing: // this fetch serves them too
		default:
		}
		done := k.next.Load().done
		k.next.Store(&pendingFetch{done, make(chan struct{})})
		err = k.fetch(ctx)
		close(done)
	}
}

// fetch replaces the keys. As in Kafka, they outlast an endpoint that fails, but not a file that becomes unreadable.
func (k *Keys) fetch(ctx context.Context) error {
	k.fetching.Lock()
	defer k.fetching.Unlock()
	text, err := k.read(ctx)
	if err == nil {
		err = k.take(text)
	}
	switch {
	case err == nil:
		err = k.current.Load().check()
	case k.inFile():
		k.current.Store(nil)
	}
	if err == nil {
		k.loaded.Store(true)
	}
	k.failure.Store(&err)
	return err
}

func (k *Keys) read(ctx context.Context) (text []byte, err error) {
	var body io.ReadCloser
	if k.inFile() {
		body, err = os.Open(k.address.Path)
	} else {
		body, err = k.get(ctx)
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	if text, err = io.ReadAll(io.LimitReader(body, keysMax+1)); err != nil {
		return nil, err
	} else if len(text) > keysMax {
		return nil, fmt.Errorf("the JSON Web Key Set exceeds %d bytes: remove retired keys", keysMax)
	}
	decoded, err := textfile.DecodeLegacy(k.shownURL(), text)
	return []byte(decoded), err
}

// take replaces the keys by those of a well-formed set, even an empty one: that is how a provider revokes its last key.
func (k *Keys) take(text []byte) error {
	if was := k.current.Load(); was != nil && was.text == string(text) {
		return nil
	}
	set, err := parseKeySet(string(text))
	if err != nil {
		return err
	}
	k.current.Store(set)
	if log := k.source.Logger; log != nil {
		for _, note := range set.notes {
			log.Log(context.Background(), note.level, note.message, slog.String("url", k.shownURL()),
				slog.Int("index", note.index), slog.String("kid", note.id), slog.String("reason", note.reason))
		}
	}
	return nil
}

func (k *Keys) get(ctx context.Context) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, k.source.URL, nil)
	if err != nil {
		return nil, err
	}
	resp, err := k.client.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, failed.Err // without the URL: /readyz shows this to unauthenticated clients
	} else if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("the endpoint responded with %s", resp.Status), resp.Body.Close())
	}
	return resp.Body, nil
}

// load returns the keys for a token, or nil. A file is read again, so that a key that was removed from it admits no
// further client.
func (k *Keys) load() *keySet {
	if k == nil {
		return nil
	}
	if k.inFile() {
		_ = k.fetch(context.Background()) // run logs it
	}
	return k.current.Load()
}

// await reports whether verify succeeds with fresh keys: those of the fetch in flight, or else of a new one. It blocks
// for at most awaitMax.
func (k *Keys) await(verify func() bool) bool {
	if k == nil || k.next.Load() == nil || k.inFile() {
		return false
	}
	next, timeout := k.next.Load(), time.After(awaitMax)
	ends := func(fetch <-chan struct{}) bool {
		select {
		case <-fetch:
			return true
		case <-timeout:
		case <-k.ended:
		}
		return false
	}
	if !ends(next.previous) {
		return false
	}
	if verify() {
		return true
	}
	select {
	case k.missing <- struct{}{}:
	default:
	}
	return ends(next.done) && verify()
}
