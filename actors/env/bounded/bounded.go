// Package bounded reads untrusted input, such as a file or a server that a connector's configuration names, so that
// reading always ends and stays within a memory limit.
//
// A file is a regular one, and has what its size says. To open a pipe waits for a writer, a device need not end, and neither do some files of /proc, which all say that they
// are empty. No error has anything of what was read.
package bounded

import (
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"

	"github.com/troupe-broker/troupe/actors/textfile"
)

// FileMax is enough for what settings name, in bytes: the certificates of all public authorities are a quarter of a megabyte.
const FileMax = 16 << 20

// Stat fails for what is no regular file.
func Stat(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return info, err
}

// Open opens a regular file of any size, for who reads it piece by piece.
func Open(path string) (*os.File, error) {
	if _, err := Stat(path); err != nil {
		return nil, err
	}
	return os.Open(path)
}

// ReadFile has a regular file of at most so many bytes.
func ReadFile(path string, most int64) ([]byte, error) {
	size, err := sizeOf(path, most)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, size))
}

func sizeOf(path string, most int64) (int64, error) {
	info, err := Stat(path)
	if err != nil {
		return 0, err
	}
	if info.Size() > most {
		return 0, fmt.Errorf("%s has more than %d bytes", path, most)
	}
	return info.Size(), nil
}

// Check is for files that a library is going to read to their ends: each is regular, and has between one and FileMax bytes. "" names none.
func Check(paths ...string) error {
	for _, path := range paths {
		if path == "" {
			continue
		}
		if data, err := ReadFile(path, FileMax); err != nil {
			return err
		} else if len(data) == 0 {
			return fmt.Errorf("%s is empty", path)
		} else if !hasPEM(data) && hasPEM(textfile.PEM(data)) {
			return fmt.Errorf("%s: save this PEM file as UTF-8 without a byte order mark or indentation", path)
		}
	}
	return nil
}

func hasPEM(data []byte) bool {
	block, _ := pem.Decode(data)
	return block != nil
}

// Answers is next, but that reading an answer fails behind so many bytes, unpacked.
func Answers(next http.RoundTripper, most int64) http.RoundTripper { return answers{next, most} }

type answers struct {
	next http.RoundTripper
	most int64
}

func (a answers) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := a.next.RoundTrip(r)
	if err == nil {
		response.Body = Body(response.Body, a.most)
	}
	return response, err
}

// Body is one answer, reading which fails behind so many bytes.
func Body(r io.ReadCloser, most int64) io.ReadCloser { return &body{ReadCloser: r, most: most} }

type body struct {
	io.ReadCloser
	read, most int64
}

func (b *body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.read += int64(n); b.read > b.most {
		return 0, fmt.Errorf("the response exceeds %d bytes", b.most)
	}
	return n, err
}
