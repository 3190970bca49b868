package s3client

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/troupe-broker/troupe/actors/env/awsauth"
)

// ParseEndpoint parses the URL of a server. Errors do not quote it, since it may contain a password.
func ParseEndpoint(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("expected https://host[:port] or http://host[:port]")
	case strings.Trim(u.Path, "/") != "":
		return nil, errors.New("an endpoint with a path is not supported")
	}
	return u, nil
}

// locate applies the defaults of Config.Endpoint and Config.Region.
func locate(endpoint, region, profileRegion string) (*url.URL, string, error) {
	if endpoint == "" {
		// The bucket may be in another region than the profile's. The global endpoint finds it, in its own partition.
		otherDomain := !strings.HasSuffix(awsauth.Host("s3", profileRegion), ".amazonaws.com")
		if otherDomain || strings.HasPrefix(profileRegion, "us-gov-") {
			region = cmp.Or(region, profileRegion)
		}
		u, err := ParseEndpoint("https://" + awsauth.Host("s3", region))
		return u, region, err
	}
	u, err := ParseEndpoint(endpoint)
	if err != nil {
		return nil, "", err
	}
	return u, cmp.Or(region, s3utils.GetRegionFromURL(*u), profileRegion, awsauth.DefaultRegion), nil
}

var (
	fallbackHost  = regexp.MustCompile(`^(.+\.)?(s3|s3\.dualstack)\.us-east-1\.amazonaws\.com$`)
	signingRegion = regexp.MustCompile(`/\d{8}/([a-z0-9-]+)/s3/aws4_request`)
)

// regionRouter corrects the host for AWS regions that minio-go does not know: it signs such requests for the right
// region but sends them to us-east-1. Its only override, the accelerate endpoint, refuses bucket names with dots.
type regionRouter struct {
	next   http.RoundTripper
	region string // for unsigned requests
	keys   func() credentials.Value
}

// RoundTrip implements http.RoundTripper.
func (t regionRouter) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.next.RoundTrip(t.route(r))
}

func (t regionRouter) route(r *http.Request) *http.Request {
	host := fallbackHost.FindStringSubmatch(r.URL.Host)
	if host == nil {
		return r
	}
	region := t.region
	if scope := signingRegion.FindStringSubmatch(r.Header.Get("Authorization")); scope != nil {
		region = scope[1]
	}
	if region == "" || region == awsauth.DefaultRegion {
		return r
	}
	r = r.Clone(r.Context())
	r.Host = host[1] + awsauth.Host(host[2], region)
	r.URL.Host = r.Host
	r.Header.Del("Authorization")
	r.Header.Del("X-Amz-Security-Token")
	keys := t.keys()
	return signer.SignV4(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, region)
}
