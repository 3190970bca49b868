package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/catalog"
	"github.com/troupe-broker/troupe/actors/env/awsauth"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/schema/codec"
)

const (
	requestTimeout = 30 * time.Second
	responseMax    = 256 << 20 // bytes
	// deadLetterSuffix makes the namespace of dead-letter tables. In a table's name it could collide with a topic.
	deadLetterSuffix = "_dlq"
)

// LakeConfig says where tables are.
type LakeConfig struct {
	// Settings has iceberg.storage.url, iceberg.namespace, iceberg.rest.* and iceberg.schema.registry.*.
	Settings connect.Config
	// Store has the endpoint and the credentials of the object store. Its URL is ignored.
	Store objectstore.Config
	// Registry serves the schema registry's API if the settings name none. It may be nil.
	Registry http.RoundTripper
	// Restore is the ID of the restore that began the cluster, if one did. Such a cluster has the topic IDs of its
	// original, which may still be writing its tables.
	Restore string
	// Owner, unless nil, keeps copies of the cluster from writing to its tables.
	Owner Owner
	// MemoryLimit is that of the process in bytes, or 0. It applies unless Settings has iceberg.memory.bytes.
	MemoryLimit int64
}

// Lake is the catalog, the store and the registry that tables share. It is safe for concurrent use.
type Lake struct {
	namespace, restore string
	owner              Owner
	external           bool
	vendor             catalog.Vendor
	files              *catalog.Files
	catalog            catalog.Catalog
	registry           *sr.Client // nil without one
	schemas            *codec.Codec
	signing            *awsauth.Provider // nil without SigV4
	clock              *func() int64     // for maintenance; nil except in tests. A pointer keeps Lake comparable.
	memory             *memory
}

// now returns the time for maintenance, in Unix milliseconds.
func (l *Lake) now() int64 {
	if l.clock != nil {
		return (*l.clock)()
	}
	return now()
}

// NewLake validates a configuration. It makes no request.
func NewLake(c LakeConfig) (_ *Lake, err error) {
	s := lakeSettings.Filled(c.Settings)
	l := &Lake{
		namespace: s.Text("iceberg.namespace"), external: s.Text(restURL) != "", files: catalog.NewFiles(c.Store),
		restore: c.Restore, owner: c.Owner, memory: newMemory(s.Int(memorySetting), c.MemoryLimit),
	}
	l.registry, err = registryOf(s, c.Registry)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", registryURL, err)
	} else if l.registry != nil {
		l.schemas = codec.New(l.registry)
	}
	if l.external {
		return l, l.useREST(s, c.Store)
	}
	warehouse, err := storageOf(s, c.Store)
	if err != nil {
		return nil, err
	}
	l.catalog = &catalog.Store{Files: l.files, Warehouse: warehouse}
	return l, l.files.Root(warehouse)
}

// storageOf returns iceberg.storage.url as tables name it.
func storageOf(s connect.Config, store objectstore.Config) (string, error) {
	u, err := url.Parse(s.Text(storageURL))
	if err != nil || u.User != nil || u.RawQuery != "" || (connection.Cloud(u.String()) == "" || u.Host == "") &&
		(u.Scheme != "file" || u.Host != "" || len(u.Path) < 2) {
		return "", errors.New(storageURL + " must be " + connection.URLForms)
	}
	store.URL = u.Scheme + "://" + u.Host + strings.TrimSuffix(path.Clean("/"+u.Path), "/")
	return store.Location(), nil
}

func (l *Lake) useREST(s connect.Config, store objectstore.Config) (err error) {
	rest := &catalog.REST{
		URL: s.Text(restURL), Warehouse: s.Text("iceberg.rest.warehouse"), Prefix: s.Text("iceberg.rest.prefix"),
		Files: l.files, Vended: s.Bool("iceberg.rest.vended.credentials"),
	}
	l.vendor = catalog.VendorOf(rest.URL, rest.Warehouse, s.Text("iceberg.rest.sigv4.service"))
	l.catalog, rest.Vendor = rest, l.vendor
	if s.Text(storageURL) != "" {
		rest.Storage, err = storageOf(s, store)
		if err != nil {
			return err
		}
	}
	rest.Client, err = l.restClient(s, store)
	return err
}

// warning is about the store of all tables, and usually empty.
func (l *Lake) warning() string {
	if s, ok := l.catalog.(*catalog.Store); ok {
		return s.Warning()
	}
	return ""
}

// Close cancels the requests in flight.
func (l *Lake) Close() {
	l.files.Close()
	if l.signing != nil {
		l.signing.Close()
	}
}

