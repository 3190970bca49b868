package s3client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// mockURL is never dialed: the tests of this package replace the transport, and run on synctest's clock.
const mockURL = "http://127.0.0.1:9"

var staticKeys = Credentials{AccessKeyID: "static", SecretAccessKey: "static-secret", SessionToken: "static-token"}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func inMemory(handler http.HandlerFunc) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		handler(w, r)
		return w.Result(), nil
	}
}

func newClient(t *testing.T, keys Credentials, transport http.RoundTripper) *Client {
	c, err := New(Config{
		Bucket: "bucket", Endpoint: mockURL, ProbeKey: "probe", Credentials: keys, Transport: transport,
	})
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func respond(w http.ResponseWriter, status int, format string, args ...any) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, format, args...)
}

func refuse(w http.ResponseWriter, status int, code string) {
	respond(w, status, "<Error><Code>%s</Code><Message>two\nlines with static-token</Message></Error>", code)
}

// expectError checks that err has the text and wraps kind, but no other sentinel.
func expectError(t *testing.T, err, kind error, text string) {
	t.Helper()
	if got := fmt.Sprint(err); err == nil || !strings.Contains(got, text) || strings.Contains(got, "\n") ||
		strings.Contains(got, "-token") || strings.Contains(got, "-secret") || errors.Unwrap(err) != kind {
		t.Errorf("got %q wrapping %v, want %q wrapping %v", got, errors.Unwrap(err), text, kind)
	}
}

func TestResponsesAreClassifiedAndRetried(t *testing.T) {
	for _, test := range []struct {
		status, requests int
		code, text       string
		kind             error
	}{
		{404, 1, "NoSuchKey", "GetObject s3://bucket/key: HTTP 404 NoSuchKey", fs.ErrNotExist},
		{404, 1, "NoSuchBucket", `bucket "bucket" does not exist`, nil},
		{404, 1, "<", "check the endpoint", nil},
		{403, 1, "AccessDenied", "s3:GetObject", fs.ErrPermission},
		{403, 1, "InvalidAccessKeyId", "bad credentials", fs.ErrPermission},
		{400, 1, "ExpiredToken", "expired", fs.ErrPermission},
		{301, 1, "PermanentRedirect", "region", nil},
		{412, 1, "PreconditionFailed", "HTTP 412", fs.ErrExist},
		{409, 4, "ConditionalRequestConflict", "HTTP 409", nil},
		{503, 4, "SlowDown", "HTTP 503 SlowDown", nil},
		{502, 4, "<", "HTTP 502", nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			requests := 0
			_, err := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, _ *http.Request) {
				requests++
				refuse(w, test.status, test.code)
			})).Read(t.Context(), "key", 1)
			expectError(t, err, test.kind, test.text)
			if requests != test.requests || IsTransient(err) != (requests > 1) {
				t.Errorf("%v: %d requests, want %d", err, requests, test.requests)
			}
		})
	}
}

func TestReadAtRejectsWrongResponses(t *testing.T) {
	for _, test := range []struct{ contentRange, body, want string }{
		{"", "0123456789", "ignored Range"},
		{"bytes 0-2/10", "012", "ignored Range"},
		{"bytes 2-4/10", "23", "ended after 2 of 3 bytes"},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Range", test.contentRange)
				respond(w, 200, "%s", test.body)
			})).ReadAt(t.Context(), "key", 2, make([]byte, 3))
			expectError(t, err, nil, test.want)
		})
	}
}

// trickle yields a byte per interval.
type trickle struct {
	ctx      context.Context
	interval time.Duration
}

func (s trickle) Read(p []byte) (int, error) {
	select {
	case <-s.ctx.Done():
		return 0, s.ctx.Err()
	case <-time.After(s.interval):
		return copy(p, "x"), nil
	}
}

func TestSlowTransfersSurviveAndStalledOnesEnd(t *testing.T) {
	for _, interval := range []time.Duration{cloudhttp.Stall - time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c := newClient(t, staticKeys, transportFunc(func(r *http.Request) (*http.Response, error) {
				link := trickle{r.Context(), interval}
				for range r.ContentLength {
					step := io.MultiReader(io.LimitReader(r.Body, 1), link)
					if _, err := io.ReadFull(step, make([]byte, 2)); err != nil {
						return nil, err
					}
				}
				response, err := inMemory(func(http.ResponseWriter, *http.Request) {})(r)
				response.Body = io.NopCloser(io.LimitReader(link, 10))
				return response, err
			}))
			began := time.Now()
			_, download := c.Read(t.Context(), "key", 10)
			upload := c.Create(t.Context(), "key", make([]byte, 10))
			if interval < cloudhttp.Stall {
				must(t, errors.Join(download, upload))
				return
			}
			expectError(t, download, nil, "no progress for 20s")
			expectError(t, upload, nil, "no progress for 20s")
			if took := time.Since(began); took > 3*time.Minute {
				t.Errorf("two calls took %v", took)
			}
		})
	}
}

func TestDataIsNotReadAfterCreateReturns(t *testing.T) {
	var body io.Reader
	c := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, r *http.Request) {
		body = r.Body
		refuse(w, 412, "PreconditionFailed")
	}))
	expectError(t, c.Create(t.Context(), "key", []byte("data")), fs.ErrExist, "PutObject")
	if late, _ := io.ReadAll(body); len(late) > 0 {
		t.Errorf("the transport read %q", late)
	}
}

