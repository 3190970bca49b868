package blobclient

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// gcs is the service for Google Cloud Storage, with its JSON API.
type gcs struct {
	Config
	endpoint string
	objects  string // the path of the bucket's objects
}

// NewGoogle returns the client of a bucket. It touches neither the network nor files.
func NewGoogle(config Config) *Client {
	endpoint := cmp.Or(config.get(connection.Endpoint), "https://storage.googleapis.com")
	g := &gcs{config, strings.TrimSuffix(endpoint, "/"), "/storage/v1/b/" + config.Bucket + "/o"}
	return newClient(config, connection.Google, g, config.get(connection.GoogleToken) != "")
}

type gcsObject struct {
	Name         string    `json:"name"`
	CRC32C       string    `json:"crc32c"`
	StorageClass string    `json:"storageClass,omitempty"`
	Size         int64     `json:"size,string,omitempty"`
	Created      time.Time `json:"timeCreated,omitzero"`
}

func (g *gcs) object(key string) string {
	return g.endpoint + g.objects + "/" + strings.ReplaceAll(s3utils.EncodePath(key), "/", "%2F")
}

// write is a multipart upload: one request with the object's metadata and then its data.
func (g *gcs) write(key string, data []byte, replace bool) request {
	sum := cloudhttp.CRC32C(data)
	metadata, _ := json.Marshal(gcsObject{Name: key, CRC32C: sum, StorageClass: g.get(connection.StorageClass)})
	parameters := map[string]string{"uploadType": "multipart", "kmsKeyName": g.get(connection.KMSKey)}
	if !replace {
		parameters["ifGenerationMatch"] = "0"
	}
	boundary := rand.Text()
	return request{
		method: http.MethodPost, url: g.endpoint + "/upload" + g.objects + query(parameters),
		header: http.Header{"Content-Type": {"multipart/related; boundary=" + boundary}},
		body: [][]byte{
			[]byte("--" + boundary + "\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n"), metadata,
			[]byte("\r\n--" + boundary + "\r\nContent-Type: application/octet-stream\r\n\r\n"), data,
			[]byte("\r\n--" + boundary + "--\r\n"),
		},
		receive: func(response *http.Response) error {
			var stored gcsObject
			err := decode(response, json.Unmarshal, &stored)
			if err == nil && stored.CRC32C != sum {
				return wrongService()
			}
			return err
		},
	}
}

func (g *gcs) read(key string) request {
	return request{method: http.MethodGet, url: g.object(key) + "?alt=media"}
}

func (g *gcs) delete(key string) request {
	return request{method: http.MethodDelete, url: g.object(key)}
}

// list marks no object as archived: all storage classes are online, also ARCHIVE.
func (g *gcs) list(prefix, after, next string, size int, into *page) request {
	address := g.endpoint + g.objects + query(map[string]string{
		"prefix": prefix, "startOffset": after, "pageToken": next, "maxResults": strconv.Itoa(size),
		"fields": "kind,nextPageToken,items(name,size,timeCreated)",
	})
	return request{method: http.MethodGet, url: address, receive: func(response *http.Response) error {
		var listing struct {
			Kind, NextPageToken string
			Items               []gcsObject
		}
		if err := decode(response, json.Unmarshal, &listing); err != nil {
			return err
		}
		if listing.Kind != "storage#objects" {
			return wrongService()
		}
		*into = page{next: listing.NextPageToken}
		for _, o := range listing.Items {
			into.objects = append(into.objects, env.Object{Key: o.Name, Size: o.Size, Modified: o.Created})
		}
		return nil
	}}
}

var gcsPermissions = map[operation]string{opWrite: "create", opRead: "get", opList: "list", opDelete: "delete"}

func (g *gcs) explain(e *cloudhttp.Error, op operation, body []byte) (hint string) {
	var failure struct{ Error struct{ Message string } }
	_ = json.Unmarshal(body, &failure) // the errors of downloads are plain text
	e.Code = http.StatusText(e.Status)
	e.Text = cmp.Or(failure.Error.Message, string(body))
	switch {
	case e.Transient, e.Status == http.StatusBadRequest && strings.Contains(e.Text, "CRC32C"):
		e.Transient = true
	case e.Status == http.StatusNotFound && (op == opRead || op == opDelete):
		e.Kind = fs.ErrNotExist
		if !strings.HasPrefix(e.Text, "No such object") {
			e.Code = unconfirmed
		}
	case strings.Contains(e.Text, "KMS "):
		e.Kind, e.Check = fs.ErrPermission, []string{connection.KMSKey}
		return "the project's Cloud Storage service agent needs roles/cloudkms.cryptoKeyEncrypterDecrypter on the key"
	case e.Status == http.StatusNotFound:
		e.Check = []string{connection.URL, connection.Endpoint}
		return fmt.Sprintf("bucket %q does not exist", g.Bucket)
	case e.Status == http.StatusPreconditionFailed && keyTaken.MatchString(e.Text):
		e.Kind = fs.ErrExist
	case e.Status == http.StatusPreconditionFailed:
		e.Kind, e.Check = fs.ErrPermission, []string{connection.KMSKey}
		return "a policy of the organization or the bucket forbids the request"
	case e.Status == http.StatusUnauthorized:
		e.Kind, e.BadCredentials = fs.ErrPermission, true
		return "bad or expired credentials"
	case e.Status == http.StatusForbidden:
		e.Kind = fs.ErrPermission
		return "the request needs storage.objects." + gcsPermissions[op] + ": grant roles/storage.objectUser"
	default:
		e.Check = []string{connection.Endpoint}
	}
	return ""
}

// keyTaken matches the message for a failed ifGenerationMatch. A violated policy has the same status, and must not be
// mistaken for an upload whose first attempt succeeded.
var keyTaken = regexp.MustCompile(`(?i)pre-?condition`)
