package catalog

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
)

// bucket is an S3 server that stores nothing. It has every file that is read.
type bucket struct {
	url string

	mu       sync.Mutex
	requests []string // "METHOD KEY-ID"; the method of a listing is LIST
	refused  string   // a pattern of those
}

var keyID = regexp.MustCompile(`Credential=([^/]*)`)

func newBucket(t *testing.T) *bucket {
	b := &bucket{refused: "^$"}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if strings.Contains(r.URL.Path, "/probe/") {
			return
		}
		method := r.Method
		if r.URL.Query().Has("prefix") {
			method = "LIST"
		} else if r.URL.Query().Has("delete") {
			method = http.MethodDelete
		}
		request := method + " " + keyID.FindStringSubmatch(r.Header.Get("Authorization"))[1]
		b.mu.Lock()
		defer b.mu.Unlock()
		b.requests = append(b.requests, request)
		switch {
		case regexp.MustCompile(b.refused).MatchString(request):
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		case method == http.MethodGet:
			http.ServeContent(w, r, "", time.Now(), strings.NewReader("x"))
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		case method == http.MethodDelete:
			_, _ = io.WriteString(w, "<DeleteResult></DeleteResult>")
		}
	}))
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *bucket) refuse(pattern string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refused = pattern
}

// expect compares the requests since its last call.
func (b *bucket) expect(t *testing.T, want ...string) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Equal(b.requests, want) {
		t.Fatalf("requests: %q, want %q", b.requests, want)
	}
	b.requests = nil
}

func (b *bucket) own() objectstore.Config {
	return objectstore.Config{Endpoint: b.url, Region: "us-east-1", AccessKeyID: "own", SecretAccessKey: "secret"}
}

func keys(id string) object { return object{"s3.access-key-id": id, "s3.secret-access-key": "secret"} }

// vending is a catalog with tables in a location, which have been loaded.
type vending struct {
	*REST
	t        *testing.T
	location string
}

// newVending takes the response to a request for credentials, without the metadata. nil refuses it.
func newVending(t *testing.T, own objectstore.Config, location string, vend func(table string) object) vending {
	rest := serveREST(t, own, func(r *http.Request, _ object) (int, any) {
		table, body := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:], object{}
		if r.Header.Get("X-Iceberg-Access-Delegation") == "vended-credentials" {
			body = vend(table)
		}
		if body == nil {
			return http.StatusForbidden, "no delegation"
		}
		body["metadata"] = format.NewMetadata("12345678", location+"/"+table, oneColumn("a"), nil, 1)
		body["metadata-location"] = location + "/" + table + "/metadata/1.json"
		return http.StatusOK, body
	})
	v := vending{rest, t, location}
	v.load("a")
	return v
}

func (v vending) load(table string) {
	v.t.Helper()
	loaded, err := v.Load(v.t.Context(), Name{"kafka", table})
	if err == nil {
		err = v.Files.Root(loaded.Location)
	}
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v vending) tryWrite(file string) error {
	return v.Files.Write(v.t.Context(), v.location+"/"+file, []byte("x"))
}

func (v vending) write(files ...string) {
	v.t.Helper()
	for _, file := range files {
		if err := v.tryWrite(file); err != nil {
			v.t.Fatal(err)
		}
	}
}

func TestEachFileGetsTheCredentialOfItsTableWithTheLongestPrefix(t *testing.T) {
	b := newBucket(t)
	v := newVending(t, b.own(), "s3://lake", func(table string) object {
		return object{"config": keys("config"), "storage-credentials": []object{
			{"prefix": "s3://lake/" + table + "/d", "config": keys("wide-" + table)},
			{"prefix": "s3://lake/" + table + "/data/", "config": keys("data-" + table)},
		}}
	})
	v.load("ab")
	v.write("a/data/f", "ab/data/f", "a/d/f", "a/metadata/f", "other/f")
	b.expect(t, "PUT data-a", "PUT data-ab", "PUT wide-a", "PUT config", "PUT own")
}

func TestCredentialsAreRenewedBeforeTheyExpireAndAfterARefusal(t *testing.T) {
	b, issued := newBucket(t), 0
	v := newVending(t, b.own(), "s3://lake", func(string) object {
		issued++
		config := keys(fmt.Sprint("k", issued))
		config["s3.session-token-expires-at-ms"] = time.Now().Add(10 * time.Minute).UnixMilli()
		return object{"config": config}
	})
	v.load("a")
	v.write("a/data/f")
	b.expect(t, "PUT k1")
	g, _ := v.Files.grantOf("s3://lake/a/")
	if left := time.Until(g.renewAt); left > 5*time.Minute {
		t.Errorf("the renewal is in %v", left)
	}
	g.renewAt = time.Now().Add(-time.Second)
	v.write("a/data/f")
	b.expect(t, "PUT k3")
	b.refuse("k3")
	v.write("a/data/f", "a/data/g")
	b.expect(t, "PUT k3", "PUT k4", "PUT k4")
}

