// Package icebergcatalog serves the Iceberg tables of topics as a read-only REST catalog. It keeps no state: each
// request reads the table's current metadata, which has the ID of its topic. A table is served while that topic exists,
// also if it is no longer written. The table of a deleted topic is not, since a new topic of that name may belong to
// other principals.
//
// The ACLs of a topic apply to its table and its dead-letter table: DESCRIBE shows them, and READ loads them. The
// catalog vends no credentials, so the object store decides who can read the data files.
//
// Source: open-api/rest-catalog-open-api.yaml of Apache Iceberg.
package icebergcatalog

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/image"
)

// Config configures a handler. Image and Logger are required.
type Config struct {
	// Namespace has the tables. Dead-letter tables are in the one with the suffix _dlq.
	Namespace string
	Image     func() *image.Image
	// Load returns a table's current metadata file and its URL, or fs.ErrNotExist. If it is nil, there are no tables.
	Load func(ctx context.Context, namespace, name string) (metadataLocation string, metadataJSON []byte, err error)
	// List returns names that include those of all tables of a namespace. If it is nil, only the names in the settings
	// of topics are listed.
	List func(ctx context.Context, namespace string) ([]string, error)
	// S3Endpoint and S3Region are passed on to the clients of tables in S3. They may be empty.
	S3Endpoint, S3Region string
	Logger               *slog.Logger
}

type catalog struct {
	Config
	namespaces []string
}

// failure is the specification's ErrorModel.
type failure struct {
	Code    int    `json:"code"`
	Type    string `json:"type"`
	Message string `json:"message"`
}

type object = map[string]any

// route returns the body of a response, which is nil for status 204, or a failure.
type route func(*http.Request) (object, *failure)

// NewHandler returns the catalog. Its requests must have passed an httpauth.Guard.
func NewHandler(config Config) http.Handler {
	c := &catalog{config, []string{config.Namespace, config.Namespace + "_dlq"}}
	const namespace, table = "/namespaces/{namespace}", "/namespaces/{namespace}/tables/{table}"
	mux := http.NewServeMux()
	var endpoints []string
	for _, e := range []struct {
		method, path string
		route        route
	}{
		{"GET", "/namespaces", c.listNamespaces},
		{"GET", namespace, c.loadNamespace},
		{"HEAD", namespace, c.findNamespace},
		{"GET", namespace + "/tables", c.listTables},
		{"GET", table, c.loadTable},
		{"HEAD", table, c.findTable},
		{"POST", table + "/metrics", func(*http.Request) (object, *failure) { return nil, nil }},
	} {
		mux.Handle(e.method+" /v1"+e.path, e.route)
		endpoints = append(endpoints, e.method+" /v1/{prefix}"+e.path)
	}
	mux.Handle("GET /v1/config", route(func(*http.Request) (object, *failure) {
		return object{"defaults": object{}, "overrides": object{}, "endpoints": endpoints}, nil
	}))
	mux.Handle("/", route(unsupported))
	return mux
}

func (serve route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch body, failed := serve(r); {
	case failed != nil:
		respond(w, failed.Code, object{"error": failed})
	case body == nil:
		w.WriteHeader(http.StatusNoContent)
	default:
		respond(w, http.StatusOK, body)
	}
}

func respond(w http.ResponseWriter, status int, body object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client has gone
}

// Refuse writes a response with status 401 or 403 in the catalog's format.
func Refuse(w http.ResponseWriter, status int, message string) {
	f := forbidden(message)
	if status == http.StatusUnauthorized {
		f.Code, f.Type = status, "NotAuthorizedException"
	}
	respond(w, f.Code, object{"error": f})
}

func forbidden(message string) *failure {
	return &failure{http.StatusForbidden, "ForbiddenException", message}
}

func unsupported(r *http.Request) (object, *failure) {
	switch {
	case strings.HasSuffix(r.URL.Path, "/oauth/tokens"):
		return nil, forbidden("The catalog issues no tokens: configure the client without OAuth2 client credentials")
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		return nil, &failure{http.StatusNotFound, "NotFoundException", "The catalog has no such endpoint"}
	}
	return nil, forbidden("The catalog is read-only: a table changes only through its topic")
}

func (c *catalog) checkNamespace(name string) *failure {
	if slices.Contains(c.namespaces, name) {
		return nil
	}
	return &failure{http.StatusNotFound, "NoSuchNamespaceException", "Namespace does not exist: " + name}
}

func (c *catalog) listNamespaces(r *http.Request) (object, *failure) {
	if parent := r.URL.Query().Get("parent"); parent != "" {
		return object{"namespaces": []any{}}, c.checkNamespace(parent)
	}
	return object{"namespaces": [][]string{c.namespaces[:1], c.namespaces[1:]}}, nil
}

func (c *catalog) loadNamespace(r *http.Request) (object, *failure) {
	name := r.PathValue("namespace")
	return object{"namespace": []string{name}, "properties": object{}}, c.checkNamespace(name)
}

func (c *catalog) findNamespace(r *http.Request) (object, *failure) {
	return nil, c.checkNamespace(r.PathValue("namespace"))
}
