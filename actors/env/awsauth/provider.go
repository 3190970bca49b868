// Package awsauth finds and refreshes AWS credentials, for every part of troupe that signs requests to AWS.
package awsauth

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/internal/cloudhttp"
)

// DefaultRegion is that of AWS's global endpoints.
const DefaultRegion = "us-east-1"

// Provider keeps credentials current. It is safe for concurrent use, and has a goroutine only during a refresh.
type Provider struct {
	*cloudhttp.Cache[credentials.Value]
}

// New touches neither the network nor files. region selects the STS endpoint, and may be empty. transport may be nil.
func New(c Credentials, region string, transport http.RoundTripper) *Provider {
	source := &credentialSource{config: c, region: region, pool: cloudhttp.NewPool(nil, nil, transport)}
	fetch := func(ctx context.Context) (credentials.Value, time.Time, *cloudhttp.Error) {
		keys, failure := source.fetch(ctx)
		return keys, keys.Expiration, failure
	}
	return &Provider{cloudhttp.NewCache(fetch, source.static())}
}

// Keys returns valid keys. The error has no secrets, and wraps fs.ErrPermission if the keys are missing or refused.
func (p *Provider) Keys(ctx context.Context) (credentials.Value, error) {
	if err := p.Ensure(ctx); err != nil {
		return credentials.Value{}, err
	}
	return p.Value(), nil
}

// Host returns the host of a service in a region, or its global host. Source: partitions.json of the AWS SDKs.
func Host(service, region string) string {
	if region == "" {
		return service + ".amazonaws.com"
	}
	for prefix, domain := range map[string]string{
		"cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu", "us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov",
		"eu-isoe-": "cloud.adc-e.uk", "us-isof-": "csp.hci.ic.gov",
	} {
		if strings.HasPrefix(region, prefix) {
			return service + "." + region + "." + domain
		}
	}
	return service + "." + region + ".amazonaws.com"
}