// Metadata returns the URL and the content of a table's current metadata file. The error may be fs.ErrNotExist.
func (l *Lake) Metadata(ctx context.Context, namespace, name string) (string, []byte, error) {
	file, content, err := l.catalog.Read(ctx, catalog.Name{Namespace: namespace, Table: name})
	if errors.Is(err, catalog.ErrNoTable) {
		err = fs.ErrNotExist
	}
	return file, content, err
}

// Tables returns names that include those of all tables of a namespace.
func (l *Lake) Tables(ctx context.Context, namespace string) ([]string, error) {
	return l.catalog.Tables(ctx, namespace)
}

func httpClient(transport http.RoundTripper) *http.Client {
	return httpclient.New(httpclient.Options{
		Transport: transport, Timeout: requestTimeout, ResponseMax: responseMax, FollowRedirects: true,
	})
}

func registryOf(s connect.Config, own http.RoundTripper) (*sr.Client, error) {
	urls := s.List(registryURL)
	if urls == nil && own == nil {
		return nil, nil
	} else if urls == nil {
		return sr.NewClient(sr.HTTPClient(httpClient(own)))
	}
	options := []sr.ClientOpt{
		sr.URLs(urls...), sr.UserAgent("troupe"), sr.HTTPClient(httpClient(httpclient.Shared())),
	}
	if user, password, ok := strings.Cut(s.Text("iceberg.schema.registry.basic.auth.user.info"), ":"); ok {
		options = append(options, sr.BasicAuth(user, password))
	}
	return sr.NewClient(options...)
}

// restClient returns a client that authenticates to the REST catalog.
func (l *Lake) restClient(s connect.Config, store objectstore.Config) (*http.Client, error) {
	token, credential := s.Text("iceberg.rest.token"), s.Text("iceberg.rest.credential")
	service, transport := s.Text("iceberg.rest.sigv4.service"), httpclient.Shared()
	switch {
	case token != "" && credential+service != "" || credential != "" && service != "":
		return nil, errors.New("set only one of iceberg.rest.token, .credential and .sigv4.service")
	case token != "":
		transport = &oauth2.Transport{Source: oauth2.StaticTokenSource(&oauth2.Token{AccessToken: token})}
	case credential != "":
		c := &clientcredentials.Config{
			Scopes:   strings.Fields(s.Text("iceberg.rest.scope")),
			TokenURL: cmp.Or(s["iceberg.rest.oauth2.url"], strings.TrimSuffix(s[restURL], "/")+"/v1/oauth/tokens"),
		}
		c.ClientSecret = credential
		if id, secret, ok := strings.Cut(credential, ":"); ok {
			c.ClientID, c.ClientSecret = id, secret
		}
		if c.ClientID == "" { // basic authentication needs one
			c.AuthStyle = oauth2.AuthStyleInParams
		}
		transport = &renewing{config: c}
	case service != "":
		region, keys := store.AWS()
		l.signing = awsauth.New(keys, region, nil)
		transport = signing{l.signing, region, service}
	}
	// It follows no redirect, because the transports would send the credentials to any other host.
	options := httpclient.Options{Transport: transport, Timeout: requestTimeout, ResponseMax: responseMax}
	return httpclient.New(options), nil
}

// renewing fetches a new token when the last has expired or was refused, as it is after a restart of some catalogs.
type renewing struct {
	config *clientcredentials.Config
	token  atomic.Pointer[oauth2.Token]
}

func (t *renewing) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	token := t.token.Load()
	if !token.Valid() {
		ctx := context.WithValue(r.Context(), oauth2.HTTPClient, httpClient(httpclient.Shared()))
		if token, err = t.config.Token(ctx); err != nil {
			return nil, err
		}
		t.token.Store(token)
	}
	r = r.Clone(r.Context())
	token.SetAuthHeader(r)
	response, err := httpclient.Shared().RoundTrip(r)
	const authenticationTimeout = 419
	refusals := []int{http.StatusUnauthorized, http.StatusForbidden, authenticationTimeout}
	if err == nil && slices.Contains(refusals, response.StatusCode) {
		t.token.CompareAndSwap(token, nil)
	}
	return response, err
}

type signing struct {
	keys            *awsauth.Provider
	region, service string
}

func (t signing) RoundTrip(r *http.Request) (*http.Response, error) {
	keys, err := t.keys.Keys(r.Context())
	if err != nil {
		return nil, err
	}
	var body []byte
	if r = r.Clone(r.Context()); r.Body != nil {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	sum := sha256.Sum256(body)
	r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
	// AWS services other than S3 sign the path encoded twice, which matters for an ARN in the prefix.
	sent := *r.URL
	if t.service != "s3" {
		r.URL.Path, r.URL.RawPath = sent.EscapedPath(), ""
	}
	r = signer.SignV4WithServiceType(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, t.region, t.service)
	r.URL.Path, r.URL.RawPath = sent.Path, sent.RawPath
	return httpclient.Shared().RoundTrip(r)
}
