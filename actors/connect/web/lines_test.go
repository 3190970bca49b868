package web

import (
	"io"
	"net/http"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
)

func TestSourceReadsEveryDocumentOfJSONLines(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request, _ string) {
		_, _ = io.WriteString(w, "{\"n\":0}\r\n{\"n\":1}\n\n{\"n\":2}")
	})
	config := connect.Config{"http.url": s.URL, "topic": "t", "response.records": ".[].n"}
	for i, r := range connecttest.StartSource(t, Source, config).Read(3) {
		if r.Value.Value != int64(i) {
			t.Errorf("record %d is %v", i, r.Value.Value)
		}
	}
}
