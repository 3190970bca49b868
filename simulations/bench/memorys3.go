package main

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// memoryS3 is the cheapest store that a broker accepts: one bucket in memory, without authentication. It lists uploaded
// chunks under topics/, but discards their bodies.
type memoryS3 struct {
	mu      sync.Mutex
	objects map[string]memoryObject
}

// memoryObject is also an element of a listing.
type memoryObject struct {
	Key          string
	Size         int64
	LastModified time.Time
	data         []byte
}

// serveMemoryS3 is a helper process, so that its CPU time is known. The bucket begins with the files below dir.
func serveMemoryS3(dir string) error {
	s, files := &memoryS3{objects: map[string]memoryObject{}}, os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, key)
		s.objects[key] = memoryObject{key, int64(len(data)), time.Now(), data}
		return err
	})
	if err != nil {
		return err
	}
	return http.ListenAndServe(limitAddr, s)
}

func (s *memoryS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key, query := strings.TrimPrefix(r.URL.Path, "/"+process.ObjectBucket+"/"), r.URL.Query()
	w.Header().Set("ETag", `"0"`)
	switch {
	case r.Method == http.MethodPut:
		s.put(w, r, key)
	case r.Method == http.MethodDelete:
		s.remove(memoryObject{Key: key})
		w.WriteHeader(http.StatusNoContent)
	case query.Has("delete"):
		var request struct{ Object []memoryObject }
		if xml.NewDecoder(r.Body).Decode(&request) != nil {
			refuse(w, http.StatusBadRequest, "MalformedXML")
			return
		}
		s.remove(request.Object...)
		_, _ = io.WriteString(w, "<DeleteResult/>") // the client reports a failure
	case query.Has("list-type"):
		s.list(w, r)
	default:
		s.mu.Lock()
		o := s.objects[key]
		s.mu.Unlock()
		if o.data == nil {
			refuse(w, http.StatusNotFound, "NoSuchKey")
			return
		}
		http.ServeContent(w, r, "", o.LastModified, bytes.NewReader(o.data))
	}
}

// put verifies the CRC32C of what it keeps. Otherwise the broker's probe would make it compute MD5.
func (s *memoryS3) put(w http.ResponseWriter, r *http.Request, key string) {
	o := memoryObject{Key: key, Size: max(r.ContentLength, 0), LastModified: time.Now()}
	var err error
	if isChunk(key) {
		_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, r.Body, make([]byte, 256<<10))
	} else {
		o.data = make([]byte, o.Size)
		_, err = io.ReadFull(r.Body, o.data)
	}
	sum := base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.Checksum(o.data, castagnoli)))
	if want := r.Header.Get("x-amz-checksum-crc32c"); err != nil || o.data != nil && want != "" && want != sum {
		refuse(w, http.StatusBadRequest, "BadDigest")
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.objects[key]; exists && r.Header.Get("If-None-Match") != "" {
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return
	}
	s.objects[key] = o
}

// isChunk reports whether an object has the records of one partition.
func isChunk(key string) bool {
	return strings.Contains(key, "/topics/") && strings.HasSuffix(key, ".log")
}

func (s *memoryS3) remove(objects ...memoryObject) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range objects {
		delete(s.objects, o.Key)
	}
}

func (s *memoryS3) list(w http.ResponseWriter, r *http.Request) {
	var result struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []memoryObject
	}
	query := r.URL.Query()
	prefix, after := query.Get("prefix"), max(query.Get("start-after"), query.Get("continuation-token"))
	s.mu.Lock()
	for key, o := range s.objects {
		if strings.HasPrefix(key, prefix) && key > after {
			result.Contents = append(result.Contents, o)
		}
	}
	s.mu.Unlock()
	slices.SortFunc(result.Contents, func(a, b memoryObject) int { return strings.Compare(a.Key, b.Key) })
	if n, err := strconv.Atoi(query.Get("max-keys")); err == nil && n > 0 && n < len(result.Contents) {
		result.IsTruncated, result.NextContinuationToken = true, result.Contents[n-1].Key
		result.Contents = result.Contents[:n]
	}
	_ = xml.NewEncoder(w).Encode(result) // the client reports a failure
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "<Error><Code>"+code+"</Code></Error>") // the client reports a failure
}
