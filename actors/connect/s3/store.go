package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/bounded"
)

var storeSettings = connect.Settings{
	{Name: "s3.bucket.name", Type: connect.Text, Required: true, Importance: connect.High, Group: "S3", Doc: "The bucket."},
	{Name: "s3.region", Type: connect.Text, Default: "us-west-2", Group: "S3", Doc: "The region of the bucket."},
	{Name: "store.url", Type: connect.Text, Importance: connect.Low, Group: "S3", Valid: validEndpoint,
		Doc: "Endpoint URL, such as https://minio:9000. Default: AWS."},
	{Name: "aws.access.key.id", Type: connect.Text, Importance: connect.High, Group: "S3",
		Doc: "Access key ID. Default: the AWS environment variables, credentials file or instance role."},
	{Name: "aws.secret.access.key", Type: connect.Password, Importance: connect.High, Group: "S3", Doc: "Secret access key."},
	{Name: "s3.path.style.access.enabled", Type: connect.Boolean, Default: "true", Importance: connect.Low, Group: "S3",
		Doc: "Whether to put the bucket in the URL path instead of the host name."},
	{Name: "topics.dir", Type: connect.Text, Default: "topics", Importance: connect.High, Group: "Storage", Doc: "Top-level directory for all objects."},
}

// answerMax bounds what a server says, in bytes: a page of a listing has a thousand names of a kilobyte at most.
const answerMax = 16 << 20

// store is a bucket.
type store struct {
	client  *minio.Core // whose answers end at answerMax
	objects *minio.Core // for reading these, which have any size
	pool    *http.Transport
	bucket  string
	creates minio.PutObjectOptions
	timeout time.Duration // of one request; a server that says nothing for longer is asked again
}

func newStore(config connect.Config) (*store, error) {
	address := cmp.Or(config.Text("store.url"), "https://s3."+config.Text("s3.region")+".amazonaws.com")
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("invalid store.url %q: expected https://host:port", address)
	}
	options := &minio.Options{Secure: u.Scheme == "https", Region: config.Text("s3.region"), BucketLookup: minio.BucketLookupDNS, MaxRetries: 3}
	if config.Bool("s3.path.style.access.enabled") {
		options.BucketLookup = minio.BucketLookupPath
	}
	options.Creds = credentials.NewStaticV4(config.Text("aws.access.key.id"), config.Text("aws.secret.access.key"), "")
	if config.Text("aws.access.key.id") == "" {
		options.Creds = newAmbientCredentials(&credentials.IAM{}, config.Text("store.url") != "")
	}
	s := &store{bucket: config.Text("s3.bucket.name"), timeout: 5 * time.Minute}
	if s.pool, err = minio.DefaultTransport(options.Secure); err != nil {
		return nil, err
	}
	if s.pool.Proxy, err = proxyOf(config); err != nil {
		return nil, err
	}
	options.Transport = s.pool
	if s.objects, err = minio.NewCore(u.Host, options); err != nil {
		return nil, err
	}
	options.Transport = bounded.Answers(options.Transport, answerMax)
	if s.client, err = minio.NewCore(u.Host, options); err != nil {
		return nil, err
	}
	for _, c := range []*minio.Core{s.client, s.objects} { // or the library would change the host
		c.SetS3EnableDualstack(strings.Contains(u.Host, ".dualstack."))
	}
	s.creates, err = creationOptions(config)
	return s, err
}

// validEndpoint refuses a path, which the client would drop.
func validEndpoint(address string) error {
	if u, err := url.Parse(address); err == nil && strings.Trim(u.Path, "/") != "" {
		return errors.New("an endpoint with a path is not supported: use s3.bucket.name and topics.dir")
	}
	return nil
}

// transientCodes come with status 400 or 409.
var transientCodes = []string{"RequestTimeout", "ExpiredToken", "TokenRefreshRequired", "BadDigest", "OperationAborted"}

// close ends the idle connections and their goroutines. s is nil if the task did not start.
func (s *store) close() {
	if s != nil {
		s.pool.CloseIdleConnections()
	}
}

// do makes one request. An error is marked as one that may pass, unless the server refused for good.
func (s *store) do(ctx context.Context, what string, request func(context.Context) error) error {
	err := s.ask(ctx, what, request)
	answer, refused := errors.AsType[minio.ErrorResponse](err)
	refused = refused && !slices.Contains(transientCodes, answer.Code)
	if err == nil || refused && answer.StatusCode/100 == 4 && answer.StatusCode != http.StatusRequestTimeout && answer.StatusCode != http.StatusTooManyRequests {
		return err
	}
	return connect.Retriable(err)
}

