package server

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type mounted map[string]string

func (m mounted) Exists(path string) bool { return m[path] != "" }

func (m mounted) Text(path string) (string, error) {
	if !m.Exists(path) {
		return "", fs.ErrNotExist
	}
	return m[path], nil
}

// inImage describes the outcome of variables under the Dockerfile's ENV. A word that starts with / is a mount point.
func inImage(t *testing.T, words string, files mounted) string {
	dockerfile, err := os.ReadFile("../../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(dockerfile)) {
		if variables, ok := strings.CutPrefix(line, "ENV "); ok {
			words = variables + words
		}
	}
	environ := strings.Fields(words)
	h := hostOf(environ)
	h.Name, h.Files, h.Mounts = "box", files, environ
	var d container.Deployment
	b, err := readSettings(h, "", environ, nil, &d)
	if p, ok := errors.AsType[*problem.Error](errors.Join(err, checkPeerSecret(d))); ok {
		return "refused: " + p.What + p.Why + p.Next
	}
	plain, _ := b.PlainPasswords(b.Listeners[0].Name)
	out := fmt.Sprintf("dirs=%v id=%s; scram=%v %v ", b.LogDirs, d.ClusterID, d.Users, d.Warnings)
	for name, password := range plain {
		out += fmt.Sprintf("plain/%d=%s:%s; ", len(plain), name, string(password))
	}
	for _, e := range b.Values().Static {
		out += e.Key + "=" + e.Value + "; "
	}
	return out
}

const (
	threeVoters = "KAFKA_NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:93,2@b:93,3@c:93 " +
		"KAFKA_CONTROLLER_LISTENER_NAMES=C KAFKA_LISTENERS=PLAINTEXT://:92,C://:93 "
	protocolMap = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="
	withJaas    = "KAFKA_LISTENERS=SASL_SSL://:1 KAFKA_OPTS=-Djava.security.auth.login.config=/j "
	withUsers   = "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=x,y\"\\ "
	oldMeta     = "/var/lib/troupe/data/meta.properties"
	certs       = "/bitnami/kafka/config/certs/kafka."
)

const (
	withKeycloak = "KAFKA_LISTENERS=SASL_SSL://:1 KAFKA_SASL_ENABLED_MECHANISMS=OAUTHBEARER " +
		"KAFKA_SASL_OAUTHBEARER_EXPECTED_AUDIENCE=a KAFKA_SASL_OAUTHBEARER_EXPECTED_ISSUER=i " +
		"KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL=http://keycloak:8080/certs "
	allowedURLs = "KAFKA_OPTS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="
)

