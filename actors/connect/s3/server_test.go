package s3

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/simulations/process"
)

// guardedBucket returns a bucket behind guard, which reports whether it has responded itself.
func guardedBucket(t *testing.T, guard func(http.ResponseWriter, *http.Request) bool) *bucket {
	backend := s3mem.New()
	listener, err := process.ListenLoopback()
	if err := errors.Join(err, backend.CreateBucket("bucket")); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(backend, gofakes3.WithLogger(gofakes3.DiscardLog())).Server()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !guard(w, r) {
			fake.ServeHTTP(w, r)
		}
	})}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return &bucket{t: t, url: "http://" + listener.Addr().String()}
}

func refuse(w http.ResponseWriter, r *http.Request, status int, code string) bool {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	return true
}

// largeRecords have different sizes of about 3 MiB.
func largeRecords(from, to int64) []connect.Record {
	all := records(from, to)
	for i, r := range all {
		value := fmt.Sprint(r.Offset, strings.Repeat("x", 3<<20+int(r.Offset)*1000))
		all[i].Value = connect.Data{Schema: connect.BytesSchema, Value: []byte(value)}
	}
	return all
}

func multipart(flushSize int) connect.Config {
	return connect.Config{
		"flush.size": fmt.Sprint(flushSize), "format.class": "ByteArrayFormat", "s3.part.size": fmt.Sprint(partMin),
	}
}

func TestValidationNeedsOnlyThePermissionsOfTheConnector(t *testing.T) {
	for _, test := range []struct{ listing, sink, source string }{
		{"", "map[]", "map[]"},
		{"AccessDenied", "map[]", "s3:ListBucket"},
		{"InvalidAccessKeyId", "bad credentials", "bad credentials"},
	} {
		b := guardedBucket(t, func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Get("prefix") != "topics/" {
				return refuse(w, r, 403, "AccessDenied")
			}
			return test.listing != "" && refuse(w, r, 403, test.listing)
		})
		sink := fmt.Sprint(Sink.Check(t.Context(), b.config(Sink.Settings, nil)))
		source := fmt.Sprint(Source.Check(t.Context(), b.config(Source.Settings, nil)))
		if !strings.Contains(sink, test.sink) || !strings.Contains(source, test.source) {
			t.Errorf("%+v: the sink got %s, the source %s", test, sink, source)
		}
	}
}

func TestPartsHaveOneSizeAndTheLastIsNotLarger(t *testing.T) {
	parts := make(chan int64, 100)
	b := guardedBucket(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("partNumber") {
			parts <- r.ContentLength
		}
		return false
	})
	b.put(b.sink(multipart(6)), largeRecords(0, 6))
	var sizes []int64
	for len(parts) > 0 {
		sizes = append(sizes, <-parts)
	}
	if len(sizes) != 4 || !slices.Equal(sizes[:3], []int64{partMin, partMin, partMin}) || sizes[3] > partMin {
		t.Errorf("parts have %v bytes", sizes)
	}
}

