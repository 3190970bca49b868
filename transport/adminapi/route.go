package adminapi

import (
	"context"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

const (
	apiPrefix    = "/api/v1"
	routeTimeout = 30 * time.Second
)

// A handler serves a route. I is a struct of huma's path and query fields and a Body. O is the JSON response.
type handler[I, O any] func(context.Context, *caller, *I) (O, error)

// route is one operation. Unless declared otherwise, every method but GET changes something.
type route struct {
	operation huma.Operation
	changes   bool
	contents  bool
	public    bool
	timeout   time.Duration
	register  func(huma.API, huma.Operation)
}

// Destructive is embedded in the input of a destructive route. It is exported because huma skips unexported fields.
type Destructive struct {
	DryRun bool `query:"dry_run" doc:"Return the plan and change nothing."`
}

func get[I, O any](path, summary string, h handler[I, O]) route {
	return newRoute(http.MethodGet, path, summary, h).changesNothing()
}

func post[I, O any](path, summary string, h handler[I, O]) route {
	return newRoute(http.MethodPost, path, summary, h)
}

func put[I, O any](path, summary string, h handler[I, O]) route {
	return newRoute(http.MethodPut, path, summary, h)
}

func patch[I, O any](path, summary string, h handler[I, O]) route {
	return newRoute(http.MethodPatch, path, summary, h)
}

func del[I, O any](path, summary string, h handler[I, O]) route {
	return newRoute(http.MethodDelete, path, summary, h)
}

// changesNothing keeps a route available with Config.ReadOnly.
func (r route) changesNothing() route { r.changes = false; return r }

// showsContents disables a route with Config.HideContents.
func (r route) showsContents() route { r.contents = true; return r }

// withoutClient leaves authentication to the handler.
func (r route) withoutClient() route { r.public = true; return r.changesNothing() }

// withTimeout replaces routeTimeout.
func (r route) withTimeout(d time.Duration) route { r.timeout = d; return r }

// withBodyMax replaces the limit of 1 MiB on the request body.
func (r route) withBodyMax(bytes int64) route { r.operation.MaxBodyBytes = bytes; return r }

type jsonResponse[O any] struct{ Body O }

func newRoute[I, O any](method, path, summary string, h handler[I, O]) route {
	return rawRoute(method, path, summary, func(ctx context.Context, c *caller, in *I) (*jsonResponse[O], error) {
		out, err := h(ctx, c, in)
		return &jsonResponse[O]{out}, err
	})
}

// rawRoute takes a handler that returns huma's response type, such as a huma.StreamResponse, whose Body may keep using
// the context and the caller.
func rawRoute[I, O any](method, path, summary string, h handler[I, *O]) route {
	register := func(api huma.API, op huma.Operation) {
		op.Middlewares = append(huma.Middlewares{unescapeDots}, op.Middlewares...)
		huma.Register(api, op, func(ctx context.Context, in *I) (*O, error) {
			c := ctx.Value(callerKey{}).(*caller)
			if c.Client != nil && method == http.MethodGet {
				c.Client = c.AvoidingDenials()
			}
			out, err := h(ctx, c, in)
			if err != nil {
				return out, c.explain(err)
			}
			return out, nil
		})
	}
	return route{changes: true, timeout: routeTimeout, register: register, operation: huma.Operation{
		Method: method, Path: path, Summary: summary, OperationID: huma.GenerateOperationID(method, path, struct{}{}),
	}}
}
