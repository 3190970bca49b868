package s3

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

var storeSettings = connect.Settings{
	{Name: "s3.bucket.name", Type: connect.Text, Required: true, Importance: connect.High, Group: "S3", Doc: "The bucket."},
	{Name: "s3.region", Type: connect.Text, Default: "us-west-2", Group: "S3", Doc: "The region of the bucket."},
	{Name: "store.url", Type: connect.Text, Importance: connect.Low, Group: "S3", Valid: validEndpoint,
		Doc: "Endpoint URL, such as https://minio:9000. Default: AWS."},
	{Name: "aws.access.key.id", Type: connect.Text, Importance: connect.High, Group: "S3",
		Doc: "Access key ID. Default: the AWS environment variables, credentials file or instance role."},
	{Name: "aws.secret.access.key", Type: connect.Password, Importance: connect.High, Group: "S3", Doc: "Secret access key."},
	{Name: "aws.session.token", Type: connect.Password, Group: "S3", Doc: "Session token of temporary keys."},
	{Name: roleSetting + "arn", Type: connect.Text, Group: "S3", Doc: "A role to assume with those credentials."},
	{Name: roleSetting + "external.id", Type: connect.Text, Group: "S3", Doc: "External ID that the role requires."},
	{Name: roleSetting + "session.name", Type: connect.Text, Group: "S3", Doc: "Role session name. Default: troupe."},
	{Name: "s3.path.style.access.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: "S3",
		Doc: "Whether to put the bucket in the URL path instead of the host name."},
	{Name: "topics.dir", Type: connect.Text, Default: "topics", Importance: connect.High, Group: "Storage", Doc: "Top-level directory for all objects."},
}

// store is a bucket.
type store struct {
	client  *s3client.Client
	bucket  string
	creates minio.PutObjectOptions
	timeout time.Duration // of one request with its retries
	log     *slog.Logger  // of the sink task, or nil
}

func newStore(config connect.Config) (s *store, err error) {
	s = &store{bucket: config.Text("s3.bucket.name"), timeout: 5 * time.Minute}
	settings := s3client.Config{
		Bucket: s.bucket, Endpoint: config.Text("store.url"), Region: config.Text("s3.region"),
		Lookup: minio.BucketLookupDNS, Credentials: credentialsOf(config), Attempts: 3, Stall: s.timeout,
	}
	if config.Bool("s3.path.style.access.enabled") {
		settings.Lookup = minio.BucketLookupPath
	}
	if settings.Proxy, err = proxyOf(config); err != nil {
		return nil, err
	}
	if s.creates, err = creationOptions(config); err != nil {
		return nil, err
	}
	if s.client, err = s3client.New(settings); err != nil {
		return nil, fmt.Errorf("invalid store.url or s3.region: %w", err)
	}
	return s, nil
}

// validEndpoint refuses a path, which the client would drop.
func validEndpoint(address string) error {
	if u, err := url.Parse(address); err == nil && strings.Trim(u.Path, "/") != "" {
		return errors.New("an endpoint with a path is not supported: use s3.bucket.name and topics.dir")
	}
	return nil
}

// close ends the idle connections and their goroutines. s is nil if the task did not start.
func (s *store) close() {
	if s != nil {
		s.client.Close()
	}
}

// do sends a request, with a few retries.
func (s *store) do(ctx context.Context, op s3client.Operation, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return classify(s.client.Do(ctx, op, request))
}

// classify marks transient errors as retriable. All others fail the task.
func classify(err error) error {
	if s3client.IsTransient(err) {
		return connect.Retriable(err)
	}
	return err
}

// prefixOf returns the beginning of all keys.
func prefixOf(config connect.Config) string {
	if dir := config.Text("topics.dir"); dir != "" {
		return dir + "/"
	}
	return ""
}
