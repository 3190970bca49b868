package icebergcatalog

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/httpauth"
)

// loadsAtOnce bounds the tables that one listing reads in parallel.
const loadsAtOnce = 8

// validName keeps a request from naming a path outside its namespace.
var validName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,255}$`)

// table is the current metadata of a topic's table.
type table struct {
	topic    *image.Topic
	location string
	metadata json.RawMessage
}

func on(t *image.Topic, op protocol.ACLOperation) acl.Action {
	return acl.Action{Operation: op, Resource: protocol.ACLTopic, Name: t.Name}
}

func noTable(namespace, name string) *failure {
	return &failure{http.StatusNotFound, "NoSuchTableException", "Table does not exist: " + namespace + "." + name}
}

// topicOf returns the topic whose ID a table has, or nil.
func (c *catalog) topicOf(properties map[string]string) *image.Topic {
	id, err := base64.RawURLEncoding.DecodeString(properties["troupe.topic.id"])
	if err != nil || len(id) != len(protocol.TopicID{}) {
		return nil
	}
	t, _ := c.Image().TopicByID(protocol.TopicID(id))
	return t
}

// load finds a table's topic by the table's own record, since iceberg.table.name may point at that of another topic.
func (c *catalog) load(ctx context.Context, namespace, name string) (table, *failure) {
	if c.Load == nil || c.checkNamespace(namespace) != nil || !validName.MatchString(name) {
		return table{}, noTable(namespace, name)
	}
	var parsed struct{ Properties map[string]string }
	location, metadata, err := c.Load(ctx, namespace, name)
	if err == nil {
		err = json.Unmarshal(metadata, &parsed)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.warn(ctx, "the Iceberg catalog cannot load a table", slog.String("table", namespace+"."+name), err)
		return table{}, &failure{http.StatusServiceUnavailable, "ServiceUnavailableException", // err may name a bucket
			"Cannot load the table " + namespace + "." + name + ": the broker's log has the reason"}
	}
	t := c.topicOf(parsed.Properties)
	if t == nil {
		return table{}, noTable(namespace, name)
	}
	return table{t, location, metadata}, nil
}

func (c *catalog) warn(ctx context.Context, message string, subject slog.Attr, err error) {
	if ctx.Err() == nil {
		c.Logger.Warn(message, subject, slog.Any("error", err))
	}
}

// candidates returns the names that may be tables. Those that are true are named by a topic that the caller may see,
// so that a listing must fail rather than lack them. The others may be anybody's, in an external catalog.
func (c *catalog) candidates(r *http.Request, namespace string) map[string]bool {
	names := map[string]bool{}
	if c.List != nil {
		listed, err := c.List(r.Context(), namespace)
		if err != nil {
			c.warn(r.Context(), "the Iceberg catalog cannot list tables", slog.String("namespace", namespace), err)
		}
		for _, name := range listed {
			names[name] = false
		}
	}
	for t := range c.Image().EachTopic {
		_, hasSetting := config.Find(t.Config, config.IcebergEnable)
		if hasSetting && httpauth.CallerOf(r).Allowed(on(t, protocol.ACLDescribe)) {
			names[config.IcebergTableName(t.Name, t.Config)] = true
		}
	}
	return names
}

func (c *catalog) listTables(r *http.Request) (object, *failure) {
	namespace := r.PathValue("namespace")
	if f := c.checkNamespace(namespace); f != nil {
		return nil, f
	}
	names := c.candidates(r, namespace)
	identifiers := []object{}
	listed := map[string]bool{} // by location, since an external catalog may take two spellings of a name
	for batch := range slices.Chunk(slices.Sorted(maps.Keys(names)), loadsAtOnce) {
		var tables [loadsAtOnce]table
		var failures [loadsAtOnce]*failure
		var wait sync.WaitGroup
		for i, name := range batch {
			wait.Go(func() { tables[i], failures[i] = c.load(r.Context(), namespace, name) })
		}
		wait.Wait()
		for i, name := range batch {
			switch t, f := tables[i], failures[i]; {
			case f != nil && f.Code != http.StatusNotFound && names[name]:
				return nil, f
			case f == nil && !listed[t.location] && httpauth.CallerOf(r).Allowed(on(t.topic, protocol.ACLDescribe)):
				listed[t.location] = true
				identifiers = append(identifiers, object{"namespace": []string{namespace}, "name": name})
			}
		}
	}
	return object{"identifiers": identifiers}, nil
}

// tableOf returns the table that a request names. Without DESCRIBE on its topic, it fails as if there were none.
func (c *catalog) tableOf(r *http.Request, request string) (table, *failure) {
	namespace, name := r.PathValue("namespace"), r.PathValue("table")
	t, f := c.load(r.Context(), namespace, name)
	if f == nil && !authorize(r, request, on(t.topic, protocol.ACLDescribe)) {
		f = noTable(namespace, name)
	}
	return t, f
}

// authorize audits a denial.
func authorize(r *http.Request, request string, want acl.Action) bool {
	caller := httpauth.CallerOf(r)
	allowed := caller.Allowed(want)
	if !allowed {
		caller.Audit(request, want, http.StatusForbidden)
	}
	return allowed
}

func (c *catalog) findTable(r *http.Request) (object, *failure) {
	_, f := c.tableOf(r, "IcebergTableExists")
	return nil, f
}

func (c *catalog) loadTable(r *http.Request) (object, *failure) {
	const request = "IcebergLoadTable"
	t, f := c.tableOf(r, request)
	if f != nil {
		return nil, f
	}
	if !authorize(r, request, on(t.topic, protocol.ACLRead)) {
		return nil, forbidden("Not authorized: the request needs READ on topic " + t.topic.Name)
	}
	return object{"metadata-location": t.location, "metadata": t.metadata, "config": c.storeProperties(r, t)}, nil
}

// storeProperties tells a client where the store is. DuckDB gets none: it makes a secret without keys of any such
// property, which then hides the user's own secret (duckdb/duckdb-iceberg, GetVendedCredentials).
func (c *catalog) storeProperties(r *http.Request, t table) object {
	properties := object{}
	if !strings.HasPrefix(t.location, "s3") || strings.Contains(strings.ToLower(r.UserAgent()), "duckdb") {
		return properties
	}
	if c.S3Endpoint != "" {
		properties["s3.endpoint"], properties["s3.path-style-access"] = c.S3Endpoint, "true"
	}
	if c.S3Region != "" {
		properties["s3.region"] = c.S3Region
	}
	return properties
}
