package s3

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestUploadsRequestEncryptionAndTheACLThroughTheProxy(t *testing.T) {
	b := newBucket(t)
	var seen atomic.Value
	b.broken = func(r *http.Request) int {
		if get := r.Header.Get; r.Method == http.MethodPut && get("Proxy-Authorization") == "Basic YTpi" {
			const sse = "X-Amz-Server-Side-Encryption"
			seen.Store(get(sse) + " " + get(sse+"-Aws-Kms-Key-Id") + " " + get("X-Amz-Acl"))
		}
		return 0
	}
	s := b.sink(connect.Config{
		"flush.size": "1", "s3.ssea.name": "aws:kms", "s3.sse.kms.key.id": "k", "s3.acl.canned": "private",
		"s3.proxy.url": b.url, "s3.proxy.user": "a", "s3.proxy.password": "b",
	})
	b.put(s, records(0, 1))
	b.safe(s, 1)
	if seen.Load() != "aws:kms k private" {
		t.Errorf("the headers were %q", seen.Load())
	}
}
