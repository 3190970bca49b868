package catalog

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/format"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/simulations/process"
)

var orders = Name{"kafka", "orders"}

func newTable(t *testing.T) (*Store, Version, string) {
	dir := t.TempDir()
	s := &Store{Files: NewFiles(objectstore.Config{}), Warehouse: "file://" + dir}
	t.Cleanup(s.Files.Close)
	column := format.Field{ID: 1, Name: "a", Type: format.Type{Kind: format.Int}}
	schema := format.Schema{Type: format.Struct, Fields: []format.Field{column}}
	if err := errors.Join(s.Files.Root(s.Warehouse), s.Create(t.Context(), orders, schema, nil)); err != nil {
		t.Fatal(err)
	}
	v, err := s.Load(t.Context(), orders)
	if err != nil {
		t.Fatal(err)
	}
	return s, v, filepath.Join(dir, "kafka", "orders")
}

func TestAStaleCommitFailsAlsoWhenItsVersionWasDeleted(t *testing.T) {
	s, stale, _ := newTable(t)
	latest := stale
	for i := range format.MetadataLogMax + 5 {
		var err error
		if latest, err = s.Commit(t.Context(), orders, latest, format.Change{}); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Commit(t.Context(), orders, stale, format.Change{}); !errors.Is(err, ErrConflict) {
			t.Fatalf("after %d commits: %v", i+1, err)
		}
	}
	if v, err := s.Load(t.Context(), orders); err != nil || v.File != latest.File {
		t.Errorf("loaded %s, %v; want %s", v.File, err, latest.File)
	}
}

func TestACommitDoesNotReviveADroppedTable(t *testing.T) {
	s, v, dir := newTable(t)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	_, conflict := s.Commit(t.Context(), orders, v, format.Change{})
	if _, err := s.Load(t.Context(), orders); !errors.Is(conflict, ErrConflict) || !errors.Is(err, ErrNoTable) {
		t.Errorf("commit: %v; load: %v", conflict, err)
	}
}

func TestTablesThatCannotBeWrittenAreRefused(t *testing.T) {
	for want, change := range map[string]func(string) (name, content string){
		"format version 3": func(m string) (string, string) {
			return "v2.metadata.json", strings.Replace(m, `"format-version":2`, `"format-version":3`, 1)
		},
		"moved or copied": func(m string) (string, string) {
			return "v2.metadata.json", strings.Replace(m, "kafka/orders", "kafka/other", 1)
		},
		"unsupported type": func(m string) (string, string) {
			return "v2.metadata.json", strings.Replace(m, `"int"`, `"variant"`, 1)
		},
		"compressed":   func(string) (string, string) { return "v2.gz.metadata.json", "" },
		"end of JSON ": func(m string) (string, string) { return "v2.metadata.json", m[:40] },
	} {
		s, v, dir := newTable(t)
		encoded, err := v.Encode()
		name, content := change(string(encoded))
		file := filepath.Join(dir, "metadata", name)
		if err := errors.Join(err, os.WriteFile(file, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Load(t.Context(), orders); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestProveUnneeded(t *testing.T) {
	const last = format.MetadataLogMax + 2
	for _, c := range []struct {
		listed   []int
		version  int
		unneeded bool
	}{
		{[]int{1, 2, last}, 1, true}, {[]int{1, 2, last}, 2, false}, {[]int{1, 3}, 3, true}, {[]int{3}, 3, true},
		{[]int{2, 3}, 3, false}, {[]int{1}, 1, false}, {[]int{last}, 1, false},
	} {
		if err := proveUnneeded(c.listed, []string{versionName(c.version)}); (err == nil) != c.unneeded {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestAStoreThatIgnoresConditionalWritesIsReported(t *testing.T) {
	backend := s3mem.New()
	listener, err := process.ListenLoopback()
	if err := errors.Join(err, backend.CreateBucket("bucket")); err != nil {
		t.Fatal(err)
	}
	s3 := gofakes3.New(backend).Server()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("If-None-Match")
		s3.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(listener) }()
	defer func() { _ = server.Close() }()
	access := objectstore.Config{Endpoint: "http://" + listener.Addr().String(), AccessKeyID: "a", SecretAccessKey: "b"}
	s, table := &Store{Files: NewFiles(access), Warehouse: "s3://bucket"}, Name{"n", "t"}
	defer s.Files.Close()
	if err := s.Create(t.Context(), table, format.Schema{}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Load(t.Context(), table); err != nil || !strings.Contains(s.Warning(), "ignores conditional") {
		t.Errorf("got %q, %v", s.Warning(), err)
	}
}
