package catalog

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

// REST is a client of an Iceberg REST catalog. It is safe for concurrent use.
// Source: open-api/rest-catalog-open-api.yaml of apache/iceberg.
type REST struct {
	URL       string // without /v1
	Warehouse string
	Prefix    string       // of paths, unless the catalog overrides it
	Client    *http.Client // authenticates requests, and bounds responses
	Vendor    Vendor
	Files     *Files
	Vended    bool   // whether Files gets the credentials that the catalog vends
	Storage   string // the directory of the namespaces, for a catalog that assigns no locations; it may be empty

	mu       sync.Mutex
	base     string     // the URL with the catalog's prefix, once that is known
	config   properties // of the catalog, for all its tables
	declined sync.Map   // from the Name of a table to the time until which it is loaded without credentials
}

type object = map[string]any

// statusError is an error response.
type statusError struct {
	status  int
	text    string
	message string // the catalog's part of text
}

func (e *statusError) Error() string { return e.text }

func hasStatus(err error, status int) bool {
	e, ok := errors.AsType[*statusError](err)
	return ok && e.status == status
}

// isInvalid reports whether the catalog has refused the content of a request.
func isInvalid(err error) bool {
	return hasStatus(err, http.StatusBadRequest) || hasStatus(err, http.StatusNotAcceptable) ||
		hasStatus(err, http.StatusUnprocessableEntity)
}

func messageOf(err error) string {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.message
	}
	return ""
}

// send makes one request, with the names and values of header. Only a refusal of the request itself is not
// retriable, since permissions can be granted.
func (c *REST) send(ctx context.Context, method, address string, request, response any, header ...string) error {
	var body io.Reader
	if request != nil {
		b, err := json.Marshal(request)
		if err != nil {
			return err
		}
		body = bytes.NewReader(b)
	}
	r, err := http.NewRequestWithContext(ctx, method, address, body)
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	got, err := c.Client.Do(r)
	if redirect, ok := errors.AsType[*httpclient.RedirectError](err); ok {
		return &statusError{status: redirect.Status, text: fmt.Sprintf("REST catalog: %s: %v", r.URL.Path, redirect)}
	}
	if err != nil {
		return connect.Retriable(fmt.Errorf("REST catalog: %w", err))
	}
	defer func() { _ = got.Body.Close() }() // it was only read
	b, err := io.ReadAll(got.Body)
	if err == nil && got.StatusCode < 300 && response != nil && len(b) > 0 {
		err = json.Unmarshal(b, response)
	}
	if err != nil {
		return connect.Retriable(fmt.Errorf("REST catalog: %s %s: invalid response: %w", method, r.URL.Path, err))
	} else if got.StatusCode < 300 {
		return nil
	}
	var failure struct{ Error struct{ Message string } }
	_ = json.Unmarshal(b, &failure) // a proxy may respond with anything
	message := cmp.Or(failure.Error.Message, string(bytes.TrimSpace(b)))
	text := fmt.Sprintf("REST catalog: %s %s: %s: %.500s", method, r.URL.Path, got.Status, message)
	err = &statusError{got.StatusCode, text, message}
	if got.StatusCode >= 500 || slices.Contains([]int{401, 403, 408, 419, 429}, got.StatusCode) {
		return connect.Retriable(err)
	}
	return err
}

// call is send for a path below the catalog's prefix.
func (c *REST) call(ctx context.Context, method, path string, request, response any, header ...string) error {
	base, err := c.configure(ctx)
	if err != nil {
		if hasStatus(err, http.StatusNotFound) { // which must not mean that a table is missing
			return errors.New(err.Error())
		}
		return err
	}
	return c.send(ctx, method, base+path, request, response, header...)
}

func (c *REST) configure(ctx context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.base != "" {
		return c.base, nil
	}
	base, query := strings.TrimSuffix(c.URL, "/")+"/v1", ""
	if c.Warehouse != "" {
		query = "?warehouse=" + url.QueryEscape(c.Warehouse)
	}
	var config struct{ Defaults, Overrides properties }
	if err := c.send(ctx, http.MethodGet, base+"/config"+query, nil, &config); err != nil {
		return "", err
	}
	if prefix := cmp.Or(config.Overrides["prefix"], c.Prefix, config.Defaults["prefix"]); prefix != "" {
		base += "/" + strings.Trim(prefix, "/")
	}
	c.base, c.config = base, merged(config.Defaults, config.Overrides)
	return base, nil
}

