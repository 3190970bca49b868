package adminapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

func TestPermissionsFollowTheACLsOfTheUser(t *testing.T) {
	t.Parallel()
	cluster := troupetest.Start(t, troupetest.Set("listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
		troupetest.Set("sasl.enabled.mechanisms", "PLAIN"), troupetest.Set("sasl.secrets.without.tls", "true"),
		troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		troupetest.Set("super.users", "User:root"),
		troupetest.Set("listener.name.sasl_plaintext.plain.sasl.jaas.config",
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_root="p" user_ann="p";`))
	root := serve(t, cluster, func(c *Config) { c.SignIn, c.Kafka.Brokers = true, cluster.Node(1).KafkaAddresses() })
	ann := root
	ann.header = root.header.Clone()
	(&http.Request{Header: root.header}).SetBasicAuth("root", "p")
	(&http.Request{Header: ann.header}).SetBasicAuth("ann", "p")
	for _, rule := range []string{"read topic:a", "create topic:team-*", "delete cluster", "delete group:g"} {
		operation, resource, _ := strings.Cut(rule, " ")
		root.want("POST /acls", fmt.Sprintf(`{"principal":"ann","operation":%q,"resource":%q,"permission":"ALLOW"}`,
			operation, resource), 200)
	}
	for query, want := range map[string]string{
		"topic&name=a":      "[read describe delete_topic]",
		"topic&name=team-b": "[create delete_topic]",
		"topic":             "[read create delete_topic]",
		"group&name=g":      "[delete describe]",
		"group&name=other":  "[]",
	} {
		if got := fmt.Sprint(fetch[permissions](ann, "GET /permissions?type="+query, "").Operations); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	ann.want("GET /groups/g/history", "", 200)
	ann.want("GET /groups/other/history", "", 403, "you need DESCRIBE on group other", "GROUP_AUTHORIZATION_FAILED")
	ann.want("GET /brokers/1/settings", "", 403, "you need DESCRIBE_CONFIGS on the cluster")
	root.want("GET /brokers/1/settings", "", 200, `"read_only":true`, `"no_effect":true`)
	root.want("GET /brokers/7/disks", "", 404, "no broker 7")
	root.want("PATCH /brokers/1/settings", `{"configs":{}}`, 422)
	root.want("POST /topics", `{"name":"a"}`, 200)
	root.want("POST /topics/a/reassign", `{}`, 400)
	root.want("POST /topics/a/reassign", `{"replication":1,"moves":[{"topic":"a","partition":0,"replicas":[1],`+
		`"target":[2],"bytes":0,"state":"planned"}]}`, 409, "out of date")
}

func TestAFailedRegistryRequestSpoilsOneField(t *testing.T) {
	t.Parallel()
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := map[string]string{
			"/subjects/s/versions": `[1]`, "/subjects/s/versions/latest": `{"id":7,"schema":"\"int\""}`,
			"/subjects/s/versions/1": `{"id":7,"schema":"\"int\""}`,
		}[r.URL.Path]
		if body == "" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		if _, err := w.Write([]byte(body)); err != nil {
			t.Error(err)
		}
	}))
	defer registry.Close()
	api := serve(t, troupetest.Start(t), func(c *Config) { c.Registry.URL = func() string { return registry.URL } })
	api.want("GET /schemas/s", "", 200, `"id":7`, `"missing":["the compatibility level of s`)
	api.want("GET /groups/"+url.PathEscape(dotEscape+".."), "", 404, `\"..\"`)
}

func TestAdviceNamesNoFlagOfACommandThatWasNotRun(t *testing.T) {
	for err, want := range map[error]string{
		kerr.GroupAuthorizationFailed: askForACL,
		kerr.TopicAlreadyExists:       "'troupe topic describe' shows it",
		kerr.SaslAuthenticationFailed: "",

		problem.Usage("troupe txn hanging --all", ""): "troupe txn hanging --all",
	} {
		if got := advice(problem.Explain(err)); got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
