package blobclient

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// mockURL is never dialed: mockCloud replaces the network.
const mockURL = "https://127.0.0.1:9"

// mockCloud issues a token that repeats the proof of identity, and serves objects that repeat the token.
type mockCloud struct{}

func (mockCloud) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	body := r.Header.Get("Authorization")
	switch proof := r.FormValue("client_assertion") + r.FormValue("subject_token"); {
	case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
		body = fmt.Sprintf(`{"token_endpoint":"%s/token","authorization_endpoint":"%[1]s/a","issuer":"%[1]s/v2.0"}`,
			mockURL+"/tenant")
	case proof == "revoked":
		w.WriteHeader(http.StatusBadRequest)
		body = `{"error":"invalid_grant"}`
	case proof != "":
		body = fmt.Sprintf(`{"access_token":"for-%s","token_type":"Bearer","expires_in":3600}`, proof)
	}
	_, err := w.WriteString(body)
	response := w.Result()
	response.Request = r
	return response, err
}

func TestWorkloadIdentityFollowsARotatedToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	t.Setenv("AZURE_AUTHORITY_HOST", mockURL)
	t.Setenv("AZURE_FEDERATED_TOKEN_FILE", file)
	t.Setenv("AZURE_CLIENT_ID", "client")
	t.Setenv("AZURE_TENANT_ID", "tenant")
	config := Config{Bucket: "bucket", Transport: mockCloud{}, Settings: connection.Values{
		connection.Endpoint: {Text: mockURL},
		connection.GoogleJSON: {Text: fmt.Sprintf(`{"type":"external_account","audience":"a","subject_token_type":"jwt",
			"token_url":"%s/token","credential_source":{"file":%q}}`, mockURL, file)},
	}}
	synctest.Test(t, func(t *testing.T) {
		azure, err := NewAzure(config)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []*Client{azure, NewGoogle(config)} {
			for _, proof := range []string{"first", "revoked", "second"} {
				if err := os.WriteFile(file, []byte(proof), 0o600); err != nil {
					t.Fatal(err)
				}
				got, err := c.Read(t.Context(), "key", 100)
				refused := proof == "revoked" && errors.Is(err, fs.ErrPermission)
				if !refused && string(got) != "Bearer for-"+proof {
					t.Errorf("%s with %s: %q, %v", c.url, proof, got, err)
				}
				time.Sleep(time.Hour)
			}
			c.Close()
		}
	})
}
