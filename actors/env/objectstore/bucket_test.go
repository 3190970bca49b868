package objectstore_test

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/storetest"
	"github.com/troupe-broker/troupe/simulations/process"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func serve(t *testing.T, handler http.Handler) (endpoint string) {
	listener, err := process.ListenLoopback()
	check(t, err)
	server := &http.Server{Handler: handler}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + listener.Addr().String()
}

func fakeS3(t *testing.T) (endpoint string) {
	backend := s3mem.New()
	check(t, backend.CreateBucket("bucket"))
	return serve(t, gofakes3.New(backend, gofakes3.WithLogger(gofakes3.DiscardLog())).Server())
}

func openBucket(t *testing.T, endpoint string) *objectstore.Store {
	store, err := objectstore.Open(objectstore.Config{
		URL: "s3://bucket/" + path.Base(t.Name()), Endpoint: endpoint, AccessKeyID: "id", SecretAccessKey: "secret",
	})
	check(t, err)
	t.Cleanup(store.Close)
	return store
}

func TestBucketConforms(t *testing.T) {
	endpoint := fakeS3(t)
	storetest.Run(t, storetest.Deviations{}, func(t *testing.T) env.ObjectStore { return openBucket(t, endpoint) })
}

func TestEachCallIsOneRequestPlusRetries(t *testing.T) {
	proxy, err := process.StartObjectProxy(fakeS3(t))
	check(t, err)
	defer proxy.Close()
	s := storetest.Blocking{Store: openBucket(t, proxy.Endpoint)}
	proxy.Fail(process.ObjectPut, http.StatusConflict, 1)
	check(t, s.Create("key", []byte("data")))
	_, err = s.Read("key", 4)
	check(t, err)
	check(t, s.ReadAt("key", 1, make([]byte, 2)))
	_, err = s.List("", "a", 1000)
	check(t, err)
	check(t, s.Delete("key", "other"))
	for kind, want := range map[process.ObjectRequest]int{
		process.ObjectPut: 2, process.ObjectGet: 2, process.ObjectList: 1, process.ObjectDelete: 1,
		process.ObjectAny: 6,
	} {
		if got := proxy.Count(kind); got != want {
			t.Errorf("%d requests of kind %q, want %d", got, kind, want)
		}
	}
}

func TestCloseCancelsRequests(t *testing.T) {
	arrived, result := make(chan struct{}), make(chan error)
	store := openBucket(t, serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(arrived)
		<-r.Context().Done()
	})))
	store.Read("key", 1, func(_ []byte, err error) { result <- err })
	<-arrived
	store.Close()
	if err := <-result; !errors.Is(err, objectstore.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

func TestAListingOutOfOrderFails(t *testing.T) {
	endpoint := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%[1]s/b</Key></Contents>"+
			"<Contents><Key>%[1]s/a</Key></Contents></ListBucketResult>", t.Name())
	}))
	s := storetest.Blocking{Store: openBucket(t, endpoint)}
	if keys, err := s.Keys("", "", 10); err == nil {
		t.Errorf("listed %q", keys)
	}
}