func TestCRC32CIsUsedOnlyIfTheServerVerifiesIt(t *testing.T) {
	for server, want := range map[string]string{
		"verifies": "PUT probe, PUT probe, DELETE probe, PUT crc, PUT crc",
		"ignores":  "PUT probe, DELETE probe, PUT md5, PUT md5",
		"refuses":  "PUT probe, PUT probe, DELETE probe, PUT md5, PUT md5",
	} {
		var seen []string
		c := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, r *http.Request) {
			crc, what := r.Header.Get("X-Amz-Checksum-Crc32c"), "probe"
			if r.URL.Path != "/bucket/probe" {
				what = map[[2]bool]string{{true, false}: "crc", {false, true}: "md5"}[[2]bool{
					crc != "", r.Header.Get("Content-Md5") != "",
				}]
				if r.Header.Get("If-None-Match") != "*" || r.Header.Get("X-Amz-Content-Sha256") != "UNSIGNED-PAYLOAD" {
					t.Errorf("headers: %v", r.Header)
				}
			}
			seen = append(seen, r.Method+" "+what)
			if r.Method == http.MethodDelete {
				w.WriteHeader(http.StatusNoContent)
			} else if data, _ := io.ReadAll(r.Body); crc != "" && server == "refuses" {
				refuse(w, 400, "InvalidArgument")
			} else if server == "verifies" && crc != withCRC32C(data).UserMetadata["x-amz-checksum-crc32c"] {
				refuse(w, 400, "BadDigest")
			}
		}))
		for range 2 {
			must(t, c.Create(t.Context(), "key", make([]byte, probeSizeMin)))
		}
		if got := strings.Join(seen, ", "); got != want {
			t.Errorf("a server that %s it saw %s, want %s", server, got, want)
		}
	}
}

func TestDeleteFallsBackToSingleRequests(t *testing.T) {
	var posts, deletes atomic.Int32
	c := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			posts.Add(1)
			refuse(w, 501, "NotImplemented")
		} else {
			deletes.Add(1)
			w.WriteHeader(http.StatusNoContent)
		}
	}))
	for range 2 {
		must(t, c.Delete(t.Context(), strings.Split("abcdefghij", "")))
	}
	if posts.Load() != 1 || deletes.Load() != 20 {
		t.Errorf("%d POSTs and %d DELETEs", posts.Load(), deletes.Load())
	}
}

func TestDeleteRetriesAndReportsSingleKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sizes []int
		err := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			code := []string{"InternalError", "AccessDenied"}[len(sizes)]
			sizes = append(sizes, strings.Count(string(body), "<Key>"))
			respond(w, 200, "<DeleteResult><Error><Key>b</Key><Code>%s</Code></Error></DeleteResult>", code)
		})).Delete(t.Context(), []string{"a", "b", "c"})
		expectError(t, err, fs.ErrPermission, "s3://bucket/b: HTTP 200 AccessDenied")
		expectError(t, err, fs.ErrPermission, "s3:DeleteObject")
		if !slices.Equal(sizes, []int{3, 1}) {
			t.Errorf("requests had %v keys", sizes)
		}
	})
}

func TestWalkResumesAfterFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var keys []string
		must(t, newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, r *http.Request) {
			if query := r.URL.Query(); query.Has("continuation-token") {
				refuse(w, 503, "SlowDown")
			} else {
				respond(w, 200, "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t"+
					"</NextContinuationToken><Contents><Key>%sx</Key></Contents></ListBucketResult>",
					query.Get("start-after"))
			}
		})).Walk(t.Context(), "", "", 1, func(info minio.ObjectInfo) bool {
			keys = append(keys, info.Key)
			return len(keys) < 10
		}))
		if len(keys) != 10 || len(keys[9]) != 10 {
			t.Errorf("listed %q", keys)
		}
	})
}

// The requests are only rewritten, not sent.
func TestUnknownRegionsDoNotGoToUSEast1(t *testing.T) {
	router := regionRouter{keys: func() credentials.Value {
		return credentials.Value{AccessKeyID: "id", SecretAccessKey: "secret"}
	}}
	for _, test := range []struct{ region, host, want string }{
		{"xx-new-1", "b.s3.us-east-1.amazonaws.com", "b.s3.xx-new-1.amazonaws.com"},
		{"xx-new-1", "s3.dualstack.us-east-1.amazonaws.com", "s3.dualstack.xx-new-1.amazonaws.com"},
		{"cn-new-1", "s3.us-east-1.amazonaws.com", "s3.cn-new-1.amazonaws.com.cn"},
		{"us-east-1", "s3.us-east-1.amazonaws.com", "s3.us-east-1.amazonaws.com"},
		{"xx-new-1", "127.0.0.1:9", "127.0.0.1:9"},
	} {
		synctest.Test(t, func(t *testing.T) {
			signed := func(host string) *http.Request {
				r, err := http.NewRequest(http.MethodGet, "https://"+host+"/key", nil)
				must(t, err)
				return signer.SignV4(*r, "id", "secret", "", test.region)
			}
			got, want := router.route(signed(test.host)), signed(test.want)
			if got.URL.Host != test.want || got.Header.Get("Authorization") != want.Header.Get("Authorization") {
				t.Errorf("%+v: got %s with %v", test, got.URL, got.Header)
			}
		})
	}
}

func TestARetryOutlastsALimitOfOneWritePerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		written := time.Now()
		c := newClient(t, staticKeys, inMemory(func(w http.ResponseWriter, _ *http.Request) {
			if time.Since(written) < time.Second {
				refuse(w, http.StatusTooManyRequests, "TooManyRequests")
			}
		}))
		must(t, c.Create(t.Context(), "key", nil))
	})
}
