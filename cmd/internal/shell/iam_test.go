package shell

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// iamSigner verifies a message as MSK does, without AWS's library. The secret of key K is "sesame-K".
func iamSigner(message []byte) string {
	var fields map[string]string
	signed, query := &url.URL{}, url.Values{}
	if json.Unmarshal(message, &fields) == nil && fields["version"] == "2020_10_22" {
		signed.Host = fields["host"]
		for key, value := range fields {
			if key == "action" || strings.HasPrefix(key, "x-amz-") {
				query.Set(strings.Replace(http.CanonicalHeaderKey(key), "headers", "Headers", 1), value)
			}
		}
	} else {
		token := strings.Trim(strings.TrimPrefix(string(message), "n,,\x01auth=Bearer "), "\x01")
		text, _ := base64.RawURLEncoding.DecodeString(token)
		signed, _ = url.Parse(string(text))
		query = signed.Query()
	}
	signature := query.Get("X-Amz-Signature")
	query.Del("X-Amz-Signature")
	query.Del("User-Agent")
	id, scope, _ := strings.Cut(query.Get("X-Amz-Credential"), "/")
	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:%s\n\nhost\n%x", query.Encode(), signed.Host, sha256.Sum256(nil))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", query.Get("X-Amz-Date"), scope, sha256.Sum256(request))
	key, parts := []byte("AWS4sesame-"+id), strings.Split(scope, "/")
	for _, part := range append(parts, text) {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(part))
		key = h.Sum(nil)
	}
	if fmt.Sprintf("%x", key) != signature || query.Get("Action") != parts[2]+":Connect" {
		return "wrong signature"
	}
	return fmt.Sprintf("%s%s in %s for %s", id, query.Get("X-Amz-Security-Token"), parts[1], signed.Host)
}

// The test only builds messages: it connects to no broker.
func TestIAMProperties(t *testing.T) {
	sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult>
			<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>sesame-%[1]s</SecretAccessKey>
			<SessionToken>+/=%s</SessionToken></Credentials></AssumeRoleResult></AssumeRoleResponse>`,
			r.FormValue("RoleArn"), r.FormValue("ExternalId"))
	}))
	defer sts.Close()
	profiles := ssltest.File(t, "[p]\naws_access_key_id=P\naws_secret_access_key=sesame-P\n")
	for name, value := range map[string]string{
		"ACCESS_KEY_ID": "E", "SECRET_ACCESS_KEY": "sesame-E", "SESSION_TOKEN": "", "REGION": "us-east-2",
		"EC2_METADATA_DISABLED": "true", "ENDPOINT_URL_STS": sts.URL, "SHARED_CREDENTIALS_FILE": profiles,
		"CONFIG_FILE": ssltest.File(t, ""),
	} {
		t.Setenv("AWS_"+name, value)
	}
	const msk = "b-1.c.kafka.xx-test-1.amazonaws.com"
	module := func(options string) connect.Config {
		return connect.Config{"sasl.jaas.config": iamModule + " required " + options + ";"}
	}
	bearer := connect.Config{"sasl.mechanism": "OAUTHBEARER", "sasl.login.callback.handler.class": iamBearerHandler,
		"sasl.jaas.config": oauthModule + " required awsProfileName=p;"}
	file := func(action string) connect.Config {
		token := base64.RawURLEncoding.EncodeToString([]byte("https://k/?X-Amz-Signature=0&Action=" + action))
		return connect.Config{"sasl.mechanism": "OAUTHBEARER", TokenURLProperty: "file://" + ssltest.File(t, token)}
	}
	for _, c := range []struct {
		want, host string
		change     connect.Config
	}{
		{"E in xx-test-1 for " + msk, "", connect.Config{"sasl.client.callback.handler.class": iamHandler}},
		{"E in us-east-2 for 127.0.0.1", "127.0.0.1", module("")},
		{"P in", "", module("awsProfileName=p")},
		{"R+/=x in", "", module("awsRoleArn=R awsRoleExternalId=x awsStsRegion=eu-west-1")},
		{"P in xx-test-1 for kafka.xx-test-1.amazonaws.com", "", bearer},
		{"wrong signature", "", file("kafka-cluster%3AConnect")},
		{"exactly one", "", file("GetCallerIdentity")},
		{"only to MSK", "127.0.0.1", file("kafka-cluster%3AConnect")},
		{"only to MSK", msk + ".invalid", bearer},
		{"only to MSK", "b.kafka.s3-xx-test-1.amazonaws.com", bearer},
		{"verified TLS", "", connect.Config{"security.protocol": "SASL_PLAINTEXT"}},
		{"verified TLS", "", connect.Config{"ssl.endpoint.identification.algorithm": ""}},
		{"not a region", "", module(`awsRoleArn=R awsStsRegion="x.invalid/"`)},
		{"needs a role", "", module("awsRoleSecretAccessKey=sesame")},
		{"needs both", "", module("awsRoleArn=R awsRoleSecretAccessKey=sesame")},
		{"awsProfile is not supported", "", module("awsProfile=p")},
		{"takes no user", "", connect.Config{"sasl.username": "bob"}},
		{"IAM needs", "", connect.Config{"sasl.mechanism": "PLAIN", "sasl.jaas.config": iamModule + " required;"}},
	} {
		properties := connect.Config{"security.protocol": "SASL_SSL", "sasl.mechanism": "AWS_MSK_IAM"}
		maps.Copy(properties, c.change)
		client, err := (&App{}).As(properties)
		if err != nil {
			t.Fatal(err)
		}
		var message []byte
		m, err := client.Mechanism()
		if err == nil {
			_, message, err = m.Authenticate(t.Context(), cmp.Or(c.host, msk)+":9098")
		}
		got := fmt.Sprint(err)
		if message != nil {
			got = iamSigner(message)
		}
		if !strings.Contains(got, c.want) || strings.Contains(got+string(message), "sesame") {
			t.Errorf("%v: got %q, want %q and no secret", c.change, got, c.want)
		}
	}
}
