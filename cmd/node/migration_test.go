package node

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/json"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

func storedCredential(m protocol.ScramMechanism) link.Credential {
	c := link.Credential{User: "alice", Mechanism: m.String(), Iterations: 4096, Salt: []byte("salt")}
	hash := sha256.New
	if m == protocol.ScramSHA512 {
		hash = sha512.New
	}
	salted, _ := pbkdf2.Key(hash, "secret", c.Salt, 4096, hash().Size())
	c.StoredKey, c.ServerKey = sasl.Keys(m, salted)
	return c
}

func migrationClient(t *testing.T, address string, options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(address))...)
	wantError(t, err, nil)
	t.Cleanup(c.Close)
	return c
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func wantMigrationRefused(t *testing.T, c *kgo.Client, want error) {
	t.Helper()
	if ok, err := link.Supported(t.Context(), c); err != nil || ok == errors.Is(want, link.ErrUnsupported) {
		t.Fatalf("supported: %v, %v", ok, err)
	}
	wantError(t, link.ReserveProducerIDs(t.Context(), c, 0), want)
	wantError(t, link.ImportCredential(t.Context(), c, storedCredential(protocol.ScramSHA256)), want)
	wantError(t, link.TruncateMirror(t.Context(), c, "t", map[int32]int64{0: 0}), want)
}

func TestImportedUserAuthenticatesAndNeedsACLsToMigrate(t *testing.T) {
	t.Parallel()
	plain, guarded := testkit.Address(t), testkit.Address(t)
	ctx := t.Context()
	n, err := Start(ctx, osenv.New(), Config{Version: "test", Settings: settings(t, []protocol.ConfigEntry{
		{Key: "log.dirs", Value: t.TempDir()}, {Key: "http.listener"}, {Key: "super.users", Value: "User:ANONYMOUS"},
		{Key: "listeners", Value: "PLAINTEXT://" + plain + ",SASL_PLAINTEXT://" + guarded},
		{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
	}...)})
	wantError(t, err, nil)
	defer stop(t, n)
	root := migrationClient(t, plain)
	for _, m := range []protocol.ScramMechanism{protocol.ScramSHA256, protocol.ScramSHA512, protocol.ScramSHA256} {
		wantError(t, link.ImportCredential(ctx, root, storedCredential(m)), nil)
	}
	short, req := storedCredential(protocol.ScramSHA256), kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	short.ServerKey = short.ServerKey[1:]
	value, _ := json.Marshal(short)
	req.UnknownTags.Set(record.CredentialTag, value)
	resp, err := req.RequestWith(ctx, root)
	wantError(t, err, nil)
	wantError(t, kerr.ErrorForCode(resp.Results[0].ErrorCode), kerr.UnacceptableCredential)

	allow := func(on *kadm.ACLBuilder, op kadm.ACLOperation) {
		on.Allow("User:alice").Operations(op).ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := kadm.NewClient(root).CreateACLs(ctx, on)
		wantError(t, err, nil)
	}
	_, err = kadm.NewClient(root).CreateTopic(ctx, 1, 1, map[string]*string{record.MirrorSource: new("old")}, "t")
	wantError(t, err, nil)
	allow(kadm.NewACLs().Topics("t"), kadm.OpDescribe)
	auth := scram.Auth{User: "alice", Pass: "secret"}
	alice := migrationClient(t, guarded, kgo.SASL(auth.AsSha256Mechanism()))
	wantMigrationRefused(t, alice, kerr.ClusterAuthorizationFailed)
	alice = migrationClient(t, guarded, kgo.SASL(auth.AsSha512Mechanism()))
	allow(kadm.NewACLs().Clusters(), kadm.OpClusterAction)
	wantError(t, link.ReserveProducerIDs(ctx, alice, 0), nil)
	wantError(t, link.TruncateMirror(ctx, alice, "t", map[int32]int64{0: 0}), kerr.TopicAuthorizationFailed)
	allow(kadm.NewACLs().Topics("t"), kadm.OpDelete)
	wantError(t, link.TruncateMirror(ctx, alice, "t", map[int32]int64{0: 0}), nil)
}

func TestMigrationIsUnsupportedOnOtherBrokers(t *testing.T) {
	other, err := kfake.NewCluster(kfake.Ports(testkit.Port(t)), kfake.SeedTopics(1, "t"))
	wantError(t, err, nil)
	defer other.Close()
	wantMigrationRefused(t, migrationClient(t, other.ListenAddrs()[0]), link.ErrUnsupported)
}
