package oidc

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func FuzzAttempt(f *testing.F) {
	f.Add(Attempt{"state", "verifier", "https://console.example/callback"}.Encode())
	fuzztest.Run(f, func(t *testing.T, cookie string) {
		a, ok := ParseAttempt(cookie)
		if !ok {
			return
		}
		again, ok := ParseAttempt(a.Encode())
		if !ok || again != a || a.State == "" {
			t.Errorf("%+v is read again as %+v", a, again)
		}
	})
}
