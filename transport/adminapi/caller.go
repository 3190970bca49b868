package adminapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/transport/admin"
)

// caller is the user of one request. The user's other requests share the Client: a handler that consumes opens its
// own with admin.Connect(ctx, c.Config()).
type caller struct {
	*admin.Client
	server      *Server
	request     *http.Request
	response    http.ResponseWriter
	credentials credentials
	pooled      *pooledClient

	mu       sync.Mutex
	warnings []string
}

type callerKey struct{}

// warn notes something that the response lacks. Package admin's warnings arrive here too.
func (c *caller) warn(message string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.warnings, message) {
		c.warnings = append(c.warnings, message)
	}
}

// missing returns the request's warnings.
func (c *caller) missing() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.warnings)
}

// signedIn reports whether the user gave credentials, as opposed to using those of the console.
func (c *caller) signedIn() bool { return c.server.config.SignIn }

// hidesContents is for routes that leave out record contents instead of failing.
func (c *caller) hidesContents() bool { return c.server.config.HideContents }

// registry returns the schema registry's URL and a client with the user's credentials, or a 404 error.
func (c *caller) registry() (string, *http.Client, error) {
	return c.upstream(c.server.config.Registry, "schema registry", "schema.registry.listeners", "--registry")
}

// connect does the same for the Connect worker.
func (c *caller) connect() (string, *http.Client, error) {
	return c.upstream(c.server.config.Connect, "Connect worker", "connect.enable=true", "--connect")
}

// upstreamResponseMax is in bytes. One response can have all schemas of a registry.
const upstreamResponseMax = 1 << 30

func (c *caller) upstream(u Upstream, name, setting, flag string) (string, *http.Client, error) {
	url := u.url()
	if url == "" {
		return "", nil, refuse(http.StatusNotFound, "no "+name+" is configured",
			"set "+setting+" on the broker, or run 'troupe console "+flag+" URL'")
	}
	transport := authorizing{cmp.Or(u.Transport, httpclient.Shared()), c.credentials, u.Trusted}
	if !c.signedIn() {
		transport.user, transport.trusted = credentials{u.User, u.Password, u.Token}, true
	}
	return url, httpclient.New(httpclient.Options{Transport: transport, ResponseMax: upstreamResponseMax}), nil
}

func (u Upstream) url() string {
	if u.URL == nil {
		return ""
	}
	return strings.TrimRight(u.URL(), "/")
}
