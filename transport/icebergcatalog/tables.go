package icebergcatalog

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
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

// topics returns the topics that have a table, by its name.
func (c *catalog) topics() map[string]*image.Topic {
	out := map[string]*image.Topic{}
	for t := range c.Image().EachTopic {
		if config.IsIceberg(t.Config) {
			out[config.IcebergTableName(t.Name, t.Config)] = t
		}
	}
	return out
}

func on(t *image.Topic, op protocol.ACLOperation) acl.Action {
	return acl.Action{Operation: op, Resource: protocol.ACLTopic, Name: t.Name}
}

func noTable(namespace, name string) *failure {
	return &failure{http.StatusNotFound, "NoSuchTableException", "Table does not exist: " + namespace + "." + name}
}

// load returns the metadata of a topic's table. The table of another topic counts as missing: a deleted topic of the
// same name may have left it, or iceberg.table.name may point at it.
func (c *catalog) load(ctx context.Context, namespace string, t *image.Topic) (string, json.RawMessage, *failure) {
	name := config.IcebergTableName(t.Name, t.Config)
	if c.Load == nil {
		return "", nil, noTable(namespace, name)
	}
	var table struct{ Properties map[string]string }
	location, metadata, err := c.Load(ctx, namespace, name)
	if err == nil {
		err = json.Unmarshal(metadata, &table)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		if ctx.Err() == nil {
			c.Logger.Warn("the Iceberg catalog cannot load a table", slog.String("table", namespace+"."+name),
				slog.Any("error", err))
		}
		return "", nil, &failure{http.StatusServiceUnavailable, "ServiceUnavailableException", // err may name a bucket
			"Cannot load the table " + namespace + "." + name + ": the broker's log has the reason"}
	}
	if table.Properties["troupe.topic.id"] != t.ID.String() {
		return "", nil, noTable(namespace, name)
	}
	return location, metadata, nil
}

func (c *catalog) listTables(r *http.Request) (object, *failure) {
	namespace, topics := r.PathValue("namespace"), c.topics()
	if f := c.checkNamespace(namespace); f != nil {
		return nil, f
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(topics)), func(name string) bool {
		return !httpauth.CallerOf(r).Allowed(on(topics[name], protocol.ACLDescribe))
	})
	identifiers := []object{}
	for batch := range slices.Chunk(names, loadsAtOnce) {
		var failures [loadsAtOnce]*failure
		var wait sync.WaitGroup
		for i, name := range batch {
			wait.Go(func() { _, _, failures[i] = c.load(r.Context(), namespace, topics[name]) })
		}
		wait.Wait()
		for i, name := range batch {
			if f := failures[i]; f == nil {
				identifiers = append(identifiers, object{"namespace": []string{namespace}, "name": name})
			} else if f.Code != http.StatusNotFound {
				return nil, f
			}
		}
	}
	return object{"identifiers": identifiers}, nil
}

// topicOf returns the topic of the table that a request names. Without DESCRIBE, it fails as if there were none.
func (c *catalog) topicOf(r *http.Request, request string) (*image.Topic, *failure) {
	namespace, name := r.PathValue("namespace"), r.PathValue("table")
	t := c.topics()[name]
	if t == nil || c.checkNamespace(namespace) != nil || !authorize(r, request, on(t, protocol.ACLDescribe)) {
		return nil, noTable(namespace, name)
	}
	return t, nil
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
	t, f := c.topicOf(r, "IcebergTableExists")
	if f == nil {
		_, _, f = c.load(r.Context(), r.PathValue("namespace"), t)
	}
	return nil, f
}

func (c *catalog) loadTable(r *http.Request) (object, *failure) {
	const request = "IcebergLoadTable"
	t, f := c.topicOf(r, request)
	if f != nil {
		return nil, f
	}
	if !authorize(r, request, on(t, protocol.ACLRead)) {
		return nil, forbidden("Not authorized: the request needs READ on topic " + t.Name)
	}
	location, metadata, f := c.load(r.Context(), r.PathValue("namespace"), t)
	properties, inS3 := object{}, strings.HasPrefix(location, "s3")
	if inS3 && c.S3Endpoint != "" {
		properties["s3.endpoint"], properties["s3.path-style-access"] = c.S3Endpoint, "true"
	}
	if inS3 && c.S3Region != "" {
		properties["s3.region"] = c.S3Region
	}
	return object{"metadata-location": location, "metadata": metadata, "config": properties}, f
}
