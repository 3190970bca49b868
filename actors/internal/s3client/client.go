// Package s3client is the S3 client of tiered storage and of the S3 connectors. It adds to minio-go: credentials with
// refresh, retries, stall detection, errors that name their cause, and the operations of env.ObjectStore.
//
// It knows no setting names and no key layout. Calls block, and a Client is safe for concurrent use.
package s3client

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	// ResponseMax bounds a response that is not an object, in bytes. A listing has 1,000 keys of up to 1 KiB.
	ResponseMax = 16 << 20

	attemptsDefault = 4
	stallDefault    = 20 * time.Second
	backoffFirst    = 100 * time.Millisecond // doubles with each attempt
)

// Config describes a bucket and how to reach it.
type Config struct {
	Bucket string
	// Endpoint is a URL without a path. Default: AWS.
	Endpoint string
	// Region defaults to the region in Endpoint, or us-east-1. If both are empty, it is requested from AWS.
	Region      string
	Lookup      minio.BucketLookupType
	Credentials Credentials
	// Proxy defaults to http.ProxyFromEnvironment.
	Proxy func(*http.Request) (*url.URL, error)
	// ProbeKey is written and deleted to test whether the server verifies CRC32C. If empty, Create always uses MD5.
	ProbeKey string
	// Attempts is how often a request is tried. Default: 4.
	Attempts int
	// Stall is how long a request may make no progress. Default: 20 s.
	Stall time.Duration
	// Transport replaces the network in tests, also for credential requests.
	Transport http.RoundTripper
}

// Client accesses one bucket.
type Client struct {
	// API and Objects are for requests that have no method here, and must be used inside Do. Responses of API are
	// limited to ResponseMax; Objects is for downloads.
	API, Objects *minio.Core

	config        Config
	pool          *pool
	credentials   *credentialCache
	probe         checksumProbe
	singleDeletes atomic.Bool // the server has no multi-object delete
	cancel        context.CancelFunc
}

// New returns a client. It touches neither the network nor files.
func New(config Config) (*Client, error) {
	endpoint, region, err := locate(config.Endpoint, config.Region)
	if err != nil {
		return nil, err
	}
	config.Region, config.Attempts = region, cmp.Or(config.Attempts, attemptsDefault)
	c := &Client{config: config, pool: newPool(config.Proxy, config.Transport)}
	var life context.Context
	life, c.cancel = context.WithCancel(context.Background())
	source := &credentialSource{config: config.Credentials, region: region, pool: c.pool}
	c.credentials = newCredentialCache(life, source)

	var transport http.RoundTripper = stallGuard{c.pool, cmp.Or(config.Stall, stallDefault)}
	transport = regionRouter{transport, region, c.credentials.value}
	signing := credentials.New(&cachedProvider{cache: c.credentials})
	core := func(transport http.RoundTripper) (*minio.Core, error) {
		core, err := minio.NewCore(endpoint.Host, &minio.Options{
			Secure: endpoint.Scheme == "https", Region: region, BucketLookup: config.Lookup,
			Creds: signing, Transport: transport, MaxRetries: 1, // Do retries
		})
		if err == nil { // the library defaults to the dual-stack host
			core.SetS3EnableDualstack(strings.Contains(endpoint.Host, ".dualstack."))
		}
		return core, err
	}
	c.Objects, err = core(transport)
	if err == nil {
		c.API, err = core(bounded.Answers(transport, ResponseMax))
	}
	if err != nil {
		c.cancel()
		return nil, err
	}
	return c, nil
}

// Close cancels credential requests and closes idle connections. Other requests end with their contexts.
func (c *Client) Close() {
	c.cancel()
	c.pool.closeIdle()
}

// Keys returns the current credentials, to sign a request to another AWS service.
func (c *Client) Keys(ctx context.Context) (credentials.Value, error) {
	if err := c.credentials.ensure(ctx); err != nil {
		return credentials.Value{}, err
	}
	return c.credentials.value(), nil
}

// Operation describes a request in errors.
type Operation struct {
	Name   string // such as PutObject
	Action string // the IAM action that it needs
	Key    string
}

// Do obtains credentials and calls request, again with backoff after a transient failure. Its errors are of type
// *Error.
func (c *Client) Do(ctx context.Context, op Operation, request func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		err := c.credentials.ensure(ctx)
		if err == nil {
			err = request(ctx)
		}
		if err == nil {
			return nil
		}
		failure := c.describe(ctx, op, err)
		// The keys may have been rotated since they were read.
		reread := failure.BadCredentials && attempt == 1 && c.credentials.invalidate()
		if !failure.Transient && !reread || attempt >= c.config.Attempts {
			return failure
		}
		backoff := backoffFirst << (attempt - 1)
		if !sleep.For(ctx, backoff/2+rand.N(backoff/2)) {
			return failure
		}
	}
}

// IsTransient reports whether the call that returned err may succeed later without the operator's help.
func IsTransient(err error) bool { return Details(err).Transient }

// Details returns the *Error in err, or an empty one.
func Details(err error) *Error {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure
	}
	return &Error{}
}
