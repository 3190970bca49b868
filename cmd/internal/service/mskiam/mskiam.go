// Package mskiam authenticates Kafka clients to Amazon MSK with IAM. Both mechanisms send a presigned request for
// kafka-cluster:Connect. AWS_MSK_IAM signs the broker's host name. The OAUTHBEARER token signs only the region, so its
// receiver can use it with every cluster there. franz-go's pkg/sasl/aws has neither the token nor a profile's region.
//
// Source: aws/aws-msk-iam-auth, AWS4SignedPayloadGenerator and IAMOAuthBearerLoginCallbackHandler.
package mskiam

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/troupe-broker/troupe/actors/env/awsauth"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Mechanism is the name of MSK's own SASL mechanism.
const Mechanism = "AWS_MSK_IAM"

const (
	service   = "kafka-cluster"
	action    = service + ":Connect"
	userAgent = "troupe"
)

// mskHost matches only names that AWS controls, unlike those of EC2 instances, load balancers and buckets.
var mskHost = regexp.MustCompile(
	`(?:^|\.)kafka(?:-serverless)?\.(` + regionPattern + `)\.(?:amazonaws\.(?:com|com\.cn|eu)|api\.aws)\.?$`)

func hostOf(address string) string { return (&url.URL{Host: address}).Hostname() }

// regionOf returns "" unless the address is one of MSK.
func regionOf(address string) string {
	if found := mskHost.FindStringSubmatch(strings.ToLower(hostOf(address))); found != nil {
		return found[1]
	}
	return ""
}

type client struct {
	name   string
	keys   *awsauth.Provider
	region string // for hosts whose name has none
}

// New returns the mechanism with this name: Mechanism or OAUTHBEARER. It needs no closing, because a refresh of its
// credentials ends by itself.
func New(name string, o Options) sasl.Mechanism {
	region := o.credentials.Region()
	return client{name, awsauth.New(o.credentials, cmp.Or(o.stsRegion, region), nil), region}
}

func (c client) Name() string { return c.name }

func (c client) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, region := hostOf(address), cmp.Or(regionOf(address), c.region)
	if region == "" {
		return nil, nil, &problem.Error{What: "the AWS region of " + host + " is unknown", Kind: problem.Auth,
			Next: "set AWS_REGION, or use the broker names that MSK lists"}
	}
	if c.name != Mechanism {
		host = "kafka." + region + ".amazonaws.com"
	}
	signed, err := c.presign(ctx, host, region)
	if err != nil {
		return nil, nil, &problem.Error{What: "cannot get AWS credentials", Why: err.Error(), Kind: problem.Auth,
			Next: "check AWS_PROFILE or AWS_ACCESS_KEY_ID, and awsProfileName and awsRoleArn in sasl.jaas.config"}
	}
	if c.name != Mechanism {
		token := base64.RawURLEncoding.EncodeToString([]byte(signed + "&User-Agent=" + userAgent))
		return oauth.Auth{Token: token}.AsMechanism().Authenticate(ctx, address)
	}
	fields := map[string]string{"version": "2020_10_22", "host": host, "user-agent": userAgent}
	for key, values := range queryOf(signed) {
		fields[strings.ToLower(key)] = values[0]
	}
	message, err := json.Marshal(fields)
	return session{}, message, err
}

// presign returns a URL that is valid for 15 minutes.
func (c client) presign(ctx context.Context, host, region string) (string, error) {
	keys, err := c.keys.Keys(ctx)
	if err != nil {
		return "", err
	}
	query := url.Values{"Action": {action}, "X-Amz-Expires": {"900"}}
	request := &http.Request{Method: http.MethodGet, Header: http.Header{},
		URL: &url.URL{Scheme: "https", Host: host, Path: "/", RawQuery: query.Encode()}}
	credentials := aws.Credentials{
		AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
	}
	noBody := fmt.Sprintf("%x", sha256.Sum256(nil))
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, credentials, request, noBody, service, region, time.Now())
	return signed, err
}

func queryOf(signed string) url.Values {
	_, text, _ := strings.Cut(signed, "?")
	query, _ := url.ParseQuery(text)
	return query
}

type session struct{}

func (session) Challenge(response []byte) (bool, []byte, error) {
	if len(response) == 0 {
		return false, nil, errors.New("the broker's response to " + Mechanism + " is empty")
	}
	return true, nil, nil
}