func TestOnlyAFewUploadsHaveLargeParts(t *testing.T) {
	b := guardedBucket(t, func(http.ResponseWriter, *http.Request) bool { return false })
	s, sizes := b.sink(multipart(100)), map[int]int{}
	s.partSize = partMin + 1
	for i := range largeUploadsMax + 1 {
		o := &object{store: s.store, key: fmt.Sprint(i)}
		s.partitions[zero].files[o.key] = &file{object: o}
		o.kept.Write(make([]byte, s.partSize))
		if err := s.send(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		sizes[o.partSize]++
	}
	if !maps.Equal(sizes, map[int]int{partMin + 1: largeUploadsMax, partMin: 1}) {
		t.Errorf("uploads by part size: %v", sizes)
	}
}

func TestALostUploadIsWrittenAgain(t *testing.T) {
	for _, method := range []string{http.MethodPut, http.MethodPost} { // a part; the completion
		var lost atomic.Bool
		b := guardedBucket(t, func(w http.ResponseWriter, r *http.Request) bool {
			return lost.Load() && r.Method == method && r.URL.Query().Has("uploadId") &&
				refuse(w, r, 404, "NoSuchUpload")
		})
		s := b.sink(multipart(3))
		b.put(s, largeRecords(7, 9))
		lost.Store(true)
		if err := s.Put(t.Context(), largeRecords(9, 10)); !errors.Is(err, connect.ErrRedeliver) {
			t.Fatalf("%s: got %v", method, err)
		}
		b.safe(s, 7)
		lost.Store(false)
		b.put(b.sink(multipart(3)), largeRecords(7, 10))
		if all := b.contents(); len(all) != 1 || strings.Count(fmt.Sprint(all), "\n") != 3 {
			t.Errorf("%s: the bucket has %v", method, b.keys())
		}
	}
}

func TestPermanentErrorsFailTheTask(t *testing.T) {
	for code, status := range map[string]int{
		"AccessDenied": 403, "SignatureDoesNotMatch": 403, "ExpiredToken": 400, "NoSuchBucket": 404,
		"PermanentRedirect": 301, "NotImplemented": 501, "InvalidObjectState": 403, "KMS.DisabledException": 400,
	} {
		b := guardedBucket(t, func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodHead || refuse(w, r, status, code) // HEAD gets 200 without Last-Modified
		})
		source := &source{}
		if err := source.Start(t.Context(), connect.SourceTask{Config: b.config(Source.Settings, nil)}); err != nil {
			t.Fatal(err)
		}
		_, polled := source.Poll(t.Context())
		source.Stop()
		for _, err := range []error{polled, b.sink(connect.Config{"flush.size": "1"}).Put(t.Context(), records(0, 1))} {
			if !strings.Contains(fmt.Sprint(err), code) || errors.Is(err, connect.ErrRetriable) {
				t.Errorf("%s: got %v", code, err)
			}
		}
	}
}

func TestARoleIsAssumedWithConfluentsSettings(t *testing.T) {
	b := guardedBucket(t, func(w http.ResponseWriter, r *http.Request) bool {
		token := r.Header.Get("X-Amz-Security-Token")
		if r.URL.Path != "/" {
			return token != "first,arn:role,external,name" && refuse(w, r, 403, "InvalidToken")
		}
		_, _ = fmt.Fprintf(w, `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult>
			<Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>s</SecretAccessKey><Expiration>%s</Expiration>
			<SessionToken>%s,%s,%s,%s</SessionToken></Credentials></AssumeRoleResult></AssumeRoleResponse>`,
			time.Now().Add(time.Hour).Format(time.RFC3339),
			token, r.FormValue("RoleArn"), r.FormValue("ExternalId"), r.FormValue("RoleSessionName"))
		return true
	})
	t.Setenv("AWS_ENDPOINT_URL_STS", b.url)
	config := connect.Config{
		"flush.size": "1", "s3.credentials.provider.class": "io.confluent.connect.s3.auth." + assumeRoleClass,
	}
	if wrong := Sink.Check(t.Context(), b.config(Sink.Settings, config)); wrong[roleSetting+"arn"] == nil {
		t.Errorf("without a role: %v", wrong)
	}
	maps.Copy(config, connect.Config{
		"aws.session.token": "first", "s3.credentials.provider.sts.role.arn": "arn:role",
		"s3.credentials.provider.sts.role.external.id":  "external",
		"s3.credentials.provider.sts.role.session.name": "name",
	})
	if findings := Sink.Keys.Review(Sink.Settings, config); findings != nil {
		t.Error(findings)
	}
	b.put(b.sink(config), records(0, 1))
}

func TestAnObjectEndsBeforeTheLimitOfParts(t *testing.T) {
	b := newBucket(t)
	s := b.sink(connect.Config{"flush.size": "100"})
	b.put(s, records(0, 2))
	for f := range s.files {
		f.object.sent = 9999 * partMin
	}
	b.put(s, records(2, 3))
	b.safe(s, 2)
}
