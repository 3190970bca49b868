package objectstore

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// Location returns the URL as Hadoop, Iceberg and query engines write it. They know Azure as
// abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PATH.
func (c Config) Location() string {
	rest, ok := strings.CutPrefix(c.URL, connection.Azure+"://")
	if !ok {
		return c.URL
	}
	s := settingsOf(c)
	domain := "windows.net"
	if endpoint, err := url.Parse(s.get(connection.Endpoint)); err == nil {
		_, sovereign, _ := strings.Cut(endpoint.Hostname(), ".blob.core.")
		domain = cmp.Or(sovereign, domain)
	}
	container, _, _ := strings.Cut(rest, "/")
	return "abfss://" + container + "@" + s.get(connection.AzureAccount) + ".dfs.core." + domain + rest[len(container):]
}

// OpenLocation is Open for such a location, which is not percent-encoded, in place of the URL of config.
func OpenLocation(config Config, location string) (*Store, error) {
	scheme, rest, _ := strings.Cut(location, "://")
	host, path, _ := strings.Cut(rest, "/")
	server := ""
	if slices.Contains([]string{"abfs", "abfss", "wasb", "wasbs"}, scheme) {
		scheme = connection.Azure
		host, server, _ = strings.Cut(host, "@")
	}
	config.URL = (&url.URL{Scheme: scheme, Host: host, Path: "/" + path}).String()
	account, _, _ := strings.Cut(server, ".")
	if s := settingsOf(config); account != "" && account != s.get(connection.AzureAccount) {
		return nil, s.invalid(connection.AzureAccount, "expected %s, the account of this location", account)
	}
	return Open(config)
}
