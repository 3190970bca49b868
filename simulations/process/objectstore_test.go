package process_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httputil"
	"path"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/actors/env/objectstore/storetest"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func TestObjectStoreOnMinIO(t *testing.T) {
	server, err := process.StartMinIO(need.MinIO(t), t.TempDir(), testkit.Ports(t, 2))
	if err != nil {
		t.Fatal(err)
	}
	testObjectServer(t, server, storetest.Deviations{})
}

func TestObjectStoreOnSeaweedFS(t *testing.T) {
	server, err := process.StartSeaweedFS(need.SeaweedFS(t), t.TempDir(), testkit.Ports(t, 8))
	if err != nil {
		t.Fatal(err)
	}
	testObjectServer(t, server, storetest.Deviations{ListsDirectories: true, SlowRaces: true})
}

func openStore(t *testing.T, config objectstore.Config) storetest.Blocking {
	store, err := objectstore.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return storetest.Blocking{Store: store}
}

func testObjectServer(t *testing.T, server *process.ObjectServer, known storetest.Deviations) {
	defer server.Kill()
	storetest.Run(t, known, func(t *testing.T) env.ObjectStore {
		return openStore(t, server.Config(path.Base(t.Name()))).Store
	})
	t.Run("CorruptUploadsAreRejected", func(t *testing.T) { testCorruptUploads(t, server) })
	t.Run("SetupErrorsAreNotMissingObjects", func(t *testing.T) {
		config := server.Config("")
		config.URL = "s3://absent"
		_, err := openStore(t, config).Read("key", 1)
		if err == nil || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), `bucket "absent"`) {
			t.Errorf("with a missing bucket: %v", err)
		}
		config = server.Config("")
		config.SecretAccessKey = "mistyped"
		err = openStore(t, config).Create("key", nil)
		if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "bad credentials") {
			t.Errorf("with a wrong key: %v", err)
		}
	})
	t.Run("ObjectsSurviveARestart", func(t *testing.T) {
		proxy, err := process.StartObjectProxy(server.Endpoint)
		if err != nil {
			t.Fatal(err)
		}
		defer proxy.Close()
		config := server.Config("restart")
		config.Endpoint = proxy.Endpoint
		store := openStore(t, config)
		if err := store.Create("key", []byte("kept")); err != nil {
			t.Fatal(err)
		}
		server.Kill()
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		if data, err := store.Read("key", 4); err != nil || string(data) != "kept" {
			t.Errorf("read %q, %v", data, err)
		}
	})
}

// testCorruptUploads changes the first byte of an upload in transit, with a size below and above that of the probe.
func testCorruptUploads(t *testing.T, server *process.ObjectServer) {
	config := server.Config("corrupt")
	config.Endpoint = corruptingProxy(t, strings.TrimPrefix(server.Endpoint, "http://"))
	store := openStore(t, config)
	for _, size := range []int{100, 1 << 20} {
		if err := store.Create("key", make([]byte, size)); err == nil || errors.Is(err, fs.ErrExist) {
			t.Errorf("a corrupt upload of %d bytes: %v", size, err)
		}
	}
	if keys, err := store.Keys("", "", 10); err != nil || keys != nil {
		t.Errorf("the bucket has %q, %v", keys, err)
	}
}

// corruptingProxy changes the first zero byte in the uploads of an object named key.
func corruptingProxy(t *testing.T, host string) (endpoint string) {
	listener, err := process.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	proxy := &http.Server{Handler: &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", host
		if r.In.Method == http.MethodPost || r.In.Method == http.MethodPut && strings.HasSuffix(r.In.URL.Path, "/key") {
			data, _ := io.ReadAll(r.In.Body)
			r.Out.Body = io.NopCloser(bytes.NewReader(bytes.Replace(data, []byte{0}, []byte{1}, 1)))
		}
	}}}
	go func() { _ = proxy.Serve(listener) }()
	t.Cleanup(func() { _ = proxy.Close() })
	return "http://" + listener.Addr().String()
}