var deployments = []struct {
	words string
	files mounted
	want  string // parts, separated by |
}{
	{"/ /tmp /bitnami/kafka/config", nil, "dirs=[/var/lib/troupe/data]|protected.mode=false"},
	{"KAFKA_CFG_LOG_DIR=/v KAFKA_PROTECTED_MODE=true", nil, "dirs=[/v]|protected.mode=true"},
	{"KAFKA_NUM_PARTITION=1", nil, "refused|correct or remove"},
	{"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true", nil, "no CRL is fetched|dirs="},
	{"KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true KAFKA_SSL_CLIENT_AUTH=required", nil, "refused|PEM"},
	{"KAFKA_RETENTION_MS=-1", nil, "KAFKA_RETENTION_MS has no effect|log.retention.ms"},
	{"KAFKA_CFG_CLEANUP_POLICY=compact", nil, "KAFKA_CFG_CLEANUP_POLICY has no effect|log.cleanup.policy"},
	{"/bitnami", nil, "dirs=[/bitnami/kafka/data]"},
	{"/var/lib/kafka/data /tmp/kafka-logs", nil, "refused|KAFKA_LOG_DIRS="},
	{"/var/lib/kafka/data /tmp/kafka-logs", mounted{"/tmp/kafka-logs/meta.properties": "x"}, "dirs=[/tmp/kafka-logs]"},
	{"/var/lib/kafka/data KAFKA_LOG_DIRS=/v", nil, "dirs=[/v]|not on a volume"},
	{"KAFKA_LOG_DIRS=/v", mounted{oldMeta: "x"}, "dirs=[/var/lib/troupe/data]|instead of /v"},
	{"/bitnami", mounted{oldMeta: "x"}, "dirs=[/var/lib/troupe/data]|instead of /bitnami"},
	{"TROUPE_LOG_DIRS=/v", mounted{oldMeta: "x"}, "dirs=[/v]|earlier start"},
	{"KAFKA_LOG_DIRS=/v", mounted{oldMeta: "x", "/v/meta.properties": "troupe.format=1"}, "dirs=[/v]|earlier start"},
	{"", mounted{"/mnt/shared/config/server.properties": "only here"}, "refused|/mnt/shared/config/server.properties"},

	{"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://:1,SSL://h:2", nil, " listeners=PLAINTEXT://:1,SSL://:2;|://box:1"},
	{"TROUPE_ADVERTISED_LISTENERS=PLAINTEXT://h:19092", nil, "listening on port 9092"},
	{threeVoters + "CLUSTER_ID='x'", nil,
		"id=x;|peer.listeners=:93|peer.advertised.listeners=b:93|peer.join=a:93,b:93,c:93|expect=3"},
	{threeVoters + "KAFKA_NODE_ID=4", nil, "refused|does not list this node"},
	{threeVoters + "KAFKA_NODE_ID=4 KAFKA_PROCESS_ROLES=broker", nil, "listeners=box:93; peer.join="},
	{threeVoters + "KAFKA_PROCESS_ROLES=controller", nil, "refused|remove the controller-only nodes"},
	{threeVoters + "TROUPE_PEER_BOOTSTRAP_EXPECT=1", nil, "refused|separate clusters"},
	{"KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,b:1", nil, "refused|ID@HOST:PORT"},
	{"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1", nil, "does not join a"},
	{threeVoters + "CLUSTER_ID=x", mounted{oldMeta: "cluster.id=x\ntroupe.format=1"}, "refused|single-node"},
	{threeVoters + "CLUSTER_ID=x", mounted{oldMeta: "cluster.id=y\ntroupe.format=1"}, "expect=3"},
	{"KAFKA_KRAFT_CLUSTER_ID=x TROUPE_PEER_LISTENERS=a:1", nil, "id=;|bootstraps alone"},
	{threeVoters + protocolMap + "C:SASL_PLAINTEXT", nil, "refused|TROUPE_PEER_SECRET="},
	{threeVoters + protocolMap + "C:PLAINTEXT,PLAINTEXT:SASL_SSL", nil, "refused|TROUPE_PEER_SECRET="},
	{threeVoters + protocolMap + "C:SSL KAFKA_LISTENER_NAME_C_SSL_KEYSTORE_LOCATION=/k", nil,
		"peer.security.protocol=SSL|peer.ssl.keystore.location=/k"},

	{"KAFKA_LISTENERS=SSL://:1 KAFKA_SSL_KEYSTORE_FILENAME=k KAFKA_SSL_KEY_CREDENTIALS=c",
		mounted{"/etc/kafka/secrets/c": "pw\n"}, "keystore.location=/etc/kafka/secrets/k;|ssl.key.password=pw;"},
	{"KAFKA_LISTENERS=SSL://:1 KAFKA_SSL_KEY_CREDENTIALS=c", nil, "refused|mount /etc/kafka/secrets/c"},
	{"KAFKA_CFG_LISTENERS=SSL://:1 KAFKA_CERTIFICATE_PASSWORD_FILE=/p",
		mounted{certs + "keystore.jks": "x", "/p": "pw"},
		"ssl.client.auth=required|keystore.password=pw;|keystore.location=" + certs},
	{"KAFKA_CFG_LISTENERS=SSL://:1 KAFKA_TLS_TYPE=PEM KAFKA_TLS_CLIENT_AUTH=none",
		mounted{certs + "keystore.pem": "c", certs + "keystore.key": "k"}, "auth=none|chain=c;|keystore.key=k;"},
	{"KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required", nil, "sasl_ssl.ssl.client.auth=required"},
	{withUsers, nil, "refused|TROUPE_SASL_SECRETS_WITHOUT_TLS=true"},
	{withUsers + "TROUPE_SASL_SECRETS_WITHOUT_TLS=true", nil, `plain/2=b:y"\;|scram=map[a:x b:y"\]`},
	{withUsers + "KAFKA_CLIENT_PASSWORDS=", nil, "refused|KAFKA_CLIENT_PASSWORDS="},
	{withJaas, mounted{"/j": `KafkaServer{x.ScramLoginModule required; x.PlainLoginModule required // user_c="c"
		user_a="}";};Client{x.PlainLoginModule required user_b="b";};`}, "plain/1=a:};"},
	{withJaas, mounted{"/j": `KafkaServer{PlainLoginModule required user_a="a";};
		sasl_ssl.KafkaServer{PlainLoginModule required user_b=";";};`}, "plain/1=b:;;"},
	{withJaas, mounted{"/j": `KafkaServer{PlainLoginModule required user_a="${p}";};`}, "refused|system property"},
	{withJaas, mounted{"/j": `KafkaServer{PlainLoginModule required user_a="a"};`}, "refused|/j: section KafkaServer"},
	{withJaas, nil, "refused|mount /j"},
	{withKeycloak, nil, "refused|sasl.oauthbearer.jwks.endpoint.allow.http=true"},
	{withKeycloak + "KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_ALLOW_HTTP=true", nil, "allow.http=true"},
	{withKeycloak + allowedURLs + "http://keycloak:8080/token,http://keycloak:8080/certs", nil, "allow.http=true"},
	{withKeycloak + allowedURLs + "http://keycloak:8080/token", nil, "refused|allow.http=true"},
}

func TestDeploymentsOfOtherImages(t *testing.T) {
	for _, c := range deployments {
		got := inImage(t, c.words, c.files)
		for want := range strings.SplitSeq(c.want, "|") {
			if !strings.Contains(got, want) ||
				strings.HasPrefix(got, "refused") != strings.HasPrefix(c.want, "refused") {
				t.Errorf("%s with %v: want %q, got %s", c.words, c.files, want, got)
			}
		}
	}
}

func TestHealthSocketReportsReadiness(t *testing.T) {
	t.Chdir(t.TempDir())
	paths := filepath.Join("missing", "a") + ",b"
	for want, state := range map[string]error{healthy: nil, "disk full": errors.New("disk full")} {
		stop := serveHealth(paths, func() error { return state }, slog.New(slog.DiscardHandler))
		if got := readHealth(paths); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		stop()
		if readHealth(paths) == healthy {
			t.Error("a stopped broker is ready")
		}
	}
}
