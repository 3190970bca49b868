package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"

	"github.com/minio/minio-go/v7"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
)

// object is an object that is being written. It becomes visible when complete succeeds. Every method can be called
// again after a retriable error.
type object struct {
	store  *store
	key    string
	kept   bytes.Buffer // written and not uploaded yet
	upload string       // the ID of the multipart upload, "" before there is one
	// partSize is the size of every part but the last, which is not larger; Cloudflare R2 accepts nothing else. It is
	// set before the first part.
	partSize int
	parts    []minio.CompletePart
	sent     int64 // the bytes of all parts
	done     bool
	lost     bool // the server no longer has the parts, and neither does the sink

	firstTimestamp int64 // of the first record
}

// partMin is the minimum size of a part other than the last. Source: the limits of Amazon S3.
const partMin = 5 << 20

// objectSizeMax is the size at which an object takes no more records. An upload has at most 10,000 parts; the rest are
// for what the encoder still buffers. It ignores the actual part size, which may differ when records are redelivered.
const objectSizeMax = 9000 * partMin

func (o *object) full() bool { return o.sent+int64(o.kept.Len()) >= objectSizeMax }

// Write never fails.
func (o *object) Write(p []byte) (int, error) { return o.kept.Write(p) }

// checksums returns the MD5, which buckets with Object Lock require, and the SHA-256 for the signature. Without the
// latter the client would sign the body in chunks, which not every server supports.
func checksums(data []byte) (md5Base64, sha256Hex string) {
	md5Sum, shaSum := md5.Sum(data), sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(shaSum[:])
}

// sendFullParts uploads parts until less than one is buffered.
func (o *object) sendFullParts(ctx context.Context) error {
	if o.kept.Len() < o.partSize {
		return nil
	}
	for o.kept.Len() >= o.partSize {
		if err := o.sendPart(ctx, o.partSize); err != nil {
			return err
		}
	}
	o.kept = *bytes.NewBuffer(bytes.Clone(o.kept.Bytes())) // releases the memory of the parts
	return nil
}

// sendPart uploads the next size bytes.
func (o *object) sendPart(ctx context.Context, size int) error {
	api, bucket := o.store.client.API, o.store.bucket
	if o.upload == "" {
		err := o.store.do(ctx, s3client.Put("CreateMultipartUpload", o.key), func(ctx context.Context) (err error) {
			o.upload, err = api.NewMultipartUpload(ctx, bucket, o.key, o.putOptions())
			return err
		})
		if err != nil {
			return err
		}
	}
	data, number := o.kept.Bytes()[:size], len(o.parts)+1
	options := minio.PutObjectPartOptions{DisableContentSha256: true}
	options.Md5Base64, options.Sha256Hex = checksums(data)
	return o.noteLoss(o.store.do(ctx, s3client.Put("UploadPart", o.key), func(ctx context.Context) error {
		body := bytes.NewReader(data)
		part, err := api.PutObjectPart(ctx, bucket, o.key, o.upload, number, body, int64(size), options)
		if err == nil {
			o.parts = append(o.parts, minio.CompletePart{PartNumber: number, ETag: part.ETag})
			o.sent += int64(size)
			o.kept.Next(size)
		}
		return err
	}))
}

// noteLoss requests the records again if the server no longer knows the upload, as after a lifecycle rule aborted it.
func (o *object) noteLoss(err error) error {
	if s3client.Details(err).Code != minio.NoSuchUpload {
		return err
	}
	o.lost = true
	return fmt.Errorf("%w (%w)", err, connect.ErrRedeliver)
}

// complete makes the whole object visible.
func (o *object) complete(ctx context.Context) (err error) {
	if o.done {
		return nil
	}
	if err := o.checkOverwrite(ctx); err != nil {
		return err
	}
	if o.upload == "" {
		err = o.put(ctx)
	} else {
		err = o.completeUpload(ctx)
	}
	o.done = err == nil
	return err
}

func (o *object) put(ctx context.Context) error {
	data := o.kept.Bytes()
	md5Base64, sha256Hex := checksums(data)
	return o.store.do(ctx, s3client.Put("PutObject", o.key), func(ctx context.Context) error {
		_, err := o.store.client.API.PutObject(ctx, o.store.bucket, o.key, bytes.NewReader(data), int64(len(data)),
			md5Base64, sha256Hex, o.putOptions())
		return err
	})
}

func (o *object) completeUpload(ctx context.Context) error {
	for o.kept.Len() > 0 {
		if err := o.sendPart(ctx, min(o.kept.Len(), o.partSize)); err != nil {
			return err
		}
	}
	o.kept = bytes.Buffer{}
	api, bucket := o.store.client.API, o.store.bucket
	return o.noteLoss(o.store.do(ctx, s3client.Put("CompleteMultipartUpload", o.key), func(ctx context.Context) error {
		_, err := api.CompleteMultipartUpload(ctx, bucket, o.key, o.upload, o.parts, minio.PutObjectOptions{})
		if minio.ToErrorResponse(err).Code == minio.NoSuchUpload { // an earlier attempt may have succeeded
			info, missing := api.StatObject(ctx, bucket, o.key, minio.StatObjectOptions{})
			if missing == nil && info.Size == o.sent {
				return nil
			}
		}
		return err
	}))
}

// abort discards an incomplete upload. If that fails, the bucket's lifecycle rule has to.
func (o *object) abort(ctx context.Context) {
	if o.upload != "" && !o.done {
		op := s3client.Operation{Name: "AbortMultipartUpload", Action: "s3:AbortMultipartUpload", Key: o.key}
		_ = o.store.do(ctx, op, func(ctx context.Context) error {
			return o.store.client.API.AbortMultipartUpload(ctx, o.store.bucket, o.key, o.upload)
		})
	}
}
