package adminapi

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/troupe-broker/troupe/transport/httpauth"
)

var securityHeaders = map[string]string{
	"Content-Security-Policy": "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; " +
		"form-action 'self'; frame-ancestors 'none'",
	"X-Content-Type-Options":       "nosniff",
	"X-Frame-Options":              "DENY",
	"Referrer-Policy":              "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Cache-Control":                "no-store", // static files override it
}

// checkSource refuses a request because of where it comes from. A link on another site may open a page, which holds
// no data, but not the API.
func (s *Server) checkSource(r *http.Request) *apiError {
	source := httpauth.SourceOf(r, s.config.Hosts)
	link := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Mode") == "navigate" &&
		r.Header.Get("Origin") == "" && !strings.HasPrefix(r.URL.Path, "/api/")
	switch {
	case source.CrossSite && !link:
		return refuse(http.StatusForbidden, "cross-site requests are not allowed",
			"behind a proxy, add the name in the browser's address to the broker's console.allowed.hosts")
	case !source.Local && (!s.config.SignIn || s.config.AdmitRemote == nil):
		return refuse(http.StatusForbidden, "this console serves only its own machine",
			"use an SSH tunnel, or console.listener on a broker that was started with --secure")
	case source.ForeignHost:
		return refuse(http.StatusForbidden, "the Host header does not name this console",
			"use localhost or the listener's address, or add the name to the broker's console.allowed.hosts")
	}
	return nil
}

// admit returns the middleware that authenticates a request, applies the switches and gives the handler its caller.
func (s *Server) admit(rt route) func(huma.Context, func(huma.Context)) {
	return func(request huma.Context, next func(huma.Context)) {
		ctx, cancel := context.WithTimeout(request.Context(), rt.timeout)
		defer cancel()
		defer context.AfterFunc(s.running, cancel)()
		r, w := humago.Unwrap(request)
		c := &caller{server: s, request: r, response: w}
		defer func() { s.clients.release(c.pooled) }()
		var err error
		if !rt.public {
			err = c.authenticate(ctx)
		}
		if err == nil {
			err = checkQuery(r.URL.RawQuery, rt.changes)
		}
		if r.Header.Get("Content-Type") == "application/x-www-form-urlencoded" { // the default of curl -d
			r.Header.Set("Content-Type", "application/json")
		}
		switch {
		case err != nil:
			c.explain(err).write(w)
		case rt.changes && s.config.ReadOnly:
			refuse(http.StatusForbidden, "this console is read-only", "use the CLI").write(w)
		case rt.contents && s.config.HideContents:
			refuse(http.StatusForbidden, "this console hides record contents", "troupe consume TOPIC").write(w)
		default:
			next(huma.WithContext(request, context.WithValue(ctx, callerKey{}, c)))
		}
	}
}

// authenticate finds the request's credentials. An Authorization header never falls back to the cookie.
func (c *caller) authenticate(ctx context.Context) error {
	if !c.server.config.SignIn {
		return c.actAs(ctx, credentials{})
	}
	if c.request.Header.Get("Authorization") != "" {
		return c.actAs(ctx, headerCredentials(c.request))
	}
	user, grant := c.server.sessions.find(c.sessionID(), c.server.now())
	var err error
	if grant != nil {
		user.Token, err = grant.Token(ctx)
		if err != nil {
			err = explainProvider(err)
		}
	}
	if err == nil {
		err = c.actAs(ctx, user)
	}
	if unauthenticated(err) {
		c.server.sessions.end(c.sessionID())
	}
	return err
}

// actAs gives the caller the Kafka client of these credentials.
func (c *caller) actAs(ctx context.Context, user credentials) (err error) {
	config, source := &c.server.config, httpauth.SourceOf(c.request, nil)
	if config.SignIn && !user.valid() {
		return refuse(http.StatusUnauthorized, "authentication is required",
			"sign in, or send a broker user's password (curl -u NAME) or a Bearer token")
	}
	c.pooled, err = c.server.clients.acquire(ctx, clientKey{user, source.Address})
	if err != nil {
		return err
	}
	if !source.Local {
		if err := config.AdmitRemote(user.User, source.Address); err != nil {
			return err
		}
	}
	c.Client, c.credentials = c.pooled.client.WithWarn(c.warn), user
	return nil
}
