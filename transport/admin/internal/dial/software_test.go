package dial

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func TestAnHTTPServerIsRecognisedWithAVersionOfAnyLength(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	for length := 1; length <= 20; length++ {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_, err = NewLink(conn).Handshake(t.Context(), strings.Repeat("1", length))
		_ = conn.Close()
		if !errors.Is(err, problem.ErrWeb) {
			t.Fatalf("with %d characters: %v", length, err)
		}
	}
}
