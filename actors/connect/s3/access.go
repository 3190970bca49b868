package s3

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/troupe-broker/troupe/actors/connect"
)

var accessSettings = connect.Settings{
	{Name: "s3.ssea.name", Type: connect.Text, Group: "S3", Valid: connect.OneOf("", "AES256", "aws:kms"),
		Doc: "The server-side encryption to request: AES256 or aws:kms."},
	{Name: "s3.sse.kms.key.id", Type: connect.Text, Group: "S3", Doc: "The KMS key to encrypt with."},
	{Name: "s3.acl.canned", Type: connect.Text, Group: "S3", Doc: "The canned ACL of new objects.",
		Valid: connect.OneOf("", "private", "public-read", "public-read-write", "authenticated-read", "aws-exec-read",
			"log-delivery-write", "bucket-owner-read", "bucket-owner-full-control")},
	{Name: "s3.proxy.url", Type: connect.Text, Group: "S3", Doc: "An HTTP proxy, in place of $HTTPS_PROXY."},
	{Name: "s3.proxy.user", Type: connect.Text, Group: "S3", Doc: "The user for that proxy."},
	{Name: "s3.proxy.password", Type: connect.Password, Group: "S3", Doc: "The password for that proxy."},
}

// proxyOf returns the value for http.Transport.Proxy.
func proxyOf(config connect.Config) (func(*http.Request) (*url.URL, error), error) {
	if config.Text("s3.proxy.url") == "" {
		return http.ProxyFromEnvironment, nil
	}
	u, err := url.Parse(config.Text("s3.proxy.url"))
	if err != nil || u.Host == "" {
		return nil, errors.New("s3.proxy.url must look like http://proxy:3128")
	}
	if user := config.Text("s3.proxy.user"); user != "" {
		u.User = url.UserPassword(user, config["s3.proxy.password"])
	}
	return http.ProxyURL(u), nil
}

// creationOptions returns the encryption and the ACL of new objects.
func creationOptions(config connect.Config) (o minio.PutObjectOptions, err error) {
	o.DisableContentSha256 = true
	if acl := config.Text("s3.acl.canned"); acl != "" {
		o.UserMetadata = map[string]string{"x-amz-acl": acl}
	}
	switch algorithm, key := config.Text("s3.ssea.name"), config.Text("s3.sse.kms.key.id"); {
	case algorithm == "aws:kms" || key != "":
		o.ServerSideEncryption, err = encrypt.NewSSEKMS(key, nil)
	case algorithm == "AES256":
		o.ServerSideEncryption = encrypt.NewSSE()
	}
	return o, err
}

// ambientCredentials tries the environment, the credentials file and the machine's role. Unlike the library's chain
// it reports why a provider failed, and does not fall back from a profile that was asked for.
type ambientCredentials struct {
	credentials.Provider                      // the one in use
	role                 credentials.Provider // of the machine or the pod
	anonymous            bool                 // is allowed if there never was a role
}

func newAmbientCredentials(role credentials.Provider, anonymous bool) *credentials.Credentials {
	return credentials.New(&ambientCredentials{&credentials.EnvAWS{}, role, anonymous})
}

// RetrieveWithCredContext implements credentials.Provider.
func (a *ambientCredentials) RetrieveWithCredContext(c *credentials.CredContext) (v credentials.Value, err error) {
	file := &credentials.FileAWSCredentials{}
	for _, a.Provider = range []credentials.Provider{&credentials.EnvAWS{}, file, a.role} {
		if v, err = a.Provider.RetrieveWithCredContext(c); err == nil && v.AccessKeyID != "" {
			a.anonymous = false
			return v, nil
		}
		if profile := os.Getenv("AWS_PROFILE"); a.Provider == file && profile != "" {
			return v, errors.Join(fmt.Errorf("the AWS profile %s has no usable credentials", profile), err)
		}
	}
	if a.anonymous {
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	return v, errors.Join(errors.New("no AWS credentials in the environment, the credentials file or a role"), err)
}
