package objectstore

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/awsauth"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/blobclient"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

// Config says where a store is and how to reach it. A file:// URL ignores the other fields.
type Config struct {
	// Endpoint defaults to $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL or AWS; Region to $AWS_REGION or
	// $AWS_DEFAULT_REGION.
	URL, Endpoint, Region string
	// Without keys, the AWS credential chain is used.
	AccessKeyID, SecretAccessKey, SessionToken string
	// RoleARN is a role to assume with those credentials.
	RoleARN, ExternalID, STSEndpoint string
	// Connection, unless nil, replaces all fields but URL. It has the settings for every cloud.
	Connection *connection.Family
}

// Settings returns those that apply to the URL.
func (c Config) Settings() connection.Values {
	fields := map[string]string{
		connection.URL: c.URL, connection.Endpoint: c.Endpoint, connection.Region: c.Region,
		connection.AccessKeyID: c.AccessKeyID, connection.SecretAccessKey: c.SecretAccessKey,
		connection.SessionToken: c.SessionToken, connection.RoleARN: c.RoleARN, connection.ExternalID: c.ExternalID,
		connection.STSEndpoint: c.STSEndpoint,
	}
	family := cmp.Or(c.Connection, &connection.Family{
		Key: func(name string) string { return "remote.storage." + name },
		Get: func(name string) string { return fields[name] },
	})
	return family.Resolve(c.URL)
}

// AWS returns the region and the credentials that apply to S3, for requests to other services of AWS.
func (c Config) AWS() (region string, _ awsauth.Credentials) {
	c.URL = connection.S3 + "://"
	s := settingsOf(c)
	return cmp.Or(s.get(connection.Region), s.aws().Region(), awsauth.DefaultRegion), s.aws()
}

// Open validates config and returns its store. It makes no request, and reads only the CA file and the AWS profile.
// Errors name the setting, and quote no URL, since that may contain a password.
func Open(config Config) (*Store, error) {
	given := settingsOf(config)
	key := given.key(connection.URL)
	u, err := url.Parse(config.URL)
	switch {
	case err != nil || u.Scheme == "" || u.Opaque != "":
		return nil, fmt.Errorf("%s: expected %s", key, connection.URLForms)
	case u.User != nil:
		return nil, fmt.Errorf("%s must not contain credentials, which have their own settings", key)
	case strings.ContainsAny(config.URL, "?#"):
		return nil, fmt.Errorf("%s must not have a query or fragment: the region, the endpoint and the credentials "+
			"have their own settings", key)
	}
	s := &Store{url: u.String(), inFlight: &inFlight{}}
	switch u.Scheme {
	case connection.S3, connection.Azure, connection.Google:
		s.backend, err = openBucket(u, given)
	case "file":
		if u.Host != "" && u.Host != "localhost" || !filepath.IsAbs(u.Path) {
			return nil, fmt.Errorf("%s: expected an absolute path, as in file:///directory", key)
		}
		s.backend = newDirectory(filepath.Clean(u.Path))
	default:
		err = fmt.Errorf("%s: unsupported scheme %q: expected %s", key, u.Scheme, connection.URLForms)
	}
	if err != nil {
		return nil, err
	}
	s.life, s.cancel = context.WithCancelCause(context.Background())
	return s, nil
}

func openBucket(u *url.URL, s settings) (_ *bucket, err error) {
	b := &bucket{settings: s, name: u.Scheme + "://" + u.Host, prefix: strings.Trim(u.Path, "/")}
	if b.prefix != "" {
		if !validPath(b.prefix) {
			return nil, s.invalid(connection.URL, "invalid prefix %q", b.prefix)
		}
		b.prefix += "/"
	}
	if err := s.check(u); err != nil {
		return nil, err
	}
	var roots *x509.CertPool
	if file := s.get(connection.CAFile); file != "" {
		if roots, err = cloudhttp.LoadRoots(file); err != nil {
			return nil, s.invalid(connection.CAFile, "%v", err)
		}
	}
	switch config := (blobclient.Config{Bucket: u.Host, Settings: s.Values, Roots: roots}); u.Scheme {
	case connection.Azure:
		b.client, err = blobclient.NewAzure(config)
	case connection.Google:
		b.client = blobclient.NewGoogle(config)
	default:
		b.client, err = openS3(u.Host, b.prefix, s, roots)
	}
	return b, err
}

func openS3(name, prefix string, s settings, roots *x509.CertPool) (*s3client.Client, error) {
	config := s3client.Config{
		Bucket: name, Endpoint: s.get(connection.Endpoint), Region: s.get(connection.Region), Roots: roots,
		ProbeKey: prefix + "probe/crc32c", Credentials: s.aws(), StorageClass: s.get(connection.StorageClass),
		Encryption: s.get(connection.SSE), KMSKey: s.get(connection.KMSKey),
	}
	if config.KMSKey != "" {
		config.Encryption = cmp.Or(config.Encryption, "aws:kms")
	}
	if config.Region == "" {
		config.ProfileRegion = config.Credentials.Region()
	}
	client, err := s3client.New(config)
	if err != nil {
		return nil, s.invalid(connection.Endpoint, "%v", err)
	}
	return client, nil
}
