package objectstore_test

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/storetest"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
	"github.com/troupe-broker/troupe/simulations/process"
)

const s3, azure, google = "s3://bucket", "azblob://bucket", "gs://bucket"

// cloudConfig has static credentials for every cloud.
func cloudConfig(address, endpoint, more string) objectstore.Config {
	pairs := strings.Fields("url " + address + " endpoint " + endpoint + " access.key.id id " +
		"secret.access.key hunter22 azure.account account azure.account.key hunter22 gcs.access.token hunter22 " + more)
	return objectstore.Config{URL: address, Connection: storetest.Family("backup.", pairs...)}
}

func openCloud(t *testing.T, address, endpoint, more string) storetest.Blocking {
	store, err := objectstore.Open(cloudConfig(address, endpoint, more))
	check(t, err)
	t.Cleanup(store.Close)
	return storetest.Blocking{Store: store}
}

func responding(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func TestSettingsThatCannotWorkAreRefused(t *testing.T) {
	for address, cases := range map[string][]string{
		s3: {"storage.class GLACIER", "storage.class deep_archive", "sse.algorithm kms", "aws.profile p",
			"sse.algorithm AES256 sse.kms.key.id k", "ca.file clouds_test.go"},
		azure: {"storage.class Archive", "azure.sas.token sig=x", "azure.account a.b", "azure.client.secret s",
			"azure.account.key Key=hunter22"},
		google: {"storage.class Cool", "sse.kms.key.id k", "gcs.credentials.file f"},
	} {
		for _, more := range cases {
			_, err := objectstore.Open(cloudConfig(address, "http://127.0.0.1:9", more))
			text := fmt.Sprint(err)
			if !strings.Contains(text, "backup."+strings.Fields(more)[0]) || strings.Contains(text, "hunter22") {
				t.Errorf("%s with %s: %v", address, more, err)
			}
		}
	}
}

func TestUploadsRequestEncryptionAndAStorageClass(t *testing.T) {
	for _, c := range []struct{ address, more, want string }{
		{s3, "sse.algorithm AES256", "X-Amz-Server-Side-Encryption:[AES256]"},
		{s3, "sse.kms.key.id k", "Encryption:[aws:kms] X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id:[k]"},
		{s3, "storage.class GLACIER_IR", "X-Amz-Storage-Class:[GLACIER_IR]"},
		{azure, "sse.kms.key.id scope", "X-Ms-Encryption-Scope:[scope]"},
		{azure, "storage.class Cold", "X-Ms-Access-Tier:[Cold]"},
		{google, "sse.kms.key.id projects/p/cryptoKeys/k", "kmsKeyName:[projects/p/cryptoKeys/k]"},
		{google, "storage.class NEARLINE", `"storageClass":"NEARLINE"`},
	} {
		endpoint := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if len(body) > 0 && !strings.Contains(fmt.Sprint(r.Header, r.URL.Query(), string(body)), c.want) {
				t.Errorf("%s %v lacks %s", r.URL, r.Header, c.want)
			}
			w.WriteHeader(http.StatusForbidden)
		}))
		// This size includes the checksum probe of S3.
		err := openCloud(t, c.address, endpoint, c.more).Create("key", make([]byte, 64<<10))
		if !errors.Is(err, fs.ErrPermission) {
			t.Error(err)
		}
	}
}

func TestRefusalsNameTheirRemedy(t *testing.T) {
	code := func(c string) string { return "<Error><Code>" + c + "</Code><Message>hunter22</Message></Error>" }
	for _, c := range []struct {
		address string
		write   bool
		status  int
		body    string
		kind    error
		want    string
	}{
		{s3, true, 403, code("AccessDenied"), fs.ErrPermission, "backup.sse.algorithm"},
		{s3, true, 403, code("InvalidAccessKeyId"), fs.ErrPermission, "backup.access.key.id"},
		{s3, false, 400, code("KMS.DisabledException"), fs.ErrPermission, "kms:Decrypt"},
		{s3, true, 501, code("NotImplemented"), errors.ErrUnsupported, "If-None-Match"},
		{s3, false, 403, code("InvalidObjectState"), env.ErrArchived, "RestoreObject"},
		{azure, false, 409, code("BlobArchived"), env.ErrArchived, "rehydrate"},
		{azure, true, 403, code("AuthorizationPermissionMismatch"), fs.ErrPermission, "Blob Data Contributor"},
		{azure, true, 409, code("BlobImmutableDueToPolicy"), fs.ErrPermission, "immutability"},
		{azure, false, 404, "a proxy", nil, "backup.endpoint"},
		{azure, true, 200, "a proxy", nil, "backup.endpoint"},
		{google, false, 404, "a proxy", nil, "backup.endpoint"},
		{google, true, 200, "{}", nil, "backup.endpoint"},
		{google, true, 401, "hunter22", fs.ErrPermission, "backup.gcs.access.token"},
		{google, true, 403, "", fs.ErrPermission, "storage.objects.create"},
		{google, true, 412, "At least one of the pre-conditions you specified did not hold.", fs.ErrExist, "412"},
		{google, true, 412, "Request violates constraint", fs.ErrPermission, "backup.sse.kms.key.id"},
	} {
		s := openCloud(t, c.address, serve(t, responding(c.status, c.body)), "")
		_, err := s.Read("key", 1)
		if c.write {
			err = s.Create("key", nil)
		}
		text, kind := fmt.Sprint(err), cloudhttp.Details(err).Kind
		if kind != c.kind || !strings.Contains(text, c.want) || strings.Contains(text, "hunter22") {
			t.Errorf("%v: got %v", c, err)
		}
	}
}

func TestListingsMarkArchivedObjects(t *testing.T) {
	const object = "<Contents><Key>%s</Key><StorageClass>%s</StorageClass></Contents>"
	const blob = "<Blob><Name>%s</Name><Properties><AccessTier>%s</AccessTier>" +
		"<Last-Modified>Mon, 02 Jan 2006 15:04:05 GMT</Last-Modified></Properties></Blob>"
	for address, body := range map[string]string{
		s3: fmt.Sprintf("<ListBucketResult>"+object+object+"</ListBucketResult>", "a", "GLACIER", "b", "GLACIER_IR"),
		azure: fmt.Sprintf("<EnumerationResults><Blobs>"+blob+blob+"</Blobs></EnumerationResults>",
			"a", "Archive", "b", "Cold"),
	} {
		objects, err := openCloud(t, address, serve(t, responding(200, body)), "").List("", "", 10)
		if len(objects) != 2 || !objects[0].Archived || objects[1].Archived {
			t.Errorf("%s: %v, %v", address, objects, err)
		}
	}
}

func TestAPrivateCAIsTrustedOnlyWhenSet(t *testing.T) {
	listener, err := process.ListenLoopback()
	check(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: responding(403, "")}}
	server.StartTLS()
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	check(t, os.WriteFile(file, certificate, 0o600))
	for _, address := range []string{s3, azure, google} {
		for more, want := range map[string]string{"": "backup.ca.file", "ca.file " + file: "HTTP 403"} {
			_, err := openCloud(t, address, server.URL, more).Read("key", 1)
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s with %q: %v", address, more, err)
			}
		}
	}
}

func TestALocationInAnotherAzureAccountIsRefused(t *testing.T) {
	config := cloudConfig(azure, "http://127.0.0.1:9", "")
	_, err := objectstore.OpenLocation(config, "abfss://bucket@other.dfs.core.windows.net/table")
	if !strings.Contains(fmt.Sprint(err), "backup.azure.account: expected other") {
		t.Error(err)
	}
}
