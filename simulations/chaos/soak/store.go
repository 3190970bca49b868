package main

import (
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/simulations/internal/wire"
	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	storePort    = 9000
	storeAddress = "127.0.0.1:9000" // on every host
	bucketURL    = "s3://" + process.ObjectBucket + "/"
)

// store is MinIO, and the tools with which an operator copies and deletes its objects. Each host reaches it through a
// proxy on its own loopback address.
type store struct {
	w       *world
	server  *process.ObjectServer
	proxies []*process.ObjectProxy
	client  *minio.Client
}

func (w *world) startStore() *store {
	s := &store{w: w}
	w.must(wire.Volume(w.path("data/minio"), 4<<30)) // in memory, so that the machine's disk does not slow it down
	var err error
	s.server, err = process.StartMinIO(filepath.Join(w.servers, "minio/bin/minio"), w.path("data"), storePort)
	w.must(err)
	for _, host := range w.site.Hosts[1:] {
		var proxy *process.ObjectProxy
		host.On(func() { proxy, err = process.StartObjectProxyOn(s.server.Endpoint, storePort) })
		w.must(err)
		s.proxies = append(s.proxies, proxy)
	}
	s.client, err = minio.New(storeAddress, &minio.Options{
		Creds:  credentials.NewStaticV4(process.ObjectAccessKey, process.ObjectSecretKey, ""),
		Region: process.ObjectRegion, MaxRetries: 1,
	})
	w.must(err)
	return s
}

func (s *store) list(prefix string) (objects []minio.ObjectInfo, _ error) {
	listing := minio.ListObjectsOptions{Prefix: prefix, Recursive: true}
	for object := range s.client.ListObjectsIter(s.w.ctx, process.ObjectBucket, listing) {
		if object.Err != nil {
			return nil, object.Err
		}
		objects = append(objects, object)
	}
	return objects, nil
}

func (s *store) keys(prefix string) (keys []string) {
	objects, err := s.list(prefix)
	s.w.must(err)
	for _, object := range objects {
		keys = append(keys, object.Key)
	}
	return keys
}

// read returns nil for an object that has been deleted.
func (s *store) read(key string) []byte {
	object, err := s.client.GetObject(s.w.ctx, process.ObjectBucket, key, minio.GetObjectOptions{})
	s.w.must(err)
	defer func() { _ = object.Close() }()
	content, err := io.ReadAll(object)
	if !isDeleted(err) {
		s.w.must(err)
	}
	return content
}

func isDeleted(err error) bool { return minio.ToErrorResponse(err).Code == minio.NoSuchKey }

// remove deletes the objects under a prefix.
func (s *store) remove(prefix string) {
	s.w.script.line("aws s3 rm --recursive %s%s", bucketURL, prefix)
	for _, key := range s.keys(prefix) {
		s.w.must(s.client.RemoveObject(s.w.ctx, process.ObjectBucket, key, minio.RemoveObjectOptions{}))
	}
}

// copy copies the objects under a prefix, except those in some of its directories.
func (s *store) copy(from, to string, except ...string) {
	excludes := ""
	for _, directory := range except {
		excludes += " --exclude '" + directory + "/*'"
	}
	s.w.script.line("aws s3 cp --recursive %s%s %s%s%s", bucketURL, from, bucketURL, to, excludes)
	for _, key := range s.keys(from) {
		name := strings.TrimPrefix(key, from)
		if directory, _, _ := strings.Cut(name, "/"); slices.Contains(except, directory) {
			continue
		}
		source := minio.CopySrcOptions{Bucket: process.ObjectBucket, Object: key}
		target := minio.CopyDestOptions{Bucket: process.ObjectBucket, Object: to + name}
		if _, err := s.client.CopyObject(s.w.ctx, target, source); !isDeleted(err) {
			s.w.must(err)
		}
	}
}

// directories returns those of a tiered store, with one for each restored cluster.
func (s *store) directories(prefix string) (directories []string) {
	for _, key := range s.keys(prefix) {
		elements := strings.SplitAfter(strings.TrimPrefix(key, prefix), "/")
		if elements[0] == "restored/" {
			elements[0] += elements[1]
		}
		directories = append(directories, prefix+elements[0])
	}
	return slices.Compact(directories)
}
