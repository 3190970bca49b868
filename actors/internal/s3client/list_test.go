package s3client

import (
	"net/http"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
)

func TestAFolderMarkerDoesNotEndAListingOfOneKey(t *testing.T) {
	c := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, r *http.Request) {
		contents := "<Contents><Key>folder/</Key></Contents>"
		if r.URL.Query().Get("max-keys") != "1" { // as MinIO does
			contents += "<Contents><Key>folder/object</Key></Contents>"
		}
		respond(w, http.StatusOK, "<ListBucketResult>%s</ListBucketResult>", contents)
	}))
	var keys []string
	must(t, c.List(t.Context(), "folder/", "", 1, func(o env.Object) bool {
		keys = append(keys, o.Key)
		return true
	}))
	if !slices.Contains(keys, "folder/object") {
		t.Errorf("listed %q", keys)
	}
}
