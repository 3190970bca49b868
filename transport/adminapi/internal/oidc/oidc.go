// Package oidc gets a user's token from an OpenID Connect provider, by the authorization code flow with PKCE
// (RFC 7636), and refreshes it. It does not validate tokens: the broker does, at every connection.
package oidc

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
)

const (
	discoveryLifetime = 10 * time.Minute
	requestTimeout    = 10 * time.Second
	documentSizeMax   = 1 << 20
	refreshMarginMax  = 30 * time.Second
)

// ErrRefused marks a response that only a new sign-in can change, as opposed to a provider that is unavailable.
var ErrRefused = errors.New("the identity provider refused")

// Config describes the provider and the console's registration with it.
type Config struct {
	Issuer, ClientID string
	ClientSecret     string // empty for a public client
	Scopes           []string
	Parameters       url.Values // added to the authorization request, such as audience
	UseIDToken       bool       // instead of the access token
	Transport        http.RoundTripper
	Now              func() time.Time
}

// Provider is safe for concurrent use. It reads the provider's metadata at the first sign-in.
type Provider struct {
	Config

	mu         sync.Mutex
	endpoint   oauth2.Endpoint
	discovered time.Time
}

// Attempt is a sign-in that has begun. The browser keeps it in a cookie, so unauthenticated clients take no memory.
type Attempt struct{ State, Verifier, RedirectURL string }

// Encode returns the value of the cookie.
func (a Attempt) Encode() string {
	return a.State + "." + a.Verifier + "." + base64.RawURLEncoding.EncodeToString([]byte(a.RedirectURL))
}

// ParseAttempt reverses Encode.
func ParseAttempt(text string) (Attempt, bool) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 || parts[0] == "" {
		return Attempt{}, false
	}
	address, err := base64.RawURLEncoding.DecodeString(parts[2])
	return Attempt{parts[0], parts[1], string(address)}, err == nil
}

func (p *Provider) client() *http.Client {
	return httpclient.New(httpclient.Options{
		Transport: p.Transport, Timeout: requestTimeout, ResponseMax: documentSizeMax,
	})
}

func (p *Provider) oauth(ctx context.Context, redirectURL string) (*oauth2.Config, error) {
	p.mu.Lock()
	endpoint, current := p.endpoint, p.Now().Sub(p.discovered) < discoveryLifetime
	p.mu.Unlock()
	if !current {
		var err error
		if endpoint, err = p.discover(ctx); err != nil {
			return nil, err
		}
		p.mu.Lock()
		p.endpoint, p.discovered = endpoint, p.Now()
		p.mu.Unlock()
	}
	return &oauth2.Config{
		ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: endpoint,
		RedirectURL: redirectURL, Scopes: p.Scopes,
	}, nil
}

func (p *Provider) discover(ctx context.Context) (none oauth2.Endpoint, _ error) {
	address := strings.TrimSuffix(p.Issuer, "/") + "/.well-known/openid-configuration"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return none, err
	}
	response, err := p.client().Do(request)
	if err != nil {
		return none, err
	}
	defer func() { _ = response.Body.Close() }()
	var metadata struct {
		Issuer        string `json:"issuer"`
		Authorization string `json:"authorization_endpoint"`
		Token         string `json:"token_endpoint"`
	}
	switch err := json.NewDecoder(response.Body).Decode(&metadata); {
	case response.StatusCode != http.StatusOK || err != nil:
		return none, fmt.Errorf("%s responded %s without provider metadata", address, response.Status)
	case !p.IsIssuer(metadata.Issuer):
		return none, fmt.Errorf("%s names another issuer, %.200q", address, metadata.Issuer)
	case !isPrivate(metadata.Authorization) || !isPrivate(metadata.Token):
		return none, fmt.Errorf("%s lacks an authorization endpoint and a token endpoint with https", address)
	}
	endpoint := oauth2.Endpoint{AuthURL: metadata.Authorization, TokenURL: metadata.Token}
	if p.ClientSecret == "" { // with a secret, the library tries the header and then the body
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return endpoint, nil
}

