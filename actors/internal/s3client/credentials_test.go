package s3client

import (
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// mockAWS is S3, STS, the container endpoint and instance metadata in memory.
type mockAWS struct {
	signer    string // the access key ID of the last S3 request
	requests  int
	assumed   int
	stsStatus int // of a failure
}

// isolate removes the machine's AWS settings, points all endpoints at the mock, and returns a directory.
func isolate(t *testing.T) string {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir := t.TempDir()
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(dir, "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, "credentials"))
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", mockURL)
	t.Setenv("AWS_ENDPOINT_URL_STS", mockURL)
	return dir
}

func signerOf(r *http.Request) string {
	_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	id, _, _ := strings.Cut(credential, "/")
	return id
}

func (m *mockAWS) serve(w http.ResponseWriter, r *http.Request) {
	m.requests++
	const namespace = `xmlns="https://sts.amazonaws.com/doc/2011-06-15/"`
	expiry := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	switch path := r.URL.Path; {
	case strings.HasPrefix(path, "/bucket/"):
		m.signer = signerOf(r)
	case r.Method == http.MethodPost && m.stsStatus != 0:
		respond(w, m.stsStatus, "<ErrorResponse %s><Error><Code>Refused</Code></Error></ErrorResponse>", namespace)
	case r.Method == http.MethodPost:
		action, id := r.FormValue("Action"), "web"
		if action == "AssumeRole" {
			m.assumed++
			id = fmt.Sprintf("%s+%s%d", signerOf(r), r.FormValue("ExternalId"), m.assumed)
		}
		respond(w, 200, "<%[1]sResponse %s><%[1]sResult><Credentials><AccessKeyId>%[3]s</AccessKeyId>"+
			"<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration>"+
			"</Credentials></%[1]sResult></%[1]sResponse>", action, namespace, id, expiry)
	case strings.HasSuffix(path, "/token") || strings.HasSuffix(path, "/"):
		respond(w, 200, "instance")
	default:
		respond(w, 200, `{"Code":"Success","AccessKeyId":%q,"SecretAccessKey":"s","Expiration":%q}`,
			filepath.Base(path), expiry)
	}
}

func (m *mockAWS) expectSigner(t *testing.T, c *Client, want string) {
	t.Helper()
	if err := c.Create(t.Context(), "key", nil); err != nil || m.signer != want {
		t.Errorf("signed by %q, want %q; error %v", m.signer, want, err)
	}
}

func TestEachSourceOverridesTheLaterOnesAndCanAssumeARole(t *testing.T) {
	dir := isolate(t)
	var keys Credentials
	for _, source := range []struct {
		id     string
		enable func()
	}{
		{"instance", func() {}},
		{"container", func() { t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", mockURL+"/container") }},
		{"web", func() {
			must(t, os.WriteFile(filepath.Join(dir, "token"), []byte("jwt"), 0o600))
			t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", filepath.Join(dir, "token"))
		}},
		{"profile", func() {
			profile := "[default]\naws_access_key_id=profile\naws_secret_access_key=s\n"
			must(t, os.WriteFile(filepath.Join(dir, "credentials"), []byte(profile), 0o600))
		}},
		{"environment", func() {
			t.Setenv("AWS_ACCESS_KEY_ID", "environment")
			t.Setenv("AWS_SECRET_ACCESS_KEY", "s")
		}},
		{"static", func() { keys = staticKeys }},
	} {
		source.enable()
		m, role := &mockAWS{}, keys
		role.RoleARN, role.ExternalID = "arn:role", "external"
		m.expectSigner(t, newClient(t, keys, inMemory(m.serve)), source.id)
		m.expectSigner(t, newClient(t, role, inMemory(m.serve)), source.id+"+external1")
	}
}

func TestMissingCredentialsAreAPermanentErrorWithoutARequest(t *testing.T) {
	dir, m := isolate(t), &mockAWS{}
	expectFailure := func(text string) {
		t.Helper()
		err := newClient(t, Credentials{}, inMemory(m.serve)).Create(t.Context(), "key", nil)
		expectError(t, err, fs.ErrPermission, text)
		if IsTransient(err) || m.requests > 0 {
			t.Errorf("%v is transient, or came after %d requests", err, m.requests)
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "True")
	expectFailure("no AWS credentials")
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", filepath.Join(dir, "absent"))
	expectFailure("web identity")
	t.Setenv("AWS_PROFILE", "chosen")
	must(t, os.WriteFile(filepath.Join(dir, "credentials"), []byte("[chosen]\nstray-secret\n"), 0o600))
	expectFailure("AWS profile chosen")
}

func TestAnonymousAccessEndsOnceThereWereCredentials(t *testing.T) {
	isolate(t)
	synctest.Test(t, func(t *testing.T) {
		m, outage := &mockAWS{}, true
		c := newClient(t, Credentials{Anonymous: true}, inMemory(func(w http.ResponseWriter, r *http.Request) {
			if outage && strings.HasPrefix(r.URL.Path, "/latest/") {
				w.WriteHeader(http.StatusNotFound)
			} else {
				m.serve(w, r)
			}
		}))
		m.expectSigner(t, c, "")
		outage = false
		c.credentials.Invalidate()
		m.expectSigner(t, c, "instance")
		outage = true
		time.Sleep(2 * time.Hour)
		if err := c.Create(t.Context(), "key", nil); !IsTransient(err) {
			t.Errorf("during an outage of instance metadata: %v", err)
		}
	})
}

func TestAssumedRolesAreRefreshedAndOutliveAnOutageOfSTS(t *testing.T) {
	isolate(t)
	synctest.Test(t, func(t *testing.T) {
		m, keys := &mockAWS{}, staticKeys
		keys.RoleARN = "arn:role"
		c := newClient(t, keys, inMemory(m.serve))
		after := func(d time.Duration, stsStatus int) {
			time.Sleep(d)
			m.stsStatus = stsStatus
			must(t, c.credentials.Ensure(t.Context()))
			synctest.Wait()
		}
		m.expectSigner(t, c, "static+1")
		after(50*time.Minute, 503)
		m.expectSigner(t, c, "static+1")
		after(time.Minute, 0)
		m.expectSigner(t, c, "static+2")
		time.Sleep(2 * time.Hour)
		m.stsStatus = 503
		if err := c.Create(t.Context(), "key", nil); !IsTransient(err) {
			t.Errorf("during an outage: %v", err)
		}
		m.stsStatus = 403
		expectError(t, c.Create(t.Context(), "key", nil), fs.ErrPermission,
			"sts:AssumeRole of arn:role: HTTP 403 Refused")
	})
}
