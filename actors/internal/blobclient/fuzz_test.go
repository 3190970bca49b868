package blobclient

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// FuzzResponses checks that a failed listing never passes for a missing object, and a success is read or refused.
func FuzzResponses(f *testing.F) {
	f.Add(uint16(404), []byte(`<Error><Code>BlobNotFound</Code><Message>gone</Message></Error>`))
	f.Add(uint16(404), []byte(`{"error":{"message":"No such object: b/k"}}`))
	f.Add(uint16(200), []byte(`{"kind":"storage#objects","items":[{"name":"k","size":"1"}],"nextPageToken":"n"}`))
	f.Add(uint16(200), []byte(`<EnumerationResults><Blobs><Blob><Name>k</Name><Properties>`+
		`<Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified>`+
		`</Properties></Blob></Blobs></EnumerationResults>`))
	fuzztest.Run(f, func(t *testing.T, status uint16, body []byte) {
		for _, s := range []service{&azure{}, &gcs{}} {
			failure := &cloudhttp.Error{Status: int(status)}
			s.explain(failure, opList, body)
			if errors.Is(failure.Kind, fs.ErrNotExist) {
				t.Errorf("%T takes a failed listing for a missing object", s)
			}
			response := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(body))}
			err := s.list("", "", "", pageMax, &page{}).receive(response)
			if _, explained := errors.AsType[*cloudhttp.Error](err); err != nil && !explained {
				t.Errorf("%T: %v", s, err)
			}
		}
	})
}
