package s3client

import (
	"crypto/sha1"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

func TestProfilesGiveTheIdentityThatAWSToolsUse(t *testing.T) {
	const keys, role = "aws_access_key_id=user\naws_secret_access_key=s\n", "role_arn=arn:role\n"
	dir := isolate(t)
	t.Setenv("HOME", dir)
	t.Setenv("AWS_ENDPOINT_URL", mockURL)
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", mockURL+"/container")
	write := func(name, content string) string {
		file := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		must(t, os.WriteFile(file, []byte(content), 0o700))
		return file
	}
	program := write("get keys", `echo '{"Version":1,"AccessKeyId":"process","SecretAccessKey":"s"}'`)
	write(fmt.Sprintf(".aws/sso/cache/%x.json", sha1.Sum([]byte("s"))),
		`{"accessToken":"old","expiresAt":"2001-01-01T00:00:00Z","refreshToken":"r","clientId":"c","clientSecret":"s"}`)
	for _, c := range []struct{ profile, signer, failure string }{
		{profile: role + "source_profile=base\n[profile base]\n" + keys, signer: "user+1"},
		{profile: role + "source_profile=p\nexternal_id=x\n" + keys, signer: "user+x1"},
		{profile: `credential_process="` + program + `" "an argument"`, signer: "process"},
		{profile: `credential_process="` + program + `"`, signer: "process"},
		{profile: "region=eu-west-1", signer: "container"},
		{profile: "sso_session=s\nsso_account_id=1\nsso_role_name=r\n[sso-session s]\nsso_region=eu-west-1\n" +
			"sso_start_url=" + mockURL, signer: "refreshed"},
		{profile: role + "source_profile=absent\n" + keys, failure: "absent"},
		{profile: "credential_process=echo stray-secret", failure: "process output"},
	} {
		write("config", "[profile p]\n"+c.profile+"\n")
		m := &mockAWS{}
		client := newClient(t, Credentials{Profile: "p"}, inMemory(m.serveWithSSO))
		if c.failure == "" {
			m.expectSigner(t, client, c.signer)
		} else {
			expectError(t, client.Create(t.Context(), "key", nil), fs.ErrPermission, c.failure)
		}
	}
	write("config", "[profile p]\nregion=eu-west-1\n")
	if region := (Credentials{Profile: "p"}).Region(); region != "eu-west-1" {
		t.Errorf("region %q", region)
	}
}

func (m *mockAWS) serveWithSSO(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/token":
		respond(w, 200, `{"accessToken":"refreshed","expiresIn":3600}`)
	case "/federation/credentials":
		respond(w, 200, `{"roleCredentials":{"accessKeyId":%q,"secretAccessKey":"s","expiration":4000000000000}}`,
			r.Header.Get("x-amz-sso_bearer_token"))
	default:
		m.serve(w, r)
	}
}
