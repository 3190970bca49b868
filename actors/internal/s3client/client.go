// Package s3client is the S3 client of tiered storage and of the S3 connectors. It adds to minio-go: credentials with
// refresh, retries, stall detection, errors that name their cause, and the operations of env.ObjectStore.
//
// It knows no setting names and no key layout. Calls block, and a Client is safe for concurrent use.
package s3client

import (
	"cmp"
	"context"
	"crypto/x509"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/env/awsauth"
	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// Credentials selects the keys that sign requests.
type Credentials = awsauth.Credentials

// Config describes a bucket and how to reach it.
type Config struct {
	Bucket string
	// Endpoint is a URL without a path. Default: AWS.
	Endpoint string
	// Region defaults to the region in Endpoint, or us-east-1. If both are empty, it is requested from AWS.
	Region string
	// ProfileRegion replaces us-east-1 as the default, and selects the partition of AWS.
	ProfileRegion string
	Lookup        minio.BucketLookupType
	Credentials   Credentials
	// Proxy defaults to http.ProxyFromEnvironment.
	Proxy func(*http.Request) (*url.URL, error)
	// Roots defaults to the system's certificate authorities.
	Roots *x509.CertPool
	// Encryption, KMSKey and StorageClass are the headers of Create and Replace. Default: the bucket's.
	Encryption, KMSKey, StorageClass string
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
	// limited to cloudhttp.ResponseMax; Objects is for downloads.
	API, Objects *minio.Core

	config        Config
	pool          *cloudhttp.Pool
	credentials   *awsauth.Provider
	probe         checksumProbe
	singleDeletes atomic.Bool // the server has no multi-object delete
}

// New returns a client. It touches neither the network nor files.
func New(config Config) (*Client, error) {
	endpoint, region, err := locate(config.Endpoint, config.Region, config.ProfileRegion)
	if err != nil {
		return nil, err
	}
	config.Region, config.Attempts = region, cmp.Or(config.Attempts, cloudhttp.Attempts)
	c := &Client{config: config, pool: cloudhttp.NewPool(config.Proxy, config.Roots, config.Transport)}
	c.credentials = awsauth.New(config.Credentials, cmp.Or(region, config.ProfileRegion), c.pool)

	transport := cloudhttp.GuardStalls(c.pool, cmp.Or(config.Stall, cloudhttp.Stall))
	transport = regionRouter{optionalModified{transport}, region, c.credentials.Value}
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
		c.API, err = core(bounded.Answers(transport, cloudhttp.ResponseMax))
	}
	if err != nil {
		c.credentials.Close()
		return nil, err
	}
	return c, nil
}

// Close cancels credential requests and closes idle connections. Other requests end with their contexts.
func (c *Client) Close() {
	c.credentials.Close()
	c.pool.CloseIdle()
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
	return cloudhttp.Retry(ctx, c.config.Attempts, c.credentials.Cache, request, func(err error) *Error {
		return c.describe(ctx, op, err)
	})
}

// IsTransient reports whether the call that returned err may succeed later without the operator's help.
func IsTransient(err error) bool { return Details(err).Transient }

// Error is a failed call.
type Error = cloudhttp.Error

// Details returns the *Error in err, or an empty one.
func Details(err error) *Error { return cloudhttp.Details(err) }

// cachedProvider hands the cached keys to minio-go, which serializes the calls.
type cachedProvider struct {
	cache  *awsauth.Provider
	served credentials.Value
}

// Retrieve implements credentials.Provider.
func (p *cachedProvider) Retrieve() (credentials.Value, error) {
	p.served = p.cache.Value()
	return p.served, nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (p *cachedProvider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

// IsExpired implements credentials.Provider.
func (p *cachedProvider) IsExpired() bool { return p.served != p.cache.Value() }
