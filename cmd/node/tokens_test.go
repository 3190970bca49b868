package node

import (
	"context"
	"encoding/base64"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// TestWhoHasATokenActsForItsOwner: alice gives a job a token, which is her there until she takes it back; the job gets no other token by it.
func TestWhoHasATokenActsForItsOwner(t *testing.T) {
	t.Parallel()
	plain, guarded := testkit.Address(t), testkit.Address(t)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t,
		protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()}, protocol.ConfigEntry{Key: "http.listener"}, protocol.ConfigEntry{Key: "delegation.token.secret.key", Value: "of all nodes"},
		protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + plain + ",SASL_PLAINTEXT://" + guarded}, protocol.ConfigEntry{Key: "connection.failed.authentication.delay.ms", Value: "1"})})
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	if made, err := dialed(t, plain).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}}); err != nil || made.Error() != nil {
		t.Fatal(err, made)
	}
	if _, err := dialed(t, plain).CreateDelegationToken(ctx, kadm.CreateDelegationToken{}); !errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
		t.Errorf("nobody gets a token: %v", err)
	}
	alice := dialed(t, guarded, scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism())
	token, err := alice.CreateDelegationToken(ctx, kadm.CreateDelegationToken{MaxLifetime: time.Hour, Renewers: []kadm.Principal{{Type: "User", Name: "renewer"}}})
	if err != nil || token.Owner.Name != "alice" || token.MaxTimestamp.Sub(token.IssueTimestamp) != time.Hour {
		t.Fatalf("%+v, %v", token, err)
	}
	by := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	for i, m := range []scram.Auth{by, {User: by.User, Pass: by.Pass}, {User: by.User, Pass: "a guess", IsToken: true}, {User: "nothing", Pass: by.Pass, IsToken: true}} {
		_, err := dialed(t, guarded, m.AsSha512Mechanism()).ListTopics(ctx)
		if good := i == 0; (err == nil) != good || !good && !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("login %d: %v", i, err)
		}
	}
	job := dialed(t, guarded, by.AsSha256Mechanism())
	if _, err := job.CreateDelegationToken(ctx, kadm.CreateDelegationToken{}); !errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
		t.Errorf("a token begets another: %v", err)
	}
	if err := roundTrip(ctx, job); err != nil {
		t.Error(err)
	}
	if until, err := alice.RenewDelegationToken(ctx, token.HMAC, 2*time.Hour); err != nil || !until.Equal(token.MaxTimestamp) {
		t.Errorf("renewed until %v, %v; it ends for good at %v", until, err, token.MaxTimestamp)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(guarded), kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	late := kmsg.NewPtrExpireDelegationTokenRequest()
	late.HMAC, late.ExpiryPeriodMillis = token.HMAC, 1e13 // three centuries, more than a time.Duration holds
	if got, err := late.RequestWith(ctx, client); err != nil || got.ErrorCode != 0 || got.ExpiryTimestamp != token.MaxTimestamp.UnixMilli() {
		t.Errorf("ends in three centuries, or rather when it must: %+v, %v", got, err)
	}
	if all, err := alice.DescribeDelegationTokens(ctx); err != nil || len(all) != 1 || all[0].TokenID != token.TokenID || len(all[0].Renewers) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
	if _, err := alice.ExpireDelegationToken(ctx, token.HMAC, -time.Millisecond); err != nil {
		t.Error(err)
	}
	if _, err := dialed(t, guarded, by.AsSha256Mechanism()).ListTopics(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a token that was taken back: %v", err)
	}
	if _, err := alice.RenewDelegationToken(ctx, token.HMAC, -1); !errors.Is(err, kerr.DelegationTokenNotFound) {
		t.Errorf("renewing one that is gone: %v", err)
	}
}
