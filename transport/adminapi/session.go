package adminapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/transport/adminapi/internal/oidc"
)

func sessionRoutes() []route {
	return []route{
		get("/session", "Show the user and what this console offers", getSession).withoutClient(),
		post("/session", "Sign in and get a session cookie", signIn).withoutClient().withBodyMax(32 << 10),
		del("/session", "Sign out", signOut).withoutClient(),
		post("/oidc", "Begin a browser's sign-in at the identity provider", beginSignIn).withoutClient(),
		put("/oidc", "Finish that sign-in", finishSignIn).withoutClient().withBodyMax(32 << 10),
	}
}

type session struct {
	User           string `json:"user" doc:"Empty without authentication."`
	Authentication bool   `json:"authentication" doc:"Users sign in to this console."`
	SignInRequired bool   `json:"sign_in_required" doc:"The request has no valid session; the rest is empty."`
	OIDC           bool   `json:"oidc,omitempty" doc:"Set with sign_in_required if an identity provider is configured."`
	ReadOnly       bool   `json:"read_only"`
	HideContents   bool   `json:"hide_contents"`
	Registry       bool   `json:"registry"`
	Connect        bool   `json:"connect"`
	Demo           bool   `json:"demo"`
	Bootstrap      string `json:"bootstrap" doc:"The value of -b for the CLI."`
	RegistryURL    string `json:"registry_url" doc:"The value of --registry for the CLI."`
	WorkerURL      string `json:"worker_url" doc:"The value of --worker for the CLI."`
	Version        string `json:"version"`
}

const sessionCookie = "troupe_session"

func (c *caller) signedOut() session {
	return session{Authentication: true, SignInRequired: true, OIDC: c.server.provider != nil}
}

func getSession(ctx context.Context, c *caller, _ *struct{}) (session, error) {
	if !c.server.config.SignIn {
		return c.session(), nil
	}
	err := c.authenticate(ctx)
	if unauthenticated(err) && c.request.Header.Get("Authorization") == "" {
		return c.signedOut(), nil
	}
	return c.session(), err
}

func signIn(ctx context.Context, c *caller, in *struct{ Body credentials }) (session, error) {
	if !c.server.config.SignIn {
		return session{}, refuse(http.StatusBadRequest, "this console has no sign-in", "")
	}
	if err := c.actAs(ctx, in.Body); err != nil {
		return session{}, err
	}
	return c.beginSession(nil), nil
}

// beginSession gives the browser a cookie for the caller's credentials.
func (c *caller) beginSession(grant *oidc.Grant) session {
	c.server.sessions.end(c.sessionID())
	c.setCookie(sessionCookie, c.server.sessions.begin(c.credentials, grant, c.server.now()), sessionLifetime)
	return c.session()
}

func signOut(_ context.Context, c *caller, _ *struct{}) (session, error) {
	if !c.server.config.SignIn {
		return c.session(), nil
	}
	c.server.sessions.end(c.sessionID())
	c.setCookie(sessionCookie, "", -time.Second)
	return c.signedOut(), nil
}

func (c *caller) session() session {
	config := c.server.config
	user := cmp.Or(c.credentials.User, tokenUser(c.credentials.Token, cmp.Or(config.UserClaim, "sub")))
	return session{
		User: cmp.Or(user, config.Kafka.User), Authentication: config.SignIn,
		ReadOnly: config.ReadOnly, HideContents: config.HideContents,
		Registry: config.Registry.url() != "", Connect: config.Connect.url() != "", Demo: config.Demo != nil,
		Bootstrap: cmp.Or(config.Bootstrap, strings.Join(config.Kafka.Brokers, ",")), Version: config.Kafka.Version,
		RegistryURL: withoutCredentials(config.Registry.url()), WorkerURL: withoutCredentials(config.Connect.url()),
	}
}

func withoutCredentials(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}

// cookieName includes the port, because browsers share cookies among the consoles of one host.
func (c *caller) cookieName(name string) string {
	return name + (&url.URL{Host: c.request.Host}).Port()
}

func (c *caller) cookie(name string) string {
	cookie, err := c.request.Cookie(c.cookieName(name))
	if err != nil {
		return ""
	}
	return cookie.Value
}

func (c *caller) sessionID() string { return c.cookie(sessionCookie) }

// setCookie sets no path. The default is the directory of the route as the browser sees it: /api/v1 under any prefix.
// Likewise the page's origin decides whether the cookie needs TLS, because a proxy may use another scheme.
func (c *caller) setCookie(name, value string, lifetime time.Duration) {
	origin := c.request.Header.Get("Origin")
	http.SetCookie(c.response, &http.Cookie{
		Name: c.cookieName(name), Value: value, MaxAge: int(lifetime.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: strings.HasPrefix(origin, "https:") || origin == "" && c.request.TLS != nil,
	})
}
