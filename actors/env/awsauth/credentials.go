package awsauth

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// Credentials selects the keys that sign requests. Without AccessKeyID they come from the first of: the environment,
// the profile, web identity, the container endpoint and instance metadata (IMDS).
type Credentials struct {
	AccessKeyID, SecretAccessKey, SessionToken string
	// Profile takes precedence over the environment. Default: $AWS_PROFILE, or "default".
	Profile string
	// RoleARN is a role to assume with those keys. RoleSessionName defaults to "troupe".
	RoleARN, ExternalID, RoleSessionName string
	// STSEndpoint defaults to $AWS_ENDPOINT_URL_STS, $AWS_ENDPOINT_URL or AWS.
	STSEndpoint string
	// Anonymous allows unsigned requests for as long as no source has ever had credentials.
	Anonymous bool
}

// credentialSource fetches credentials. Unlike minio-go's chain it reports why a source failed, and does not fall back
// from a source that the operator has selected. One goroutine uses it at a time.
type credentialSource struct {
	config Credentials
	region string
	pool   *cloudhttp.Pool
	found  bool // credentials were found before, so a failure to reach their source is an outage
}

// static reports whether fetch always returns the same.
func (s *credentialSource) static() bool { return s.config.AccessKeyID != "" && s.config.RoleARN == "" }

func (s *credentialSource) fetch(ctx context.Context) (credentials.Value, *cloudhttp.Error) {
	keys := credentials.Value{
		AccessKeyID: s.config.AccessKeyID, SecretAccessKey: s.config.SecretAccessKey,
		SessionToken: s.config.SessionToken, SignerType: credentials.SignatureV4,
	}
	var failure *cloudhttp.Error
	if keys.AccessKeyID == "" {
		keys, failure = s.chain(ctx)
	}
	if failure != nil || s.config.RoleARN == "" {
		return keys, failure
	}
	assumed, failure := s.retrieve(ctx, "sts:AssumeRole of "+s.config.RoleARN, &credentials.STSAssumeRole{
		STSEndpoint: cmp.Or(s.stsEndpoint(), "https://"+Host("sts", s.region)),
		Options: credentials.STSAssumeRoleOptions{
			AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
			RoleARN: s.config.RoleARN, ExternalID: s.config.ExternalID, Location: cmp.Or(s.region, DefaultRegion),
			RoleSessionName: cmp.Or(s.config.RoleSessionName, "troupe"),
		},
	})
	if failure != nil {
		failure.Text = cloudhttp.Redact(failure.Text, keys.SecretAccessKey, keys.SessionToken)
	}
	return assumed, failure
}

func (s *credentialSource) stsEndpoint() string {
	return cmp.Or(s.config.STSEndpoint, os.Getenv("AWS_ENDPOINT_URL_STS"), os.Getenv("AWS_ENDPOINT_URL"))
}

func (s *credentialSource) chain(ctx context.Context) (keys credentials.Value, failure *cloudhttp.Error) {
	defer func() { s.found = s.found || keys.AccessKeyID != "" }()
	if s.config.Profile == "" {
		if keys, failure = s.retrieve(ctx, "environment", &credentials.EnvAWS{}); failure == nil {
			return keys, nil
		}
	}
	keys, profile, final := s.fromProfile(ctx)
	switch {
	case profile == nil || final:
		return keys, profile
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return s.retrieve(ctx, "web identity", &credentials.IAM{Endpoint: s.stsEndpoint()})
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
		return s.retrieve(cloudhttp.Direct(ctx), "container endpoint", &credentials.IAM{})
	}
	metadata := &cloudhttp.Error{Text: "instance metadata is disabled by AWS_EC2_METADATA_DISABLED"}
	if !strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		endpoint := strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
		keys, metadata = s.retrieve(cloudhttp.Direct(ctx), "instance metadata", &credentials.IAM{Endpoint: endpoint})
		if metadata == nil {
			return keys, nil
		}
	}
	if s.config.Anonymous && !s.found && s.config.RoleARN == "" {
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	failure = cloudhttp.Permanent(fs.ErrPermission, "no AWS credentials in the settings or the environment; %v; %v",
		profile, metadata)
	// Outside EC2 the metadata service is unreachable for good.
	failure.BadCredentials, failure.Transient = true, s.found || cloudhttp.TransientStatus(metadata.Status)
	return credentials.Value{}, failure
}

// retrieve queries one provider.
func (s *credentialSource) retrieve(ctx context.Context, name string, p credentials.Provider) (
	credentials.Value, *cloudhttp.Error,
) {
	exchange := &cloudhttp.Exchange{Next: s.pool}
	keys, err := p.RetrieveWithCredContext(&credentials.CredContext{Client: exchange.Client(), Context: ctx})
	if err == nil && keys.AccessKeyID != "" && keys.SecretAccessKey != "" {
		return keys, nil
	}
	if err == nil {
		failure := cloudhttp.Permanent(fs.ErrPermission, "%s: no keys", name)
		failure.Code, failure.BadCredentials = noKeys, true
		return credentials.Value{}, failure
	}
	if response, ok := errors.AsType[credentials.ErrorResponse](err); ok {
		code := response.STSError.Code
		failure := exchange.Failure(name, code+": "+err.Error(), transientCode(code))
		failure.Code = code
		return credentials.Value{}, failure
	}
	return credentials.Value{}, exchange.Failure(name, err.Error(), false)
}

// noKeys is the code of a source that was read and is empty.
const noKeys = "NoKeys"

func transientCode(code string) bool { return code == "Throttling" || code == "IDPCommunicationError" }
