package adminapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/transport/adminapi/internal/oidc"
)

const (
	attemptCookie   = "troupe_sign_in"
	attemptLifetime = 30 * time.Minute
	redirectPage    = "/sign-in"
)

// OIDC describes the OpenID Connect provider with which users can sign in. The broker must accept its tokens.
type OIDC struct {
	Issuer, ClientID string
	ClientSecret     string // empty for a public client
	Scopes           []string
	Parameters       url.Values        // added to the authorization request, such as audience
	UseIDToken       bool              // authenticate with the ID token instead of the access token
	Transport        http.RoundTripper // default http.DefaultTransport
}

func (o *OIDC) provider(now func() time.Time) *oidc.Provider {
	if o == nil {
		return nil
	}
	return &oidc.Provider{Config: oidc.Config{
		Issuer: o.Issuer, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scopes: o.Scopes,
		Parameters: o.Parameters, UseIDToken: o.UseIDToken, Transport: o.Transport, Now: now,
	}}
}

type signInPage struct {
	RedirectURL string `json:"redirect_url" maxLength:"1000" doc:"The page /sign-in, as the browser reaches it."`
}

type providerPage struct {
	URL string `json:"url"`
}

type providerResponse struct {
	Code   string `json:"code"`
	State  string `json:"state"`
	Issuer string `json:"iss,omitempty"`
}

var errNoProvider = refuse(http.StatusNotFound, "this console has no identity provider", "set console.oidc.issuer.url")

// beginSignIn takes the redirect URL from the page, because a proxy hides the scheme, host and prefix. The provider
// accepts only registered ones.
func beginSignIn(ctx context.Context, c *caller, in *struct{ Body signInPage }) (providerPage, error) {
	redirect, origin := in.Body.RedirectURL, c.request.Header.Get("Origin")
	if c.server.provider == nil {
		return providerPage{}, errNoProvider
	} else if origin == "" || !strings.HasPrefix(redirect, origin+"/") || !strings.HasSuffix(redirect, redirectPage) {
		return providerPage{}, refuse(http.StatusBadRequest, "redirect_url is not this console's sign-in page", "")
	}
	address, attempt, err := c.server.provider.Begin(ctx, redirect)
	if err != nil {
		return providerPage{}, explainProvider(err)
	}
	c.setCookie(attemptCookie+attempt.State[:8]+"_", attempt.Encode(), attemptLifetime) // one for each tab
	return providerPage{address}, nil
}

func finishSignIn(ctx context.Context, c *caller, in *struct{ Body providerResponse }) (session, error) {
	provider, cookie := c.server.provider, attemptCookie+in.Body.State[:min(8, len(in.Body.State))]+"_"
	if provider == nil {
		return session{}, errNoProvider
	}
	attempt, begun := oidc.ParseAttempt(c.cookie(cookie))
	if !begun || attempt.State != in.Body.State || in.Body.Issuer != "" && !provider.IsIssuer(in.Body.Issuer) {
		return session{}, refuse(http.StatusBadRequest,
			"this sign-in did not begin in this browser, or took more than 30 minutes", "sign in again")
	}
	c.setCookie(cookie, "", -time.Second)
	grant, err := provider.Finish(ctx, attempt, in.Body.Code)
	if err != nil {
		return session{}, explainProvider(err)
	}
	token, err := grant.Token(ctx)
	if err != nil {
		return session{}, explainProvider(err)
	}
	if err = c.actAs(ctx, credentials{Token: token}); unauthenticated(err) {
		return session{}, rejectedToken(token)
	} else if err != nil {
		return session{}, err
	}
	return c.beginSession(grant), nil
}

func explainProvider(err error) error {
	if errors.Is(err, oidc.ErrRefused) {
		return refuse(http.StatusUnauthorized, err.Error(), "sign in again")
	}
	return &apiError{Status: http.StatusBadGateway, What: "cannot use the identity provider", Why: err.Error()}
}

// microsoftGraphID is the audience of Entra ID's access tokens if the scopes name no other API.
const microsoftGraphID = "00000003-0000-0000-c000-000000000000"

func rejectedToken(token string) error {
	e := refuse(http.StatusUnauthorized, "the broker rejected the identity provider's token",
		"compare its issuer and audience with sasl.oauthbearer.expected.*; the broker's log has the reason")
	if oidc.Claims(token) == nil {
		e.Why = "the access token is not a JSON Web Token"
		e.Next = "request an audience with console.oidc.parameters, or set console.oidc.token=id"
	}
	audience, _ := oidc.Claims(token)["aud"].(string)
	if audience == microsoftGraphID || strings.HasPrefix(audience, "https://graph.microsoft.") {
		e.Why = "Entra ID issued the access token for Microsoft Graph, and only Graph can verify its signature"
		e.Next = "add a scope of the broker's application, such as api://APP_ID/.default, to console.oidc.scopes, " +
			"or set console.oidc.token=id"
	}
	return e
}

// tokenUser returns the name in a token that the broker has accepted, for display.
func tokenUser(token, claim string) string {
	name, _ := oidc.Claims(token)[claim].(string)
	return name
}
