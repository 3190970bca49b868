package s3

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestStopClosesConnections(t *testing.T) {
	closed := make(chan struct{}, 2)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			closed <- struct{}{}
		}
	}
	server.Start()
	defer server.Close()
	s, err := newStore(connect.Config{
		"store.url": server.URL, "s3.region": "us-east-1", "s3.path.style.access.enabled": "true",
		"aws.access.key.id": "key", "aws.secret.access.key": "secret",
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, task := range []interface{ Stop() }{&sink{store: s}, &source{store: s}} {
		if _, err := s.client.API.BucketExists(t.Context(), "bucket"); err != nil {
			t.Fatal(err)
		}
		task.Stop()
		select {
		case <-closed:
		case <-time.After(30 * time.Second): // shorter than the idle timeout
			t.Errorf("%T left its connection open", task)
		}
	}
}
