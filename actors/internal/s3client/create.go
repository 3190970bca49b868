package s3client

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

const (
	probeSizeMin = 64 << 10 // bytes; the MD5 of a smaller object is too cheap to justify a probe
	probeTimeout = 5 * time.Second
	probeBackoff = time.Minute // after a probe without a result
)

const actionPut = "s3:PutObject"

// Put describes an upload to key.
func Put(name, key string) Operation { return Operation{Name: name, Action: actionPut, Key: key} }

// Create stores an object unless its key is taken, with a checksum that the server verifies. It is a single PUT
// because minio-go drops If-None-Match when it completes a multipart upload.
func (c *Client) Create(ctx context.Context, key string, data []byte) error {
	var options minio.PutObjectOptions
	var contentMD5 string
	if len(data) >= probeSizeMin && c.verifiesCRC32C(ctx) {
		options = withCRC32C(data)
	} else {
		sum := md5.Sum(data)
		contentMD5 = base64.StdEncoding.EncodeToString(sum[:])
	}
	options.SetMatchETagExcept("*")
	return c.put(ctx, key, data, contentMD5, options)
}

// Replace stores a small object whether or not its key is taken.
func (c *Client) Replace(ctx context.Context, key string, data []byte) error {
	sum := md5.Sum(data)
	return c.put(ctx, key, data, base64.StdEncoding.EncodeToString(sum[:]), minio.PutObjectOptions{})
}

func (c *Client) put(ctx context.Context, key string, data []byte, sum string, options minio.PutObjectOptions) error {
	options.DisableContentSha256 = true
	options.StorageClass = c.config.StorageClass
	if c.config.Encryption != "" {
		options.ServerSideEncryption = encryption{c.config.Encryption, c.config.KMSKey}
	}
	return c.Do(ctx, Put("PutObject", key), func(ctx context.Context) error {
		_, err := c.API.PutObject(ctx, c.config.Bucket, key, bytes.NewReader(data), int64(len(data)), sum, "", options)
		if response := minio.ToErrorResponse(err); key == c.config.ProbeKey && rejectsChecksum(response.Code) {
			return &Error{Status: response.StatusCode, Code: response.Code} // expected, so not retried
		}
		return err
	})
}

// encryption is an encrypt.ServerSide for any algorithm. Those of minio-go lack aws:kms:dsse.
type encryption struct{ algorithm, key string }

// Type only has to differ from encrypt.SSEC.
func (encryption) Type() encrypt.Type { return encrypt.KMS }

// Marshal sets the headers.
func (e encryption) Marshal(h http.Header) {
	h.Set(encrypt.SseGenericHeader, e.algorithm)
	if e.key != "" {
		h.Set(encrypt.SseKmsKeyID, e.key)
	}
}

func withCRC32C(data []byte) minio.PutObjectOptions {
	return minio.PutObjectOptions{UserMetadata: map[string]string{"x-amz-checksum-crc32c": cloudhttp.CRC32C(data)}}
}

func rejectsChecksum(code string) bool {
	return code == "BadDigest" || code == "XAmzContentChecksumMismatch"
}

// checksumProbe records whether the server verifies CRC32C, which needs far less CPU than MD5. Some servers accept
// the header and ignore it.
type checksumProbe struct {
	verified atomic.Bool

	mu      sync.Mutex // held during the probe
	decided bool
	retryAt time.Time
}

// verifiesCRC32C probes the server if necessary. Concurrent callers do not wait for the result.
func (c *Client) verifiesCRC32C(ctx context.Context) bool {
	p := &c.probe
	if c.config.ProbeKey == "" || p.verified.Load() || !p.mu.TryLock() {
		return p.verified.Load()
	}
	defer p.mu.Unlock()
	if !p.decided && !time.Now().Before(p.retryAt) {
		verified, err := c.runProbe(ctx)
		p.verified.Store(verified)
		p.decided, p.retryAt = err == nil || Details(err).Status == http.StatusBadRequest, time.Now().Add(probeBackoff)
	}
	return p.verified.Load()
}

// runProbe requires that a wrong checksum is rejected and a correct one accepted: a server may also reject the header
// as such.
func (c *Client) runProbe(parent context.Context) (verified bool, err error) {
	key, data := c.config.ProbeKey, []byte("This object tests whether this server verifies CRC32C checksums\n")
	defer func() {
		ctx, cancel := context.WithTimeout(parent, probeTimeout)
		defer cancel()
		_ = c.deleteOne(ctx, key) // the key is fixed, so the next probe deletes what this one leaves
	}()
	ctx, cancel := context.WithTimeout(parent, probeTimeout)
	defer cancel()
	if err := c.put(ctx, key, data, "", withCRC32C(data[1:])); Details(err).Status != http.StatusBadRequest {
		return false, err
	}
	err = c.put(ctx, key, data, "", withCRC32C(data))
	return err == nil, err
}
