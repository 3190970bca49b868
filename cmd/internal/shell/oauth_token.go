package shell

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cmd/internal/service/mskiam"
)

const (
	tokenFileMax  = 1 << 20 // bytes
	tokenTimeout  = 10 * time.Second
	tokenAttempts = 4
	tokenBackoff  = 100 * time.Millisecond
)

var (
	compactJWT     = regexp.MustCompile(`^ey[\w-]+\.([\w-]+)\.[\w-]*$`)
	oauthErrorCode = regexp.MustCompile(`^(invalid|unauthorized|unsupported|access)_[a-z_]{1,24}$`)
)

// readToken reads a file that holds one JWT or MSK token. Other content is neither sent nor shown (CVE-2025-27817).
func readToken(path string) (string, error) {
	content, err := bounded.ReadFile(path, tokenFileMax)
	if err != nil {
		return "", err
	}
	token, err := textfile.Decode(path, content)
	if err != nil {
		return "", err
	}
	if token = textfile.Trim(token); !compactJWT.MatchString(token) && !mskiam.IsToken(token) {
		return "", fmt.Errorf("%s does not contain exactly one JSON Web Token or Amazon MSK token", path)
	}
	return token, nil
}

// tokenCache shares one access token among a client's connections. Unlike oauth2.ReuseTokenSource it follows each
// caller's context, and keeps using a valid token while the provider is down.
type tokenCache struct {
	config *clientcredentials.Config
	client *http.Client

	lock             chan struct{} // guards the fields below
	token            string
	refresh, expires time.Time
}

func newTokenCache(config *clientcredentials.Config, transport http.RoundTripper) *tokenCache {
	client := httpclient.New(httpclient.Options{Transport: transport, Timeout: tokenTimeout})
	return &tokenCache{config: config, lock: make(chan struct{}, 1), client: client}
}

// get returns the token, and replaces it after 80% of its lifetime, as Kafka's clients do.
func (c *tokenCache) get(ctx context.Context) (string, error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if time.Now().Before(c.refresh) {
		return c.token, nil
	}
	if token, err := c.request(ctx); err == nil {
		c.token, c.expires = token.AccessToken, expiryOf(token)
	} else if !time.Now().Before(c.expires) {
		return "", err
	}
	c.refresh = c.expires.Add(-time.Until(c.expires) / 5)
	return c.token, nil
}

// request retries transient failures. Its error omits the response body, which may echo the secret.
func (c *tokenCache) request(ctx context.Context) (*oauth2.Token, error) {
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, oauth2.HTTPClient, c.client), tokenTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		token, err := c.config.Token(ctx)
		if redirect, ok := errors.AsType[*httpclient.RedirectError](err); ok {
			return nil, fmt.Errorf("the token endpoint: %w", redirect)
		}
		_, transient := errors.AsType[net.Error](err)
		if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
			status := rejected.Response.StatusCode
			transient = status >= 500 || status == http.StatusTooManyRequests
			err = fmt.Errorf("the token endpoint responded with %d %s", status,
				cmp.Or(oauthErrorCode.FindString(rejected.ErrorCode), http.StatusText(status)))
		}
		if !transient || attempt == tokenAttempts {
			return token, err
		}
		if !sleep.For(ctx, tokenBackoff<<(attempt-1)) {
			return nil, err
		}
	}
}

// expiryOf uses the response's expires_in, which is optional, then the token's exp claim, and then one minute.
func expiryOf(token *oauth2.Token) time.Time {
	if !token.Expiry.IsZero() {
		return token.Expiry
	}
	if parts := compactJWT.FindStringSubmatch(token.AccessToken); parts != nil {
		var claims struct{ Exp float64 }
		payload, err := base64.RawURLEncoding.DecodeString(parts[1])
		if err == nil && json.Unmarshal(payload, &claims) == nil && claims.Exp > 0 {
			return time.Unix(int64(claims.Exp), 0)
		}
	}
	return time.Now().Add(time.Minute)
}
