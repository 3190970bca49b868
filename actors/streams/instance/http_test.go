package instance

import (
	"net/http/httptest"
	"testing"
)

func TestTheTopologyIsServedInEachFormat(t *testing.T) {
	topology, err := counting().Build()
	if err != nil {
		t.Fatal(err)
	}
	const text = "text/plain; charset=utf-8"
	for query, want := range map[string][2]string{"": {text, topology.String()}, "?format=mermaid": {text, topology.Mermaid()}, "?format=svg": {"image/svg+xml", topology.SVG()}} {
		r := httptest.NewRecorder()
		(&Instance{Topology: topology}).Handler().ServeHTTP(r, httptest.NewRequest("GET", "/topology"+query, nil))
		if got := [2]string{r.Header().Get("Content-Type"), r.Body.String()}; got != want {
			t.Errorf("/topology%s is %q, want %q", query, got, want)
		}
	}
}
