package blobclient

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// azureVersion is the first version of the Blob service's REST API whose specification has startFrom.
const azureVersion = "2026-02-06"

// azure is the service for Azure Blob Storage.
type azure struct {
	Config
	container string // its URL
	key       []byte
	sas       url.Values
}

// NewAzure returns the client of a container. It touches neither the network nor files.
func NewAzure(config Config) (*Client, error) {
	public := "https://" + config.get(connection.AzureAccount) + ".blob.core.windows.net"
	endpoint := strings.TrimSuffix(cmp.Or(config.get(connection.Endpoint), public), "/")
	a := &azure{Config: config, container: endpoint + "/" + config.Bucket}
	key, sas := config.Settings[connection.AzureKey], config.Settings[connection.AzureSAS]
	var err error
	a.key, err = base64.StdEncoding.DecodeString(key.Text)
	if err != nil {
		return nil, fmt.Errorf("%s: expected the account's access key in Base64, not a connection string", key.Key)
	}
	a.sas, err = url.ParseQuery(strings.TrimPrefix(sas.Text, "?"))
	if err != nil || sas.Text != "" && (!a.sas.Has("sig") || strings.Contains(sas.Text, "://")) {
		return nil, fmt.Errorf("%s: expected only the query of a shared access signature, as sv=...&sig=VALUE", sas.Key)
	}
	c := newClient(config, connection.Azure, a, a.static())
	c.secrets = append(c.secrets, a.sas.Get("sig"), url.QueryEscape(a.sas.Get("sig")))
	return c, nil
}

func (a *azure) blob(key string) string { return a.container + "/" + s3utils.EncodePath(key) }

func (a *azure) write(key string, data []byte, replace bool) request {
	sum := md5.Sum(data)
	header := http.Header{}
	header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	header.Set("x-ms-blob-type", "BlockBlob")
	if !replace {
		header.Set("If-None-Match", "*")
	}
	if tier := a.get(connection.StorageClass); tier != "" {
		header.Set("x-ms-access-tier", tier)
	}
	if scope := a.get(connection.KMSKey); scope != "" {
		header.Set("x-ms-encryption-scope", scope)
	}
	return request{http.MethodPut, a.blob(key), header, [][]byte{data}, func(response *http.Response) error {
		if response.StatusCode != http.StatusCreated {
			return wrongService()
		}
		return nil
	}}
}

func (a *azure) read(key string) request { return request{method: http.MethodGet, url: a.blob(key)} }

func (a *azure) delete(key string) request {
	return request{method: http.MethodDelete, url: a.blob(key)}
}

type azureListing struct {
	XMLName    xml.Name `xml:"EnumerationResults"`
	NextMarker string
	Blobs      []struct {
		Name     string
		Modified string `xml:"Properties>Last-Modified"`
		Size     int64  `xml:"Properties>Content-Length"`
		Tier     string `xml:"Properties>AccessTier"`
		Type     string `xml:"Properties>ResourceType"`
	} `xml:"Blobs>Blob"`
}

func (a *azure) list(prefix, after, next string, size int, into *page) request {
	if next != "" {
		after = ""
	}
	address := a.container + query(map[string]string{
		"restype": "container", "comp": "list", "prefix": prefix, "startFrom": after, "marker": next,
		"maxresults": strconv.Itoa(size),
	})
	return request{method: http.MethodGet, url: address, receive: func(response *http.Response) error {
		var listing azureListing
		if err := decode(response, xml.Unmarshal, &listing); err != nil {
			return err
		}
		*into = page{next: listing.NextMarker}
		for _, b := range listing.Blobs {
			if b.Type == "directory" { // of a hierarchical namespace
				continue
			}
			modified, err := http.ParseTime(b.Modified)
			if err != nil {
				return wrongService()
			}
			object := env.Object{Key: b.Name, Size: b.Size, Modified: modified, Archived: b.Tier == "Archive"}
			into.objects = append(into.objects, object)
		}
		return nil
	}}
}

func (a *azure) explain(e *cloudhttp.Error, op operation, body []byte) (hint string) {
	var failure struct{ Code, Message, HeaderName string }
	_ = xml.Unmarshal(body, &failure) // the code stays empty
	e.Code = failure.Code
	e.Text, _, _ = strings.Cut(failure.Message, "\n") // a request ID and the time follow
	e.Text += " " + failure.HeaderName
	switch code := e.Code; {
	case code == "BlobNotFound" && (op == opRead || op == opDelete):
		e.Kind = fs.ErrNotExist
	case code == "BlobAlreadyExists", code == "ConditionNotMet":
		e.Kind = fs.ErrExist
	case code == "BlobArchived", code == "BlobBeingRehydrated":
		e.Kind = env.ErrArchived
		return "the blob is archived: rehydrate it to an online tier, and exclude the prefix from archiving rules"
	case code == "Md5Mismatch", e.Transient:
		e.Transient = true
	case code == "ContainerNotFound":
		e.Check = []string{connection.URL, connection.AzureAccount}
		return fmt.Sprintf("create the container %q in the account %s", a.Bucket, a.get(connection.AzureAccount))
	case strings.Contains(code, "Encryption"), strings.HasPrefix(code, "KeyVault"):
		e.Kind, e.Check = fs.ErrPermission, []string{connection.KMSKey}
		return "the container must allow the encryption scope, and the account must have access to its key"
	case strings.HasPrefix(code, "BlobImmutable"):
		e.Kind = fs.ErrPermission
		return "an immutability policy or a legal hold protects the blob"
	case code == "AuthenticationFailed", code == "AuthorizationFailure", code == "KeyBasedAuthenticationNotPermitted",
		e.Status == http.StatusUnauthorized:
		e.Kind, e.BadCredentials, e.Check = fs.ErrPermission, true, []string{connection.AzureAccount}
		return "bad or expired credentials, a wrong clock, or the account's network rules"
	case e.Status == http.StatusForbidden:
		e.Kind = fs.ErrPermission
		if len(a.sas) > 0 {
			e.Check = []string{connection.AzureSAS}
			return fmt.Sprintf("the shared access signature needs the %s permission", op)
		}
		return "the identity needs the role Storage Blob Data Contributor on the container"
	case strings.Contains(code, "Tier"), failure.HeaderName == "x-ms-access-tier":
		e.Check = []string{connection.StorageClass}
	default:
		e.Check = []string{connection.Endpoint}
	}
	return ""
}
