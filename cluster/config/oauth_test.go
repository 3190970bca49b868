package config

import (
	"reflect"
	"testing"
	"time"
)

func TestEveryOAuthSettingAppliesPerListener(t *testing.T) {
	pairs := []string{"listeners", "SASL_SSL://:1", "sasl.enabled.mechanisms", "OAUTHBEARER"}
	for name, value := range map[string]string{
		"jwks.endpoint.url": "http://keycloak:8080/certs", "jwks.endpoint.allow.http": "true",
		"jwks.endpoint.refresh.ms": "2000", "jwks.endpoint.retry.backoff.ms": "3",
		"jwks.endpoint.retry.backoff.max.ms": "4", "allow.unverified.audience": "TRUE", "expected.issuer": "i",
		"clock.skew.seconds": "5", "sub.claim.name": "azp", "scope.claim.name": "scp",
		"groups.claim.name": "roles", "groups.claim.delimiter": "space",
	} {
		pairs = append(pairs, "listener.name.sasl_ssl.oauthbearer.sasl.oauthbearer."+name, value)
	}
	b := broker(t, pairs...)
	want := OAuth{
		KeysURL: "http://keycloak:8080/certs", Refresh: 2 * time.Second, Backoff: 3 * time.Millisecond,
		BackoffMax: 4 * time.Millisecond, Issuer: "i", Skew: 5 * time.Second, Subject: "azp", ScopeClaim: "scp",
		GroupsClaim: "roles", GroupsDelimiter: " ",
	}
	if got := b.OAuth("SASL_SSL"); !reflect.DeepEqual(got, want) || len(b.Warnings()) > 0 {
		t.Errorf("got %+v, warnings %v", got, b.Warnings())
	}
}
