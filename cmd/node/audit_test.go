package node

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
)

// The trail has who did what and who could not, over restarts, and no secret.
func TestTheAuditTrailOfANode(t *testing.T) {
	plain, guarded := testkit.Address(t), testkit.Address(t)
	dir, data := t.TempDir(), t.TempDir()
	start := func() *Node {
		n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Logger: slog.New(slog.DiscardHandler), Settings: settings(t,
			protocol.ConfigEntry{Key: "log.dirs", Value: data}, protocol.ConfigEntry{Key: "http.listener"}, protocol.ConfigEntry{Key: "audit.dir", Value: dir},
			protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + plain + ",SASL_PLAINTEXT://" + guarded},
			protocol.ConfigEntry{Key: "authorizer.class.name", Value: config.StandardAuthorizer}, protocol.ConfigEntry{Key: "super.users", Value: "User:ANONYMOUS"},
			protocol.ConfigEntry{Key: "connection.failed.authentication.delay.ms", Value: "1"})})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	n := start()
	if _, err := dialed(t, plain).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "hush-hush"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := dialed(t, plain).CreateTopics(t.Context(), 1, 1, nil, "orders", "orders"+strings.Repeat("x", 300)); err != nil {
		t.Fatal(err)
	}
	_, _ = dialed(t, guarded, scram.Auth{User: "alice", Pass: "hush-hush"}.AsSha256Mechanism()).DeleteTopics(t.Context(), "orders")
	_, _ = dialed(t, guarded, scram.Auth{User: "alice", Pass: "a guess"}.AsSha256Mechanism()).ListTopics(t.Context())
	stop(t, n)
	stop(t, start())

	fsys, err := osenv.New().OpenFS(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer fsys.Close()
	if r, err := audit.Verify(fsys, audit.Head{}); err != nil || r.Lost > 0 {
		t.Fatalf("%+v, %v", r, err)
	}
	raw, err := os.ReadFile(filepath.Join(dir, "00000000000000000001.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	text := string(raw)
	for want, times := range map[string]int{
		`"event":"broker started","version":"test","torn":0,"node":1`: 2,
		`"event":"broker stopped"`:                                    2,
		`"event":"user created","user":"alice"`:                       1,
		`"event":"request","request":"AlterUserScramCredentials","operation":"ALTER","resource":"CLUSTER","names":["kafka-cluster"],"more":0,"allowed":true,"errors":[],"by":{"principal":"User:ANONYMOUS"`: 1,
		`"request":"CreateTopics","operation":"CREATE","resource":"TOPIC","names":["orders","orders` + strings.Repeat("x", 250) + `..."],"more":0,"allowed":true,"errors":["INVALID_TOPIC_EXCEPTION"]`:      1,
		`"event":"topic created","topic":"orders"`: 1,
		`"event":"login","user":"alice","mechanism":"SCRAM-SHA-256","address":"127.0.0.1","listener":"SASL_PLAINTEXT","allowed":false,"reason":"Auth`:                                         1,
		`"request":"DeleteTopics","operation":"DELETE","resource":"TOPIC","names":["orders"],"more":0,"allowed":false,"errors":["TOPIC_AUTHORIZATION_FAILED"],"by":{"principal":"User:alice"`: 1,
	} {
		if strings.Count(text, want) != times {
			t.Errorf("%d times, want %d: %s", strings.Count(text, want), times, want)
		}
	}
	if strings.Contains(text, "hush") || strings.Contains(text, "guess") || t.Failed() {
		t.Errorf("the trail says\n%s", text)
	}
}