func (s *store) ask(ctx context.Context, what string, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if err := request(ctx); err != nil {
		return fmt.Errorf("%s in the bucket %s: %w", what, s.bucket, err)
	}
	return nil
}

// check finds out whether the bucket can be used with these settings.
func check(ctx context.Context, config connect.Config) map[string][]string {
	s, err := newStore(config)
	if err != nil {
		return map[string][]string{"store.url": {err.Error()}}
	}
	defer s.close()
	s.timeout = 10 * time.Second
	there := false
	err = s.ask(ctx, "looking", func(ctx context.Context) (err error) {
		there, err = s.client.BucketExists(ctx, s.bucket)
		return err
	})
	if err == nil && !there {
		err = fmt.Errorf("there is no bucket %s", s.bucket)
	}
	if err != nil {
		return map[string][]string{"s3.bucket.name": {err.Error()}}
	}
	return nil
}

// object is one that is being written. It is there for others when complete has succeeded. Every method can be called again after an error.
type object struct {
	store  *store
	key    string
	kept   bytes.Buffer // what was written and is not uploaded yet
	upload string       // the id of the multipart upload, "" before there is one
	parts  []minio.CompletePart
	sent   int64 // the bytes of all parts
	done   bool
}

// partMin is how small a part may be that is not the last. Source: the limits of Amazon S3.
const partMin = 5 << 20

// Write never fails.
func (o *object) Write(p []byte) (int, error) { return o.kept.Write(p) }

// sum lets the server check what it gets. The client would sign bodies piece by piece otherwise, which not every server understands.
func (o *object) sum() string {
	sum := sha256.Sum256(o.kept.Bytes())
	return hex.EncodeToString(sum[:])
}

// md5 is required by buckets with Object Lock.
func (o *object) md5() string {
	sum := md5.Sum(o.kept.Bytes())
	return base64.StdEncoding.EncodeToString(sum[:])
}

// send uploads what is kept as a part, partMin at least unless it is the last.
func (o *object) send(ctx context.Context) error {
	if o.upload == "" {
		err := o.store.do(ctx, "beginning "+o.key, func(ctx context.Context) (err error) {
			o.upload, err = o.store.client.NewMultipartUpload(ctx, o.store.bucket, o.key, o.store.creates)
			return err
		})
		if err != nil {
			return err
		}
	}
	return o.store.do(ctx, "writing "+o.key, func(ctx context.Context) error {
		n := len(o.parts) + 1
		part, err := o.store.client.PutObjectPart(ctx, o.store.bucket, o.key, o.upload, n, bytes.NewReader(o.kept.Bytes()), int64(o.kept.Len()),
			minio.PutObjectPartOptions{Md5Base64: o.md5(), Sha256Hex: o.sum(), DisableContentSha256: true})
		if err == nil {
			o.parts = append(o.parts, minio.CompletePart{PartNumber: n, ETag: part.ETag})
			o.sent += int64(o.kept.Len())
			o.kept = bytes.Buffer{} // gives the memory back
		}
		return err
	})
}

// complete makes the object appear as a whole.
func (o *object) complete(ctx context.Context) error {
	if o.done {
		return nil
	}
	if o.upload != "" && o.kept.Len() > 0 {
		if err := o.send(ctx); err != nil {
			return err
		}
	}
	err := o.store.do(ctx, "completing "+o.key, func(ctx context.Context) (err error) {
		if o.upload == "" {
			_, err = o.store.client.PutObject(ctx, o.store.bucket, o.key, bytes.NewReader(o.kept.Bytes()), int64(o.kept.Len()),
				o.md5(), o.sum(), o.store.creates)
		} else {
			_, err = o.store.client.CompleteMultipartUpload(ctx, o.store.bucket, o.key, o.upload, o.parts, minio.PutObjectOptions{})
		}
		if minio.ToErrorResponse(err).Code == minio.NoSuchUpload { // perhaps because the answer to the request before was lost
			if is, missing := o.store.client.StatObject(ctx, o.store.bucket, o.key, minio.StatObjectOptions{}); missing == nil && is.Size == o.sent {
				return nil
			}
		}
		return err
	})
	o.done = err == nil
	return err
}

// abort gives up an object that is not complete. The bucket forgets uploads that could not be told by its own rules.
func (o *object) abort(ctx context.Context) {
	if o.upload != "" && !o.done {
		o.store.do(ctx, "aborting the upload of "+o.key, func(ctx context.Context) error {
			return o.store.client.AbortMultipartUpload(ctx, o.store.bucket, o.key, o.upload)
		})
	}
}
