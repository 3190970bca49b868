package cli

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestAClientAuthenticatesWithADelegationToken(t *testing.T) {
	t.Parallel()
	plain, guarded := testkit.Address(t), testkit.Address(t)
	log, _ := startServer(t, "start", "--set", "log.dirs="+t.TempDir(), "--set", "http.listener=",
		"--set", "delegation.token.secret.key=shared by all nodes",
		"--set", "listeners=PLAINTEXT://"+plain+",SASL_PLAINTEXT://"+guarded)
	log.waitFor(t, "ready")
	u := schemaUser{T: t, env: home{"TROUPE_BROKERS": plain, "P": "secret"}}
	u.expect("{kind: User, name: alice, password: {env: P}}", "apply -f -", 0)
	alice, err := admin.Connect(t.Context(), admin.Config{
		Brokers: []string{guarded}, SASL: scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer alice.Close()
	token, err := alice.Admin.CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	if err != nil {
		t.Fatal(err)
	}
	for option, code := range map[string]int{"TRUE": 0, "false": shell.ExitAuth} {
		file := u.file("client.properties", fmt.Sprintf("security.protocol=SASL_PLAINTEXT\n"+
			"sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=ScramLoginModule required username=%q password=%q "+
			"tokenauth=%s;\n", token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC), option))
		u.expect("", "topic list -b "+guarded+" --command-config "+file, code)
	}
}
