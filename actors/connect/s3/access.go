package s3

import (
	"errors"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/internal/s3client"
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

// roleSetting begins the names of the settings of Confluent's AwsAssumeRoleCredentialsProvider.
const roleSetting = "s3.credentials.provider.sts.role."

// credentialsOf has no setting for the STS endpoint: with it, a user of the REST API could have the worker's web
// identity token sent to any server.
func credentialsOf(config connect.Config) s3client.Credentials {
	return s3client.Credentials{
		AccessKeyID:     config.Text("aws.access.key.id"),
		SecretAccessKey: config.Text("aws.secret.access.key"),
		SessionToken:    config.Text("aws.session.token"),
		RoleARN:         config.Text(roleSetting + "arn"),
		ExternalID:      config.Text(roleSetting + "external.id"),
		RoleSessionName: config.Text(roleSetting + "session.name"),
		Anonymous:       config.Text("store.url") != "",
	}
}
