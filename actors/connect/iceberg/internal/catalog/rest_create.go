package catalog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
)

// Create creates the namespace too, if it is missing. The catalog chooses the location, unless it demands one.
func (c *REST) Create(ctx context.Context, name Name, schema format.Schema, properties map[string]string) error {
	namespace, err := c.ensureNamespace(ctx, name.Namespace)
	if err != nil {
		return err
	}
	name.Table = c.Vendor.TableName(name.Table)
	location := locationFor(name, namespace, c.Storage)
	form := creation{located: c.Vendor == Glue && location != "", tuned: c.Vendor != Unity}
	for {
		err = c.call(ctx, http.MethodPost, tablesPath(name), form.request(name, schema, properties, location), nil)
		if err == nil || hasStatus(err, http.StatusConflict) {
			return nil
		}
		message := strings.ToLower(messageOf(err))
		wantsLocation := !form.located && isInvalid(err) && strings.Contains(message, "location")
		switch {
		case wantsLocation && location != "":
			form.located = true
		case form.tuned && isInvalid(err):
			form.tuned = false
		case location == "" && (wantsLocation || c.Vendor == Glue && isInvalid(err)):
			return fmt.Errorf("the catalog needs a location for the table %s: set iceberg.storage.url, or give the "+
				"namespace %s the property location (%w)", name, name.Namespace, err)
		default:
			return err
		}
	}
}

// ensureNamespace returns its properties. It ignores a lack of permission, which need not apply to its tables.
func (c *REST) ensureNamespace(ctx context.Context, name string) (properties, error) {
	var r struct{ Properties properties }
	err := c.call(ctx, http.MethodGet, "/namespaces/"+url.PathEscape(name), nil, &r)
	if hasStatus(err, http.StatusNotFound) {
		namespace := object{"namespace": []string{name}, "properties": object{}}
		err = c.call(ctx, http.MethodPost, "/namespaces", namespace, &r)
	}
	if hasStatus(err, http.StatusConflict) || hasStatus(err, http.StatusForbidden) {
		err = nil
	}
	return r.Properties, err
}

// locationFor returns a directory for a new table, or nothing.
func locationFor(name Name, namespace properties, storage string) string {
	parent := cmp.Or(namespace["location"], namespace["locationUri"], namespace["location_uri"])
	if parent == "" && storage != "" {
		parent = storage + "/" + name.Namespace
	}
	if parent == "" {
		return ""
	}
	return strings.TrimSuffix(parent, "/") + "/" + name.Table
}

// creation has the parts of a request for a table that some catalogs need and others refuse.
type creation struct {
	located bool
	tuned   bool // with the properties that bound the number of metadata files
}

func (f creation) request(name Name, schema format.Schema, own map[string]string, location string) object {
	all := map[string]string{"format-version": "2"}
	if f.tuned {
		all["write.metadata.delete-after-commit.enabled"] = "true"
		all["write.metadata.previous-versions-max"] = fmt.Sprint(format.MetadataLogMax)
	}
	maps.Copy(all, own)
	r := object{"name": name.Table, "schema": schema, "properties": all, "stage-create": false}
	if f.located {
		r["location"] = location
	}
	return r
}
