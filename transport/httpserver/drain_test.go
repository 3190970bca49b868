package httpserver

import (
	"bufio"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestShutdownRespondsOnAJustAcceptedConnection(t *testing.T) {
	server := New(http.NotFoundHandler(), slog.New(slog.DiscardHandler))
	server.Handler.(*drainer).firstRequestTime = testkit.Timeout
	accepted := make(chan struct{})
	server.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			close(accepted)
		}
	}
	listener, err := net.Listen("tcp", testkit.Address(t))
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- Serve(server, listener) }()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	<-accepted

	stopped := make(chan error, 1)
	go func() { stopped <- Shutdown(t.Context(), server) }()
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Errorf("Serve returned %v", err)
	}
	if _, err := io.WriteString(client, "DELETE / HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(client), nil)
	if err != nil || response.StatusCode != http.StatusNotFound {
		t.Errorf("got %v, %v; want the handler's response", response, err)
	}
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}
