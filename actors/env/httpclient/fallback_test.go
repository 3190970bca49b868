package httpclient

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestDirectFirstUsesTheProxyOnlyWithoutAConnection(t *testing.T) {
	echo := func(name string) string {
		return serve(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, _ = fmt.Fprintf(w, "%s got %s", name, body)
		})
	}
	worker, proxy := echo("the worker"), echo("the proxy")
	closed := "http://" + testkit.Address(t)
	disconnects := serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	for _, c := range []struct{ name, server, proxy, response, err string }{
		{"reachable", worker, proxy, "the worker got x", "<nil>"},
		{"invalid proxy", worker, "%", "the worker got x", "<nil>"},
		{"unreachable", closed, proxy, "the proxy got x", "<nil>"},
		{"both unreachable", closed, closed, "", "refused; through the proxy"},
		{"the write may have arrived", disconnects, proxy, "", disconnects},
	} {
		network := Network{DirectFirst: true, SingleUse: true}
		network.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(c.proxy) }
		client := New(Options{Transport: NewTransport(network)})
		for _, body := range []io.Reader{strings.NewReader("x"), io.MultiReader(strings.NewReader("x"))} {
			response, err := send(client, http.MethodPost, c.server, body)
			if response != c.response || !strings.Contains(fmt.Sprint(err), c.err) {
				t.Errorf("%s, %T: got %q, %v", c.name, body, response, err)
			}
		}
	}
}
