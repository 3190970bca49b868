package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// declineLife is for how long a table is loaded without the request for credentials that its catalog has refused.
const declineLife = 10 * time.Minute

// tableResponse is the specification's LoadTableResult.
type tableResponse struct {
	File        string              `json:"metadata-location"`
	Metadata    json.RawMessage     `json:"metadata"`
	Config      properties          `json:"config"`
	Credentials []storageCredential `json:"storage-credentials"`
}

func (c *REST) get(ctx context.Context, name Name, header ...string) (r tableResponse, err error) {
	err = c.call(ctx, http.MethodGet, c.tablePath(name), nil, &r, header...)
	if hasStatus(err, http.StatusNotFound) {
		err = ErrNoTable
	}
	return r, err
}

func (c *REST) getVended(ctx context.Context, name Name) (tableResponse, error) {
	return c.get(ctx, name, "X-Iceberg-Access-Delegation", "vended-credentials")
}

// Read implements Catalog.
func (c *REST) Read(ctx context.Context, name Name) (string, []byte, error) {
	r, err := c.get(ctx, name)
	return r.File, r.Metadata, err
}

// Load also gives Files the credentials that the catalog vends for the table.
func (c *REST) Load(ctx context.Context, name Name) (Version, error) {
	r, err := c.getForWriter(ctx, name)
	if err != nil {
		return Version{}, err
	}
	return c.adopt(name, r)
}

// getForWriter does without credentials if the catalog refuses only those, as it does if it has no role to assume, or
// if the writer lacks a privilege.
func (c *REST) getForWriter(ctx context.Context, name Name) (tableResponse, error) {
	if until, _ := c.declined.Load(name); !c.Vended || until != nil && time.Now().Before(until.(time.Time)) {
		return c.get(ctx, name)
	}
	r, err := c.getVended(ctx, name)
	refusal, refused := errors.AsType[*statusError](err)
	if !refused || slices.Contains([]int{http.StatusUnauthorized, http.StatusTooManyRequests}, refusal.status) {
		return r, err
	}
	plain, err := c.get(ctx, name)
	if err != nil {
		return plain, err
	}
	if r, err = c.getVended(ctx, name); err == nil { // the first failure had another cause, such as an old token
		return r, nil
	}
	c.declined.Store(name, time.Now().Add(declineLife))
	return plain, nil
}

func (c *REST) adopt(name Name, r tableResponse) (Version, error) {
	v, err := parse(r.File, r.Metadata)
	if err != nil {
		return v, err
	}
	location := Normalize(v.Location)
	o := offer{metadata: r.File, managed: c.Vendor.manages(location)}
	if c.Vended {
		c.mu.Lock()
		o.credentials = credentialsOf(location, merged(c.config, r.Config), r.Credentials)
		c.mu.Unlock()
		o.renew = func(ctx context.Context) error { return c.renew(ctx, name) }
	}
	c.Files.grant(location, o)
	return v, nil
}

func (c *REST) renew(ctx context.Context, name Name) error {
	r, err := c.getVended(ctx, name)
	if err != nil {
		return err
	}
	c.declined.Delete(name)
	_, err = c.adopt(name, r)
	return err
}

// Tables implements Catalog.
func (c *REST) Tables(ctx context.Context, namespace string) (names []string, _ error) {
	for token := ""; len(names) < tablesMax; {
		var r struct {
			Identifiers []struct{ Name string }
			Next        string `json:"next-page-token"`
		}
		path := tablesPath(Name{Namespace: namespace})
		if token != "" {
			path += "?pageToken=" + url.QueryEscape(token)
		}
		if err := c.call(ctx, http.MethodGet, path, nil, &r); err != nil && !hasStatus(err, http.StatusNotFound) {
			return nil, err
		}
		for _, id := range r.Identifiers {
			names = append(names, id.Name)
		}
		if r.Next == "" || r.Next == token {
			return names, nil
		}
		token = r.Next
	}
	return nil, errTooManyTables
}
