package catalog

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// properties are those of a catalog's response.
type properties map[string]string

// UnmarshalJSON also takes numbers and booleans, and ignores the rest: no table must fail over what it may not need.
func (p *properties) UnmarshalJSON(b []byte) error {
	var raw map[string]json.RawMessage
	_ = json.Unmarshal(b, &raw)
	*p = properties{}
	for key, value := range raw {
		var text string
		if json.Unmarshal(value, &text) != nil {
			text = string(value)
		}
		(*p)[key] = text
	}
	return nil
}

func merged(layers ...properties) properties {
	all := properties{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	return all
}

// storageCredential is the specification's StorageCredential.
type storageCredential struct {
	Prefix string
	Config properties
}

// credential is what a catalog vends for the files whose URLs have a prefix.
type credential struct {
	prefix   string
	settings map[string]string // by the names of package connection; it has a secret
	expires  time.Time         // zero if the catalog does not say
}

// credentialsOf returns the usable credentials for a table's location, with the longest prefix first.
// Source: LoadTableResult; S3FileIOProperties, AzureProperties and GCPProperties of apache/iceberg.
func credentialsOf(location string, config properties, scoped []storageCredential) (all []credential) {
	for _, s := range slices.Concat(scoped, []storageCredential{{}}) {
		inherited := maps.Clone(config)
		if s.Config["s3.access-key-id"] != "" { // a token belongs to its key
			delete(inherited, "s3.session-token")
		}
		if c, ok := credentialOf(location, merged(inherited, s.Config)); ok {
			c.prefix = Normalize(s.Prefix)
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b credential) int { return cmp.Compare(len(b.prefix), len(a.prefix)) })
	return all
}

func credentialOf(location string, p properties) (c credential, usable bool) {
	scheme, rest, _ := strings.Cut(location, "://")
	var expires string
	switch scheme {
	case connection.S3:
		c.settings = map[string]string{
			connection.AccessKeyID: p["s3.access-key-id"], connection.SecretAccessKey: p["s3.secret-access-key"],
			connection.SessionToken: p["s3.session-token"], connection.Endpoint: p["s3.endpoint"],
			connection.Region: cmp.Or(p["s3.region"], p["client.region"]),
		}
		switch key := p["s3.sse.key"]; p["s3.sse.type"] {
		case "kms":
			c.settings[connection.SSE], c.settings[connection.KMSKey] = "aws:kms", key
		case "dsse-kms":
			c.settings[connection.SSE], c.settings[connection.KMSKey] = "aws:kms:dsse", key
		case "s3":
			c.settings[connection.SSE] = "AES256"
		}
		usable = p["s3.access-key-id"] != "" && p["s3.secret-access-key"] != ""
		expires = p["s3.session-token-expires-at-ms"]
	case connection.Google:
		c.settings = map[string]string{
			connection.GoogleToken: p["gcs.oauth2.token"], connection.Endpoint: p["gcs.service.host"],
		}
		usable, expires = p["gcs.oauth2.token"] != "", p["gcs.oauth2.token-expires-at"]
	case "abfs", "abfss", "wasb", "wasbs":
		authority, _, _ := strings.Cut(rest, "/")
		_, host, _ := strings.Cut(authority, "@")
		c.settings, expires = azureSettings(host, p)
		usable = c.settings[connection.AzureSAS] != ""
	}
	if ms, err := strconv.ParseInt(cmp.Or(expires, p["expiration-time"]), 10, 64); err == nil && ms > 0 {
		c.expires = time.UnixMilli(ms)
	}
	return c, usable
}

// azureSettings takes a host such as ACCOUNT.dfs.core.windows.net.
func azureSettings(host string, p properties) (settings map[string]string, expires string) {
	account, _, _ := strings.Cut(host, ".")
	blobHost := strings.Replace(host, ".dfs.", ".blob.", 1)
	find := func(key string) string {
		return cmp.Or(p[key+"."+host], p[key+"."+blobHost], p[key+"."+account], p[key])
	}
	settings = map[string]string{connection.AzureAccount: account, connection.AzureSAS: find("adls.sas-token")}
	if endpoint := find("adls.connection-string"); strings.HasPrefix(endpoint, "http") {
		settings[connection.Endpoint] = strings.Replace(endpoint, ".dfs.", ".blob.", 1)
	} else if strings.Contains(host, ".") && !strings.HasSuffix(host, ".core.windows.net") {
		settings[connection.Endpoint] = "https://" + blobHost
	}
	return settings, find("adls.sas-token-expires-at-ms")
}

// access returns how a store is reached with c, and whether that is another server than the writer's own. It takes the
// writer's settings for what the catalog leaves open, but never its credentials.
func (c credential) access(own objectstore.Config) (_ objectstore.Config, otherServer bool) {
	own.URL = connection.S3 + "://"
	if c.settings[connection.GoogleToken] != "" {
		own.URL = connection.Google + "://"
	} else if c.settings[connection.AzureSAS] != "" {
		own.URL = connection.Azure + "://"
	}
	values := own.Settings()
	if values[connection.AzureAccount].Text != c.settings[connection.AzureAccount] {
		delete(values, connection.Endpoint) // it is that of one account
	}
	endpoint := strings.TrimSuffix(c.settings[connection.Endpoint], "/")
	otherServer = endpoint != "" && endpoint != strings.TrimSuffix(values[connection.Endpoint].Text, "/")
	for _, s := range connection.Settings {
		replaced := s.Group == connection.Credentials || s.Name == connection.STSEndpoint ||
			s.Group == connection.Encryption && c.settings[connection.SSE] != ""
		if replaced {
			delete(values, s.Name)
		}
		if text := c.settings[s.Name]; text != "" {
			values[s.Name] = connection.Value{Key: "the catalog's " + s.Name, Text: text}
		}
	}
	delete(values, connection.URL)
	return objectstore.Config{Connection: &connection.Family{
		Key: func(name string) string { return values[name].Key },
		Get: func(name string) string { return values[name].Text },
	}}, otherServer
}

// renewalMin and renewalMax bound the time for which a credential is used although the catalog offers another.
const renewalMin, renewalMax = 100 * time.Millisecond, 15 * time.Minute

// renewalOf returns when credentials are replaced: after half of the life that they have left.
func renewalOf(all []credential, now time.Time) time.Time {
	after := renewalMax
	for _, c := range all {
		if !c.expires.IsZero() {
			after = min(after, c.expires.Sub(now)/2)
		}
	}
	return now.Add(max(after, renewalMin))
}
