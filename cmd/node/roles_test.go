package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
)

// rolesNode is a node that takes groups from tokens. The group sre is a super user, the role staff may do anything
// with topics and consumer groups, and the group interns may not touch the topic secret.
type rolesNode struct {
	*testing.T
	address string
	node    *Node
	key     *ecdsa.PrivateKey
	audit   string
	root    *kadm.Client
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startRolesNode(t *testing.T) *rolesNode {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	r, keys := &rolesNode{T: t, key: key, audit: t.TempDir()}, filepath.Join(t.TempDir(), "jwks")
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public(), KeyID: "1"}}})
	check(t, errors.Join(err, os.WriteFile(keys, set, 0o600)))
	r.address = testkit.Address(t)
	var entries []protocol.ConfigEntry
	for k, v := range map[string]string{
		"log.dirs": t.TempDir(), "http.listener": "", "listeners": "SASL_PLAINTEXT://" + r.address,
		"sasl.secrets.without.tls": "true", "sasl.enabled.mechanisms": "OAUTHBEARER", "audit.dir": r.audit,
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + keys, "sasl.oauthbearer.groups.claim.name": "groups",
		"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "id",
		"authorizer.class.name": config.StandardAuthorizer, "super.users": "Group:sre",
		"delegation.token.secret.key": "secret",
	} {
		entries = append(entries, protocol.ConfigEntry{Key: k, Value: v})
	}
	r.node, err = Start(t.Context(), osenv.New(), Config{
		Version: "test", Logger: slog.New(slog.DiscardHandler), Settings: settings(t, entries...),
	})
	check(t, err)
	r.root = kadm.NewClient(r.client("root", "sre"))
	_, err = r.root.CreateTopics(t.Context(), 1, 1, nil, "orders", "secret")
	check(t, err)
	r.grant(kadm.NewACLs().Topics("*").Groups("*").Allow("Role:staff").AllowHosts("*"))
	r.grant(kadm.NewACLs().Topics("secret").Deny("Group:interns").DenyHosts("*"))
	return r
}

func (r *rolesNode) grant(b *kadm.ACLBuilder) {
	results, err := r.root.CreateACLs(r.Context(), b.Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	for _, result := range results {
		err = errors.Join(err, result.Err)
	}
	check(r.T, err)
}

func (r *rolesNode) addToStaff(member string) {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeUser, ResourceName: "Role:staff", Principal: member, Host: "*",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationAll,
		PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	resp, err := req.RequestWith(r.Context(), r.client("root", "sre"))
	check(r.T, err)
	check(r.T, kerr.ErrorForCode(resp.Results[0].ErrorCode))
}

func (r *rolesNode) client(user, groups string, options ...kgo.Opt) *kgo.Client {
	key := jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: r.key, KeyID: "1"}}
	signer, err := jose.NewSigner(key, nil)
	check(r.T, err)
	token, err := jwt.Signed(signer).Claims(map[string]any{
		"sub": user, "aud": "kafka", "iss": "id", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
		"groups": strings.Fields(groups),
	}).Serialize()
	check(r.T, err)
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.address), kgo.RecordRetries(1),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))...)
	check(r.T, err)
	r.Cleanup(client.Close)
	return client
}

// expectMembershipOnlyFromV3 lists the three ACLs and the one membership with each version of DescribeAcls.
func (r *rolesNode) expectMembershipOnlyFromV3() {
	for version, want := range map[int16]int{1: 3, 2: 3, 3: 4} {
		req := kmsg.NewPtrDescribeACLsRequest()
		req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
		req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(req.Key(), version)
		resp, err := req.RequestWith(r.Context(), r.client("root", "sre", kgo.MaxVersions(versions)))
		check(r.T, err)
		if len(resp.Resources) != want {
			r.Errorf("v%d lists %+v", version, resp.Resources)
		}
	}
}

func TestGroupsAndRolesApplyToEveryKindOfClient(t *testing.T) {
	t.Parallel()
	r := startRolesNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	produce := func(user, groups, topic string) error {
		return r.client(user, groups).ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
	}
	if err := produce("eve", "sales", "orders"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("before the group is a member: %v", err)
	}
	r.addToStaff("Group:sales")
	r.expectMembershipOnlyFromV3()
	check(t, errors.Join(produce("eve", "sales", "secret"), produce("eve", "sales interns", "orders")))
	if err := produce("eve", "sales interns", "secret"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("DENY on a group: %v", err)
	}

	// The coordinator resolves a regular expression, and the share actor checks each partition, on their own.
	regex := r.client("eve", "sales interns", kgo.ConsumerGroup("regex"), kgo.ConsumeRegex(), kgo.ServerSideBalancer(),
		kgo.ConsumeTopics("^[a-z]+$"))
	check(t, regex.PollFetches(ctx).Err())
	groups, err := r.root.DescribeConsumerGroups(ctx, "regex")
	check(t, err)
	if got := groups.AssignedPartitions().Topics(); len(got) != 1 || got[0] != "orders" {
		t.Errorf("the expression matches %v", got)
	}
	regex.Close()
	share := r.client("eve", "sales", kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders"))
	for got := 0; got == 0; {
		check(t, produce("root", "sre", "orders"))
		poll, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		got = share.PollFetches(poll).NumRecords()
		cancel()
	}
	share.Close()

	_, err = kadm.NewClient(r.client("eve", "interns")).CreateDelegationToken(ctx, kadm.CreateDelegationToken{})
	if !errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
		t.Errorf("a delegation token would escape the group's DENY: %v", err)
	}
	_, err = kadm.NewClient(r.client("eve", "sales")).DeleteTopic(ctx, "orders")
	check(t, err)

	stop(t, r.node)
	trail, err := os.ReadFile(filepath.Join(r.audit, "00000000000000000001.jsonl"))
	check(t, err)
	for _, want := range []string{
		`"groups":["interns","sales"]`, `"why":["super.users lists Group:sre"]`,
		`"why":["DENY Group:interns from * to ALL LITERAL TOPIC \"secret\""]`,
		`"why":["ALLOW Role:staff from * to ALL LITERAL TOPIC \"*\", with Group:sales as a member of the role"]`,
	} {
		if !strings.Contains(string(trail), want) {
			t.Errorf("the audit trail lacks %s", want)
		}
	}
}
