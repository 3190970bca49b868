// Package blobclient is the client of Azure Blob Storage and Google Cloud Storage, with the operations of
// env.ObjectStore. Calls block, and a Client is safe for concurrent use.
//
// Tokens come from the vendors' libraries. The four requests of each service are built here, because the vendors'
// storage libraries would link Apache Arrow and gRPC.
package blobclient

import (
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"net/http"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// pageMax is the number of keys in one listing.
const pageMax = 1000

// Config describes a bucket or container.
type Config struct {
	Bucket string
	// Settings have been validated, and have their defaults from the environment.
	Settings connection.Values
	// Roots defaults to the system's certificate authorities.
	Roots *x509.CertPool
	// Transport replaces the network in tests.
	Transport http.RoundTripper
}

func (c Config) get(name string) string { return c.Settings[name].Text }

// operation names a request in errors.
type operation string

const (
	opWrite  operation = "write"
	opRead   operation = "read"
	opList   operation = "list"
	opDelete operation = "delete"
)

type request struct {
	method, url string
	header      http.Header
	body        [][]byte
	// receive, unless nil, reads a successful response.
	receive func(*http.Response) error
}

// page is a part of a listing. next continues it, and is empty at the end.
type page struct {
	objects []env.Object
	next    string
}

// service is what differs between the clouds.
type service interface {
	write(key string, data []byte, replace bool) request
	read(key string) request
	delete(key string) request
	// list may also return keys up to after.
	list(prefix, after, next string, size int, into *page) request
	// token fetches a bearer token. It is empty if authorize needs none.
	token(context.Context, *http.Client) (token string, expiry time.Time, err error)
	authorize(r *http.Request, token string)
	// explain completes an error from the body of its response. Text becomes the server's message.
	explain(e *cloudhttp.Error, op operation, body []byte) (hint string)
}

// Client accesses one bucket or container.
type Client struct {
	service service
	url     string // for errors
	pool    *cloudhttp.Pool
	tokens  *cloudhttp.Cache[string]
	secrets []string
}

func newClient(config Config, scheme string, s service, static bool) *Client {
	c := &Client{service: s, url: scheme + "://" + config.Bucket}
	c.pool = cloudhttp.NewPool(nil, config.Roots, config.Transport)
	c.tokens = cloudhttp.NewCache(c.fetchToken, static)
	for _, setting := range connection.Settings {
		if setting.Secret {
			c.secrets = append(c.secrets, config.get(setting.Name))
		}
	}
	return c
}

func (c *Client) fetchToken(ctx context.Context) (string, time.Time, *cloudhttp.Error) {
	exchange := &cloudhttp.Exchange{Next: c.pool}
	token, expiry, err := c.service.token(ctx, exchange.Client())
	if err == nil {
		return token, expiry, nil
	}
	failure := exchange.Failure("cannot obtain an access token", err.Error(), false)
	failure.Status = 0 // or it would be taken for that of the object
	failure.BadCredentials = true
	return "", time.Time{}, failure
}

// Close cancels token requests and closes idle connections. Other requests end with their contexts.
func (c *Client) Close() {
	c.tokens.Close()
	c.pool.CloseIdle()
}

// Create stores an object unless its key is taken, with a checksum that the server verifies.
func (c *Client) Create(ctx context.Context, key string, data []byte) error {
	return c.do(ctx, opWrite, key, c.service.write(key, data, false))
}

// Replace stores an object whether or not its key is taken.
func (c *Client) Replace(ctx context.Context, key string, data []byte) error {
	return c.do(ctx, opWrite, key, c.service.write(key, data, true))
}

// Read returns a whole object of at most limit bytes.
func (c *Client) Read(ctx context.Context, key string, limit int64) ([]byte, error) {
	var data []byte
	r := c.service.read(key)
	r.receive = func(response *http.Response) (err error) {
		data, err = cloudhttp.ReadAll(response.Body, response.ContentLength, limit)
		return err
	}
	if err := c.do(ctx, opRead, key, r); err != nil {
		return nil, err
	}
	return data, nil
}

// ReadAt fills into from an offset of an object. The error wraps io.ErrUnexpectedEOF if the object is too short.
func (c *Client) ReadAt(ctx context.Context, key string, offset int64, into []byte) error {
	part := cloudhttp.NewRange(offset, into)
	r := c.service.read(key)
	r.header = http.Header{"Range": {part.Header()}}
	r.receive = func(response *http.Response) error {
		if response.StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return part.Unsatisfiable("InvalidRange")
		}
		return part.Receive(response.Header, response.ContentLength, response.Body)
	}
	return c.do(ctx, opRead, key, r)
}

// List calls visit for the objects whose keys begin with prefix and follow after, in the server's order, until it
// returns false. wanted is how many that will probably be.
func (c *Client) List(ctx context.Context, prefix, after string, wanted int, visit func(env.Object) bool) error {
	size := min(wanted, pageMax) + 1 // both services include after
	for next := ""; ; size = pageMax {
		var p page
		if err := c.do(ctx, opList, prefix, c.service.list(prefix, after, next, size, &p)); err != nil {
			return err
		}
		for _, object := range p.objects {
			if object.Key > after && !visit(object) {
				return nil
			}
		}
		if p.next == "" {
			return nil
		}
		next = p.next
	}
}

// Delete removes objects, with a request for each. A missing object is no error.
func (c *Client) Delete(ctx context.Context, keys []string) error {
	return cloudhttp.DeleteEach(ctx, keys, func(ctx context.Context, key string) error {
		if err := c.do(ctx, opDelete, key, c.service.delete(key)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}
