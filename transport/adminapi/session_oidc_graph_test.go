package adminapi

import (
	"encoding/base64"
	"strings"
	"testing"
)

func TestRejectedTokenForMicrosoftGraphNamesTheScope(t *testing.T) {
	for audience, want := range map[string]string{
		microsoftGraphID: "console.oidc.scopes", "https://graph.microsoft.com": "console.oidc.scopes",
		"kafka": "sasl.oauthbearer.expected",
	} {
		token := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"aud":"`+audience+`"}`)) + ".c2ln"
		if got := rejectedToken(token).(*apiError).Next; !strings.Contains(got, want) {
			t.Errorf("audience %s: got %q, want %q", audience, got, want)
		}
	}
}