func tablesPath(name Name) string { return "/namespaces/" + url.PathEscape(name.Namespace) + "/tables" }

func (c *REST) tablePath(name Name) string {
	return tablesPath(name) + "/" + url.PathEscape(c.Vendor.TableName(name.Table))
}

// Commit implements Catalog.
func (c *REST) Commit(ctx context.Context, name Name, base Version, change format.Change) (Version, error) {
	var r tableResponse
	err := c.call(ctx, http.MethodPost, c.tablePath(name), object{
		"identifier":   object{"namespace": []string{name.Namespace}, "name": c.Vendor.TableName(name.Table)},
		"requirements": requirements(base.Metadata, change), "updates": updates(base.Metadata, change),
	}, &r)
	if hasStatus(err, http.StatusConflict) || hasStatus(err, http.StatusNotFound) {
		return Version{}, fmt.Errorf("%w: %w", ErrConflict, err)
	} else if isInvalid(err) && hasTransforms(change.Spec) {
		return Version{}, fmt.Errorf("%w: %w", ErrTransforms, err)
	} else if err != nil {
		return Version{}, err
	}
	v, err := parse(r.File, r.Metadata)
	if s := change.Snapshot; err == nil && s != nil && v.Snapshot(s.ID) == nil {
		err = errors.New("the REST catalog accepted a commit, but its response lacks the snapshot")
	}
	return v, err
}

func hasTransforms(s *format.Spec) bool {
	return s != nil && slices.ContainsFunc(s.Fields, func(f format.PartitionField) bool {
		return f.Transform != "identity"
	})
}

func requirements(m *format.Metadata, c format.Change) []object {
	var head any
	if m.SnapshotID != -1 {
		head = m.SnapshotID
	}
	all := []object{{"type": "assert-table-uuid", "uuid": m.UUID}}
	if c.Snapshot != nil {
		all = append(all, object{"type": "assert-ref-snapshot-id", "ref": format.MainBranch, "snapshot-id": head})
	}
	if c.Snapshot != nil && c.Schema == nil {
		return all
	}
	return append(all,
		object{"type": "assert-current-schema-id", "current-schema-id": m.SchemaID},
		object{"type": "assert-last-assigned-field-id", "last-assigned-field-id": m.LastColumnID},
		object{"type": "assert-default-spec-id", "default-spec-id": m.SpecID},
		object{"type": "assert-last-assigned-partition-id", "last-assigned-partition-id": m.LastPartitionID})
}

func updates(m *format.Metadata, c format.Change) (all []object) {
	const lastAdded = -1
	if s := c.Schema; s != nil {
		// Iceberg's Java library does not add a schema that the table has had, and then has no last added one.
		id, lastID := lastAdded, max(m.LastColumnID, format.LastID(s.Fields))
		if i := format.EqualSchema(m.Schemas, *s); i >= 0 {
			id = m.Schemas[i].ID
		} else {
			all = append(all, object{"action": "add-schema", "schema": s, "last-column-id": lastID})
		}
		all = append(all, object{"action": "set-current-schema", "schema-id": id})
	}
	for _, s := range c.Specs {
		all = append(all, object{"action": "add-spec", "spec": s})
	}
	if s := c.Spec; s != nil {
		id := s.ID
		if !slices.ContainsFunc(slices.Concat(m.Specs, c.Specs), func(has format.Spec) bool { return has.ID == s.ID }) {
			all, id = append(all, object{"action": "add-spec", "spec": s}), lastAdded
		}
		all = append(all, object{"action": "set-default-spec", "spec-id": id})
	}
	if s := c.Snapshot; s != nil {
		all = append(all, object{"action": "add-snapshot", "snapshot": s})
		ref := object{"action": "set-snapshot-ref", "ref-name": format.MainBranch}
		b, _ := json.Marshal(m.MainRef(s.ID)) // neither can fail
		var fields map[string]json.RawMessage
		_ = json.Unmarshal(b, &fields)
		for key, value := range fields {
			ref[key] = value
		}
		all = append(all, ref)
	}
	if len(c.Properties) > 0 {
		all = append(all, object{"action": "set-properties", "updates": c.Properties})
	}
	if len(c.Removed) > 0 {
		all = append(all, object{"action": "remove-properties", "removals": c.Removed})
	}
	for _, id := range c.Expired { // Iceberg 1.8 takes one ID in an update
		all = append(all, object{"action": "remove-snapshots", "snapshot-ids": []int64{id}})
	}
	return all
}