// IsIssuer ignores a final slash.
func (p *Provider) IsIssuer(issuer string) bool {
	return strings.TrimSuffix(issuer, "/") == strings.TrimSuffix(p.Issuer, "/")
}

func isPrivate(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || ip.IsLoopback())
}

// Begin returns the address to which the browser goes. The provider sends it back to redirectURL with a code.
func (p *Provider) Begin(ctx context.Context, redirectURL string) (string, Attempt, error) {
	config, err := p.oauth(ctx, redirectURL)
	if err != nil {
		return "", Attempt{}, err
	}
	a := Attempt{rand.Text(), oauth2.GenerateVerifier(), redirectURL}
	var options []oauth2.AuthCodeOption
	for name := range p.Parameters {
		options = append(options, oauth2.SetAuthURLParam(name, p.Parameters.Get(name)))
	}
	return config.AuthCodeURL(a.State, append(options, oauth2.S256ChallengeOption(a.Verifier))...), a, nil
}

// Finish exchanges the code for tokens.
func (p *Provider) Finish(ctx context.Context, a Attempt, code string) (*Grant, error) {
	config, err := p.oauth(ctx, a.RedirectURL)
	if err != nil {
		return nil, err
	}
	g := &Grant{provider: p, config: config}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, p.client())
	return g, g.accept(config.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier)))
}

// Grant is the tokens of one session.
type Grant struct {
	provider *Provider
	config   *oauth2.Config

	mu                sync.Mutex // held during a refresh, because a refresh token may work only once
	token, refresh    string
	renewAt, expireAt time.Time // zero if unknown
}

func (g *Grant) accept(t *oauth2.Token, err error) error {
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		if status := refusal.Response.StatusCode; status >= 500 || status == http.StatusTooManyRequests ||
			refusal.ErrorCode == "" {
			return fmt.Errorf("the token endpoint responded %s", refusal.Response.Status)
		}
		return fmt.Errorf("%w: %.100s %.300s", ErrRefused, refusal.ErrorCode, refusal.ErrorDescription)
	} else if err != nil {
		return err
	}
	token := t.AccessToken
	if g.provider.UseIDToken {
		if token, _ = t.Extra("id_token").(string); token == "" {
			return fmt.Errorf("%w: the response has no ID token; request the scope openid", ErrRefused)
		}
	}
	g.token, g.refresh, g.expireAt, g.renewAt = token, t.RefreshToken, t.Expiry, time.Time{}
	if seconds, ok := Claims(token)["exp"].(float64); ok {
		g.expireAt = time.Unix(int64(seconds), 0)
	}
	if !g.expireAt.IsZero() {
		g.renewAt = g.expireAt.Add(-max(0, min(refreshMarginMax, g.expireAt.Sub(g.provider.Now())/2)))
	}
	return nil
}

// Token returns the current token, after a refresh if that is due and possible.
func (g *Grant) Token(ctx context.Context) (string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.provider.Now()
	if g.refresh == "" || g.renewAt.IsZero() || now.Before(g.renewAt) {
		return g.token, nil
	}
	// The response must not be lost because the browser hung up.
	ctx = context.WithValue(context.WithoutCancel(ctx), oauth2.HTTPClient, g.provider.client())
	err := g.accept(g.config.TokenSource(ctx, &oauth2.Token{RefreshToken: g.refresh}).Token())
	if err != nil && !errors.Is(err, ErrRefused) && now.Before(g.expireAt) {
		g.renewAt, err = g.provider.Now().Add(refreshMarginMax/6), nil
	}
	return g.token, err
}

// Claims returns the unverified claims of a JSON Web Token, or nil.
func Claims(token string) (claims map[string]any) {
	if parts := strings.Split(token, "."); len(parts) == 3 {
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(payload, &claims)
	}
	return claims
}