func TestTheWritersKeysStillWork(t *testing.T) {
	for name, c := range map[string]struct {
		vend func(other string) object
		want []string
	}{
		"nothing is vended":      {func(string) object { return object{} }, nil},
		"the request is refused": {func(string) object { return nil }, nil},
		"only an endpoint":       {func(u string) object { return object{"config": object{"s3.endpoint": u}} }, nil},
		"read-only keys": {
			func(string) object { return object{"config": keys("reader")} }, []string{"PUT reader"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b, other := newBucket(t), newBucket(t)
			b.refuse("reader")
			newVending(t, b.own(), "s3://lake", func(string) object { return c.vend(other.url) }).write("a/f", "a/g")
			b.expect(t, append(c.want, "PUT own", "PUT own")...)
			other.expect(t)
		})
	}
}

func TestTheCatalogsServerGetsOnlyItsKeysAndAnotherOnlyWithTheTable(t *testing.T) {
	own, named := newBucket(t), newBucket(t)
	v := newVending(t, own.own(), "s3://lake", func(string) object {
		config := keys("vended")
		config["s3.endpoint"] = named.url
		return object{"config": config}
	})
	v.write("a/f")
	named.refuse("vended")
	own.refuse("GET")
	if err := v.tryWrite("a/f"); err == nil || !strings.Contains(err.Error(), "the catalog's") {
		t.Errorf("with refused keys: %v", err)
	}
	own.expect(t, "GET own")
	own.refuse("^$")
	v.write("a/f")
	own.expect(t, "GET own", "PUT own")
	named.expect(t, "PUT vended", "PUT vended", "PUT vended")
}

func TestARefusalToVendIsReportedAndEnds(t *testing.T) {
	b := newBucket(t)
	b.refuse("own")
	var response object
	v := newVending(t, b.own(), "s3://lake", func(string) object { return response })
	if err := v.tryWrite("a/f"); err == nil || !strings.Contains(err.Error(), "no delegation") {
		t.Errorf("without any keys that work: %v", err)
	}
	response = object{"config": keys("vended")}
	v.write("a/f")
	b.expect(t, "PUT own", "PUT own", "PUT vended")
}

func TestTokensOfAzureAndGoogleAreSent(t *testing.T) {
	const host = "account.dfs.core.windows.net"
	for location, config := range map[string]object{
		"abfss://lake@" + host: {"adls.sas-token." + host: "sv=1&sig=vended", "adls.sas-token.other": "sig=no"},
		"gs://lake":            {"gcs.oauth2.token": "vended"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			secret := r.URL.Query().Get("sig") + r.Header.Get("Authorization")
			if !strings.HasSuffix(secret, "vended") {
				t.Errorf("%s got %q", location, secret)
			}
			_, _ = io.WriteString(w, "x")
		}))
		defer server.Close()
		own := map[string]string{
			connection.Endpoint: server.URL, connection.AzureAccount: "account", connection.AzureKey: "b3du",
			connection.GoogleToken: "own",
		}
		family := &connection.Family{Key: strings.ToUpper, Get: func(name string) string { return own[name] }}
		v := newVending(t, objectstore.Config{Connection: family}, location, func(string) object {
			return object{"storage-credentials": []object{{"prefix": location, "config": config}}}
		})
		if content, err := v.Files.Read(t.Context(), location+"/a/f"); string(content) != "x" {
			t.Errorf("%s: %q, %v", location, content, err)
		}
	}
}

func TestStorageWithoutListingsHasItsKnownFilesDeleted(t *testing.T) {
	for location, managed := range map[string]bool{"s3://lake": false, "s3://lake--table-s3": true} {
		b := newBucket(t)
		b.refuse("LIST")
		v := newVending(t, b.own(), location, func(string) object { return object{} })
		v.write("a/data/g", "a/data/f", "a/metadata/m")
		list := func(want ...string) {
			t.Helper()
			if got, err := v.Files.List(t.Context(), location+"/a/data", ""); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s has %q, want %q: %v", location, got, want, err)
			}
		}
		list("f", "g")
		if err := v.Files.Delete(t.Context(), location+"/a/data", []string{"f"}); err != nil {
			t.Fatal(err)
		}
		list("g")
		b.refuse("LIST|DELETE")
		if err := v.Files.Delete(t.Context(), location+"/a/data", []string{"g"}); (err == nil) != managed {
			t.Errorf("a refused deletion in %s: %v", location, err)
		}
	}
}
