package catalog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// grant is the access to the files of one table of a REST catalog.
//
// It prefers the credentials that the catalog vends, because only they are sure to name the right server. If they do
// not work, such as read-only ones, it uses the writer's own, at the writer's own endpoint, until those are refused.
type grant struct {
	files *Files
	root  string // the table's location, with a slash at the end
	inventory
	prefersOwn atomic.Bool
	renewing   sync.Mutex // for one request to the catalog at a time

	mu      sync.Mutex
	offer   offer
	leases  []*lease // longest prefix first
	renewAt time.Time
}

// offer is what the response for a table says of its storage.
type offer struct {
	credentials []credential
	metadata    string // the URL of a file that exists
	managed     bool   // the catalog removes unreferenced files
	// renew loads the table again, which calls Files.grant. It is nil if the writer does not use vended credentials.
	renew func(context.Context) error
}

// lease is the store of one credential. It is closed when it has been replaced and has no users.
type lease struct {
	credential
	store       *objectstore.Store
	invalid     error // why there is no store
	otherServer bool
	users       int // under grant.mu; the grant is one until it replaces the lease
}

// take keeps the credentials that it has until they are due, since each new one costs new connections.
func (g *grant) take(o offer, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.offer = o
	if o.credentials == nil || now.Before(g.renewAt) {
		return
	}
	old := g.leases
	g.leases, g.renewAt = nil, renewalOf(o.credentials, now)
	for _, c := range o.credentials {
		same := func(l *lease) bool { return l.prefix == c.prefix && maps.Equal(l.settings, c.settings) }
		if i := slices.IndexFunc(old, same); i >= 0 {
			g.leases, old = append(g.leases, old[i]), slices.Delete(old, i, i+1)
			continue
		}
		l := &lease{credential: c, users: 1}
		var access objectstore.Config
		access, l.otherServer = c.access(g.files.access)
		l.store, l.invalid = objectstore.OpenLocation(access, g.root)
		g.leases = append(g.leases, l)
	}
	for _, l := range old {
		l.release()
	}
}

func (l *lease) release() {
	l.users--
	if l.users == 0 && l.store != nil {
		l.store.Close()
	}
}

func (g *grant) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, l := range g.leases {
		if l.store != nil {
			l.store.Close()
		}
	}
}

// leaseFor returns nil if no credential covers the file. The caller holds mu.
func (g *grant) leaseFor(file string) *lease {
	for _, l := range g.leases {
		if strings.HasPrefix(file, l.prefix) {
			return l
		}
	}
	return nil
}

// renew requests new credentials if the last are due, or if a file still has the lease refused, which may be nil.
func (g *grant) renew(ctx context.Context, file string, refused bool, used *lease) error {
	g.renewing.Lock()
	defer g.renewing.Unlock()
	g.mu.Lock()
	renew, l := g.offer.renew, g.leaseFor(file)
	due := refused && l == used || l != nil && !l.expires.IsZero() && time.Now().After(g.renewAt)
	if due {
		g.renewAt = time.Time{}
	}
	g.mu.Unlock()
	if !due || renew == nil {
		return nil
	}
	return renew(ctx)
}

// operation is a call to a store that may be repeated.
type operation func(s *objectstore.Store, key string) error

var errNotVended = errors.New("the catalog has vended no credentials")

// withVended returns the lease that it used, unless that would be skip or there is none.
func (g *grant) withVended(file string, skip *lease, op operation) (*lease, error) {
	g.mu.Lock()
	l := g.leaseFor(file)
	if l == nil || l == skip {
		g.mu.Unlock()
		return nil, errNotVended
	}
	l.users++
	g.mu.Unlock()
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		l.release()
	}()
	if l.invalid != nil {
		return l, fmt.Errorf("cannot use the credentials that the catalog vends for %s: %w", g.root, l.invalid)
	}
	return l, op(l.store, file[len(g.root):])
}

func (g *grant) withOwn(file string, op operation) error {
	if _, _, err := g.files.locate(g.root); err != nil {
		return err
	}
	return g.files.withOwn(file, op)
}

func isRefusal(err error) bool { return errors.Is(err, fs.ErrPermission) }

// isAnswer reports whether the store has served a request, if only by saying that a file is missing.
func isAnswer(err error) bool {
	return err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist) ||
		errors.Is(err, io.ErrUnexpectedEOF)
}

// run applies an operation to a file below the root.
func (g *grant) run(ctx context.Context, file string, op operation) error {
	if g.prefersOwn.Load() {
		if err := g.withOwn(file, op); !isRefusal(err) {
			return err
		}
		g.prefersOwn.Store(false)
	}
	_ = g.renew(ctx, file, false, nil) // the credentials may outlast an outage of the catalog
	l, err := g.withVended(file, nil, op)
	if l == nil {
		err = g.withOwn(file, op)
	}
	if isRefusal(err) {
		l, err = g.repeat(ctx, file, l, err, op)
	}
	if l == nil || isAnswer(err) || ctx.Err() != nil || !g.mayUseOwn(ctx, l, err) {
		return err
	}
	own := g.withOwn(file, op)
	if !isAnswer(own) {
		return err
	}
	g.prefersOwn.Store(true)
	return own
}

// repeat follows the refusal of a lease, or of the writer's own credentials, with new credentials if there are any.
func (g *grant) repeat(ctx context.Context, file string, refused *lease, refusal error, op operation) (*lease, error) {
	if err := g.renew(ctx, file, true, refused); err != nil {
		return refused, fmt.Errorf("%w; and the request for vended credentials failed: %s", refusal, err.Error())
	}
	if l, err := g.withVended(file, refused, op); l != nil {
		return l, err
	}
	return refused, refusal
}

// mayUseOwn reports whether the writer's own credentials can replace a lease that has failed. Its own server may have
// another bucket of the same name, so if the catalog names a server, that must be shown to have the table.
func (g *grant) mayUseOwn(ctx context.Context, l *lease, failure error) bool {
	if !l.otherServer {
		return !cloudhttp.Details(failure).Transient
	}
	g.mu.Lock()
	metadata := Normalize(g.offer.metadata)
	g.mu.Unlock()
	return strings.HasPrefix(metadata, g.root) && g.withOwn(metadata, func(s *objectstore.Store, key string) error {
		done := make(chan error, 1)
		s.ReadAt(key, 0, make([]byte, 1), func(err error) { done <- err })
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}) == nil
}

// isManaged reports whether the storage is the catalog's.
func (g *grant) isManaged() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.offer.managed || g.leases != nil
}
