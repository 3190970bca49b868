package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestCloseKeepsTheHostsConnections(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.RemoteAddr)
	}))
	defer server.Close()
	connection := func() string {
		response, err := http.Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		address, _ := io.ReadAll(response.Body)
		return string(address)
	}
	before := connection()
	newClient(connect.Config{}).close()
	if after := connection(); after != before {
		t.Errorf("the host's connection from %s was replaced by one from %s", before, after)
	}
}
