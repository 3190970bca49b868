package cloudhttp

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env/sleep"
)

const (
	// ResponseMax bounds a response that is not an object, in bytes. A listing has 1,000 keys of up to 1 KiB.
	ResponseMax = 16 << 20
	// Attempts is how often a request is tried by default.
	Attempts = 4
	// Stall is how long a request may make no progress by default.
	Stall = 20 * time.Second

	backoffFirst     = 100 * time.Millisecond // doubles with each attempt
	keyInterval      = time.Second            // between writes to a key, in Cloudflare R2 and Google Cloud
	singleDeletesMax = 8                      // concurrent requests of one call
)

// Retry obtains credentials and calls request, again with backoff after a transient failure.
func Retry[T any](
	ctx context.Context, attempts int, keys *Cache[T], request func(context.Context) error, describe func(error) *Error,
) error {
	for attempt := 1; ; attempt++ {
		err := keys.Ensure(ctx)
		if err == nil {
			err = request(ctx)
		}
		if err == nil {
			return nil
		}
		failure := describe(err)
		// The keys may have been rotated since they were read.
		reread := failure.BadCredentials && attempt == 1 && keys.Invalidate()
		if !failure.Transient && !reread || attempt >= attempts {
			return failure
		}
		backoff := backoffFirst << (attempt - 1)
		if failure.Status == http.StatusTooManyRequests {
			backoff = max(backoff, 2*keyInterval)
		}
		if !sleep.For(ctx, backoff/2+rand.N(backoff/2)) {
			return failure
		}
	}
}

// DeleteEach calls deleteOne for the keys, a few at a time.
func DeleteEach(ctx context.Context, keys []string, deleteOne func(context.Context, string) error) error {
	var workers sync.WaitGroup
	errs := make([]error, min(singleDeletesMax, len(keys)))
	for worker := range errs {
		workers.Go(func() {
			for i := worker; i < len(keys) && errs[worker] == nil; i += len(errs) {
				errs[worker] = deleteOne(ctx, keys[i])
			}
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}

// CRC32C returns the checksum of an upload as S3 and Google Cloud Storage encode it.
func CRC32C(data []byte) string {
	sum := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, sum))
}
