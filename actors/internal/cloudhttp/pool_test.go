package cloudhttp

import (
	"net/http/httptest"
	"testing"
)

// The test sends no request.
func TestInstanceMetadataBypassesTheProxy(t *testing.T) {
	for url, want := range map[string]bool{
		"http://169.254.169.254/metadata/identity/oauth2/token": true,
		"http://[fe80::1]:8080/token":                           true,
		"https://account.blob.core.windows.net/container":       false,
		"http://192.0.2.1:9000/bucket":                          false,
	} {
		r := httptest.NewRequestWithContext(t.Context(), "GET", url, nil)
		if isDirect(r) != want || !isDirect(r.WithContext(Direct(t.Context()))) {
			t.Errorf("%s should bypass the proxy: %v", url, want)
		}
	}
}
